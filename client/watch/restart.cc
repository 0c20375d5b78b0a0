#include "client/watch/restart.h"

#include <fmt/format.h>

namespace kvd::client {
namespace {

Error HistoryLostAt(PartitionId partition, std::string history, std::string_view consequence) {
  return {.kind = ErrorKind::kRefused,
          .reason = Reason::kHistoryLost,
          .message = fmt::format("the nodes no longer have all changes of partition {}, {}",
                                 partition.value, consequence),
          .metadata = {{"partition", std::to_string(partition.value)},
                       {"history", std::move(history)}}};
}

}  // namespace

WatchEvent DeletionAt(PartitionId partition, std::string key) {
  return {.kind = WatchEvent::Kind::kDeleted,
          .key = std::move(key),
          .partition = partition,
          .catching_up = true};
}

std::vector<WatchEvent> DeletionsOf(const WatchEvent& restart, std::set<std::string> covered,
                                    std::span<const WatchEvent> following) {
  for (const WatchEvent& event : following) {
    if (covered.empty()) break;
    if (event.kind == WatchEvent::Kind::kPut && event.partition == restart.partition) {
      covered.erase(event.key);
    }
  }
  std::vector<WatchEvent> deletions;
  deletions.reserve(covered.size());
  for (const std::string& key : covered) deletions.push_back(DeletionAt(restart.partition, key));
  return deletions;
}

Error UnknownDeletions(const WatchEvent& restart, std::string_view advice) {
  return HistoryLostAt(
      restart.partition, "restarted",
      fmt::format("and this watch cannot tell which keys were deleted, because it did not begin "
                  "with the state or has more than 4 MiB of names; {}",
                  advice));
}

Error MergedChanges(const WatchEvent& event) {
  return HistoryLostAt(event.partition, "merged",
                       "so a strict watch cannot deliver every change; to go on with the newest "
                       "state of each key, resume with the option same_history instead of strict");
}

}  // namespace kvd::client
