#include "server/node/cluster/awaited_changes.h"

#include <fmt/format.h>

#include <chrono>
#include <variant>

#include "common/bytes.h"

namespace kvd::node {
namespace {

// How long a change is kept after it was last requested.
constexpr Duration kAwaited = std::chrono::minutes(10);

// How long a withdrawn change is refused, so that a client that keeps repeating it learns of the
// withdrawal.
constexpr Duration kWithdrawn = std::chrono::seconds(5);

}  // namespace

const std::string* NewcomerOf(const Change& change) {
  if (const auto* join = std::get_if<JoinNode>(&change)) return &join->node;
  if (const auto* replace = std::get_if<ReplaceNode>(&change)) return &replace->by;
  return nullptr;
}

void AwaitedChanges::Forget(const topology::Topology& topology, Instant now) {
  std::erase_if(awaited_, [&](const auto& each) {
    const Duration kept = each.second.withdrawn ? kWithdrawn : kAwaited;
    return topology.FindName(each.first) != nullptr || now >= each.second.since + kept;
  });
}

Result AwaitedChanges::Await(const StartChange& start, Instant now) {
  const std::string& name = *NewcomerOf(start.change);
  if (const auto it = awaited_.find(name); it != awaited_.end() && it->second.withdrawn) {
    return Refusal{.reason = Reason::kJobConflict,
                   .message = fmt::format("the change that waited for {} was withdrawn; ask for "
                                          "it again in {} s if it is wanted after all",
                                          name, kWithdrawn / std::chrono::seconds(1))};
  }
  const Awaited& awaited = awaited_.insert_or_assign(name, Awaited{start, now}).first->second;
  return Jobs{.jobs = {View(awaited)}};
}

Result AwaitedChanges::Withdraw(const std::string& node, Instant now) {
  const auto it = awaited_.find(node);
  if (it == awaited_.end()) {
    return Refusal{.reason = Reason::kNotFound,
                   .message = fmt::format("no change waits for {} to call in", Quoted(node)),
                   .metadata = {{"node", node}}};
  }
  it->second.since = now;
  it->second.withdrawn = true;
  return Jobs{.jobs = {View(it->second)}};
}

std::optional<topology::StartReplace> AwaitedChanges::ReplacementBy(
    const topology::NodeCard& card, const topology::Topology& topology) const {
  const auto awaited = awaited_.find(card.name);
  if (awaited == awaited_.end() || awaited->second.withdrawn) return std::nullopt;
  const StartChange& start = awaited->second.start;
  const auto* replace = std::get_if<ReplaceNode>(&start.change);
  const topology::Member* old = replace != nullptr ? topology.FindName(replace->node) : nullptr;
  if (old == nullptr) return std::nullopt;
  return topology::StartReplace{.old = old->id, .card = card, .asked_by = start.asked_by};
}

void AwaitedChanges::List(Jobs& jobs) const {
  for (const auto& [name, awaited] : awaited_) {
    if (!awaited.withdrawn) jobs.jobs.push_back(View(awaited));
  }
}

JobView AwaitedChanges::View(const Awaited& awaited) {
  const Change& change = awaited.start.change;
  JobView view{.kind = topology::JobKind::kJoin,
               .stage = JobStage::kWaiting,
               .asked_by = awaited.start.asked_by};
  if (const auto* replace = std::get_if<ReplaceNode>(&change)) {
    view.kind = topology::JobKind::kReplace;
    view.nodes.push_back(replace->node);
  }
  view.nodes.push_back(*NewcomerOf(change));
  if (awaited.withdrawn) {
    view.stage = JobStage::kAborted;
    return view;
  }
  view.reason = fmt::format("{} has not called in", view.nodes.back());
  return view;
}

}  // namespace kvd::node
