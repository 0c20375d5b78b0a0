#include "server/resp/session/listing_turns.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "common/reserved_keys.h"
#include "server/resp/commands/glob.h"

namespace kvd::resp {
namespace {

std::string StoredPrefixOf(uint32_t database, std::string_view pattern) {
  const auto glob = Glob::Compile(pattern);
  return DatabasePrefix(database) + (glob ? glob->prefix() : "");
}

std::string PrefixOfFirstWalk(const Task& task) {
  const auto call =
      std::ranges::find_if(task.calls, [](const Call& each) { return each.command->has(kWalks); });
  if (call == task.calls.end()) {
    return StoredPrefixOf(task.listings.front().database, task.listings.front().pattern);
  }
  const bool has_pattern = call->words.size() > 1;  // DBSIZE has none.
  return has_pattern ? StoredPrefixOf(call->database, call->words[1])
                     : DatabasePrefix(call->database);
}

}  // namespace

void ListingTurns::Enter(const Task& task, absl::AnyInvocable<void()> begin) {
  const bool has_conflicted = task.range_conflicts > 0;
  if (!task.relies_on_listings() || (queues_.empty() && !has_conflicted)) return begin();
  const std::string prefix = PrefixOfFirstWalk(task);
  const auto queue = has_conflicted ? queues_.try_emplace(prefix).first : queues_.find(prefix);
  if (has_conflicted) ++queue->second.conflicted;
  if (queue == queues_.end() || queue->second.conflicted == 0) return begin();
  const uint64_t ticket = ++last_ticket_;
  queue->second.members.emplace(ticket, Member{&task, has_conflicted, std::move(begin)});
  if (queue->second.members.size() == 1) return BeginTurn(queue);
  backend_.After(kLongestWait, [this, prefix, ticket] { StopWaiting(prefix, ticket); });
}

void ListingTurns::Leave(const Task& task) {
  const auto turn = turns_.extract(&task);
  if (turn.empty()) return;
  auto& [members, conflicted] = turn.mapped()->second;
  if (members.begin()->second.has_conflicted) --conflicted;
  members.erase(members.begin());
  if (!members.empty()) return BeginTurn(turn.mapped());
  queues_.erase(turn.mapped());
}

void ListingTurns::BeginTurn(Queues::iterator queue) {
  Member& first = queue->second.members.begin()->second;
  turns_.emplace(first.task, queue);
  std::exchange(first.begin, nullptr)();
}

void ListingTurns::StopWaiting(const std::string& prefix, uint64_t ticket) {
  const auto queue = queues_.find(prefix);
  if (queue == queues_.end()) return;
  auto& [members, conflicted] = queue->second;
  if (ticket <= members.begin()->first) return;  // It has got its turn.
  auto member = members.extract(ticket);
  if (member.mapped().has_conflicted) --conflicted;
  member.mapped().begin();
}

}  // namespace kvd::resp
