#include "server/node/repair/verifier.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <iterator>
#include <utility>
#include <variant>

#include "server/node/requests/refusals.h"

namespace kvd::node {
namespace {

constexpr Duration kAnswerWithin = std::chrono::seconds(1);

// Replicas that have not reached the Check are waited for this long after the others are done.
constexpr Duration kMissingAfter = std::chrono::seconds(5);

// The verdict on an outvoted replica is repeated at this interval, and for at most this long.
constexpr Duration kRepeatVerdictEvery = std::chrono::milliseconds(20);
constexpr Duration kRepeatVerdictFor = std::chrono::seconds(10);

// For each digest of the state at `index`, how many replicas have it.
std::map<uint64_t, size_t> Tally(const std::map<NodeId, CheckReport>& reports, Index index) {
  std::map<uint64_t, size_t> tally;
  for (const auto& [node, report] : reports) {
    if (report.digest && report.index == index && !report.is_outvoted) ++tally[report.digest->hash];
  }
  return tally;
}

}  // namespace

void Verifier::Execute(Ticket ticket, Request& request) {
  const auto asked = std::get<VerifyPartition>(std::get<Administer>(request.operation).request);
  if (!context_.HasGroup(GroupOf(asked.partition))) {
    return router_.Finish(
        ticket, RefusalOf(Reason::kNotFound, asked.partition,
                          fmt::format("there is no partition {}; the last one is {}",
                                      asked.partition.value, context_.topology->partitions() - 1)));
  }
  const CheckOrder order{.kind = CheckOrder::Kind::kCompare,
                         .partition = asked.partition,
                         .id = context_.incarnation.nonce ^ ticket.value,
                         .run = asked.run};
  Comparison& comparison =
      comparisons_.try_emplace(asked, Comparison{order, context_.now}).first->second;
  comparison.callers.push_back(ticket);
  const Duration wait = std::min(kAnswerWithin, (request.deadline - context_.now) / 2);
  comparison.answer_at = std::min(comparison.answer_at, context_.now + wait);
  AskAll(comparison);
}

void Verifier::AskAll(const Comparison& comparison) {
  for (const NodeId node : context_.DesiredNodes(comparison.order.partition)) {
    checks_.Send(node, comparison.order);
  }
}

void Verifier::OnReport(NodeId from, const CheckReport& report) {
  for (auto& [asked, comparison] : comparisons_) {
    CheckOrder& order = comparison.order;
    if (order.id != report.id || order.partition != report.partition) continue;
    comparison.reports.insert_or_assign(from, report);
    if (!report.is_done) comparison.progress_at = context_.now;
    if (order.index == 0 && report.index != 0) {
      order.index = report.index;
      order.term = report.term;
      AskAll(comparison);
    }
    if (comparison.callers.empty() || !IsComplete(comparison)) continue;
    const Duration pause = comparison.outvoted_at ? kRepeatVerdictEvery : Duration::zero();
    comparison.answer_at = std::min(comparison.answer_at, context_.now + pause);
  }
}

Verification::State Verifier::StateOf(NodeId node, const Comparison& comparison) const {
  using enum Verification::State;
  const auto found = comparison.reports.find(node);
  if (found == comparison.reports.end() || !found->second.is_done) {
    if (node != context_.self && !peers_->IsReachable(node)) return kUnreachable;
    return context_.now < comparison.progress_at + kMissingAfter ? kReading : kMissing;
  }
  const CheckReport& report = found->second;
  if (report.is_outvoted) return kDifferent;
  if (!report.digest) return kDamaged;
  if (report.index != comparison.order.index) return kMissing;
  const auto tally = Tally(comparison.reports, report.index);
  const size_t replicas = context_.DesiredReplicas(report.partition).size();
  return tally.size() == 1 || 2 * tally.at(report.digest->hash) > replicas ? kEqual : kDifferent;
}

bool Verifier::IsComplete(const Comparison& comparison) const {
  return std::ranges::none_of(context_.DesiredNodes(comparison.order.partition), [&](NodeId node) {
    return StateOf(node, comparison) == Verification::State::kReading;
  });
}

bool Verifier::Outvote(NodeId node, Comparison& comparison) {
  if (comparison.reports.at(node).is_outvoted) return false;
  const PartitionId partition = comparison.order.partition;
  checks_.Send(node, {.kind = CheckOrder::Kind::kOutvoted, .partition = partition});
  if (!comparison.outvoted_at) comparison.outvoted_at = context_.now;
  return context_.now < *comparison.outvoted_at + kRepeatVerdictFor;
}

bool Verifier::Answer(Comparison& comparison) {
  using enum Verification::State;
  const PartitionId partition = comparison.order.partition;
  const std::vector<NodeId> nodes = context_.DesiredNodes(partition);
  const bool has_majority =
      std::ranges::any_of(nodes, [&](NodeId node) { return StateOf(node, comparison) == kEqual; });
  const bool is_complete = IsComplete(comparison);
  Verification answer{.is_done = is_complete};
  for (const NodeId node : nodes) {
    const Verification::State state = StateOf(node, comparison);
    const CheckReport& report = comparison.reports[node];
    const auto [keys, bytes] = report.digest.value_or(partition::StateDigest()).size;
    answer.replicas.push_back(
        {context_.NameOf(node), state, keys, bytes, report.has_damaged_files});
    if (is_complete && has_majority && state == kDifferent && Outvote(node, comparison)) {
      answer.is_done = false;
    }
  }
  comparison.answer_at = Instant::max();
  for (const Ticket caller : std::exchange(comparison.callers, {})) router_.Finish(caller, answer);
  return answer.is_done;
}

void Verifier::Advance() {
  for (auto at = comparisons_.begin(); at != comparisons_.end();) {
    Comparison& comparison = at->second;
    const bool is_over = comparison.callers.empty()
                             ? comparison.progress_at + ReplicaChecks::kKeptFor <= context_.now
                             : comparison.answer_at <= context_.now && Answer(comparison);
    at = is_over ? comparisons_.erase(at) : std::next(at);
  }
}

Instant Verifier::NextWakeAt() const {
  Instant wake = Instant::max();
  for (const auto& [asked, comparison] : comparisons_) wake = std::min(wake, comparison.answer_at);
  return wake;
}

}  // namespace kvd::node
