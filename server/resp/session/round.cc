#include "server/resp/session/round.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

namespace kvd::resp {
namespace {

// Whether fewer tasks might not be refused.
bool MayBeOfOneTask(Reason reason) {
  return reason == Reason::kBadRequest || reason == Reason::kKeyTooLarge ||
         reason == Reason::kValueTooLarge || reason == Reason::kDiskFull ||
         reason == Reason::kDataDamaged || reason == Reason::kNodeTooOld;
}

node::Command CommandOf(std::vector<node::KeyWrite> writes, node::Age reservation = {}) {
  if (writes.size() > 1 || reservation.stamp != 0) {
    return {.mutation = partition::Mutation(std::move(writes)),
            .is_transaction = true,
            .reservation = reservation};
  }
  node::KeyWrite& write = writes.front();
  write.is_plain =
      write.action != node::KeyWrite::Action::kTouch && write.lifetime == partition::Lifetime();
  return {.mutation = std::move(write)};
}

}  // namespace

Round::Round(Backend& backend, MemoryPool& memory, std::vector<Task*> tasks, Ended ended)
    : backend_(backend),
      memory_(memory),
      tasks_(std::move(tasks)),
      ended_(std::move(ended)),
      give_up_at_(backend.Now() + kPatience) {
  for (const Task* task : tasks_)
    reads_.insert(reads_.end(), task->reads.begin(), task->reads.end());
  SortUnique(reads_);
}

void Round::Start(Backend& backend, MemoryPool& memory, std::vector<Task*> tasks, bool is_hot,
                  Ended ended) {
  const auto round = std::make_shared<Round>(backend, memory, std::move(tasks), std::move(ended));
  round->reserves_ = is_hot && backend.cluster().has_reservations;
  const auto sum = round->SumOfSteps();
  if (!sum) return round->Read();
  node::KeyWrite increment{.key = std::string(round->reads_.front()),
                           .action = node::KeyWrite::Action::kIncrement,
                           .by = *sum};
  round->Ask(CommandOf({std::move(increment)}), &Round::OnAdded);
}

// The rights of each task were judged at its arrival.
void Round::Ask(node::Operation operation, void (Round::*then)(node::Result)) {
  backend_.Ask(
      std::nullopt, std::move(operation),
      [self = shared_from_this(), then](node::Result result) { (*self.*then)(std::move(result)); });
}

// Steps of different signs could overflow on the way to a sum that does not.
std::optional<int64_t> Round::SumOfSteps() const {
  if (reads_.size() != 1) return std::nullopt;
  int64_t sum = 0;
  for (const Task* task : tasks_) {
    const auto step = task->kind == Task::Kind::kCall ? StepOf(task->calls.front()) : std::nullopt;
    if (!step || (sum != 0 && (*step < 0) != (sum < 0))) return std::nullopt;
    if (__builtin_add_overflow(sum, *step, &sum)) return std::nullopt;
  }
  return sum;
}

void Round::OnAdded(node::Result result) {
  if (const auto* refusal = std::get_if<Refusal>(&result)) {
    // The value is no number or would overflow. The commands themselves find out which fail.
    return refusal->reason == Reason::kBadRequest ? Read() : OnRefused(*refusal);
  }
  int64_t number = *std::get<node::Written>(result).number - *SumOfSteps();
  for (const Task* task : tasks_) {
    replies_.push_back(Reply::Integer(number += *StepOf(task->calls.front())));
  }
  End();
}

void Round::Read() {
  attempt_began_ = backend_.Now();
  const auto needs_values = [](const Task* task) { return task->has(kReads); };
  const bool omits_values = std::ranges::none_of(tasks_, needs_values);
  if (reads_.empty()) {
    backend_.After(Duration::zero(), [self = shared_from_this()] { self->OnRead(node::Values{}); });
  } else if (reads_.size() == 1 && !reserves_) {
    Ask(node::Get{std::string(reads_.front()), omits_values}, &Round::OnRead);
  } else {
    Ask(node::AtomicRead{{reads_.begin(), reads_.end()}, omits_values, reserves_, reservation_},
        &Round::OnRead);
  }
}

void Round::OnRead(node::Result result) {
  if (const auto* refusal = std::get_if<Refusal>(&result)) return OnRefused(*refusal);
  Workspace workspace(backend_.Surroundings());
  if (auto* read = std::get_if<node::Values>(&result)) {
    reservation_ = read->reservation;
    report_.is_contended = report_.is_contended || read->is_contended;
    for (size_t i = 0; i < reads_.size(); ++i)
      workspace.Load(reads_[i], std::move(read->values[i]));
  } else {
    auto* found = std::get_if<node::Found>(&result);
    workspace.Load(reads_.front(), found != nullptr ? std::move(*found) : node::Found());
  }
  Compute(workspace);
}

void Round::Compute(Workspace& workspace) {
  for (const Task* task : tasks_) {
    replies_.push_back(task->Run(workspace));
    if (workspace.work() >= kEnoughWork) break;
  }
  std::vector<node::KeyWrite> changes = workspace.Changes();
  if (changes.empty()) {
    report_.is_contended = false;  // Or clients that poll a lock would keep its key hot.
    return End();
  }
  constexpr uint64_t kSmallReplyBytes = 1024;
  uint64_t bytes = 0;
  for (const Reply& reply : replies_) bytes += FootprintOf(reply);
  const bool are_large = bytes > kSmallReplyBytes * replies_.size();
  if (are_large && !memory_.TryGrow(share_, bytes)) return AwaitMemory(bytes);
  committed_reads_ = std::ranges::count_if(changes, &node::KeyWrite::has_condition);
  Ask(CommandOf(std::move(changes), reservation_), &Round::OnCommitted);
}

// Nothing is written yet, so the round drops its replies, and begins again in its turn.
void Round::AwaitMemory(uint64_t bytes) {
  replies_.clear();
  memory_.Grow(share_, bytes, [self = shared_from_this()] {
    if (self->TryAgainAfter(Duration::zero())) return;
    self->OnRefused({.reason = Reason::kOverloaded,
                     .message = "the replies of other writes take this node's memory "
                                "(limits.max_inflight_bytes); not written, try again"});
  });
}

void Round::OnCommitted(node::Result result) {
  constexpr uint32_t kLongestPauseInAttempts = 8;
  if (const auto* refusal = std::get_if<Refusal>(&result)) return OnRefused(*refusal);
  const auto* conflict = std::get_if<node::Mismatch>(&result);
  if (conflict == nullptr) {
    if (committed_reads_ == reads_.size()) reservation_ = {};  // Nothing is left to release.
    return End();
  }
  report_.is_contended = true;
  reserves_ = backend_.cluster().has_reservations;
  const Duration took = reserves_ ? Duration::zero() : backend_.Now() - attempt_began_;
  const auto longest = took * std::min(report_.conflicts++, kLongestPauseInAttempts);
  if (TryAgainAfter(Duration(backend_.Draw() % (longest.count() + 1)))) return;
  OnRefused({.reason = Reason::kOverloaded,
             .message = fmt::format("other clients kept changing the key {} for {} s; not written",
                                    Cited(conflict->key), Milliseconds(kPatience) / 1000)});
}

void Round::OnRefused(const Refusal& refusal) {
  const bool passes =
      refusal.reason == Reason::kOverloaded && refusal.retry_after &&
      (!refusal.metadata.contains(node::kBusy) || refusal.metadata.contains(node::kQueue));
  if (passes && TryAgainAfter(*refusal.retry_after)) return;
  const bool splits = tasks_.size() > 1 && MayBeOfOneTask(refusal.reason);
  replies_.assign(splits ? 0 : tasks_.size(), ErrorOf(refusal));
  for (Task* task : tasks_) {
    task->runs_alone = splits;
    task->is_unknown = refusal.reason == Reason::kOutcomeUnknown;
  }
  End();
}

bool Round::TryAgainAfter(Duration pause) {
  if (backend_.Now() + pause >= give_up_at_) return false;
  replies_.clear();
  backend_.After(pause, [self = shared_from_this()] { self->Read(); });
  return true;
}

void Round::Release() {
  node::AtomicRead release{
      .keys = {reads_.begin(), reads_.end()}, .omit_values = true, .reservation = reservation_};
  backend_.Ask(std::nullopt, std::move(release), [](const node::Result&) {});
}

void Round::End() {
  if (reservation_.stamp != 0) Release();
  memory_.Release(share_);
  for (size_t i = 0; i < replies_.size(); ++i) tasks_[i]->reply = std::move(replies_[i]);
  ended_(report_);
}

}  // namespace kvd::resp
