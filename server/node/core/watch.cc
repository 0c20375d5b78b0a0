#include "server/node/core/watch.h"

#include <algorithm>

#include "server/node/core/operation.h"

namespace kvd::node {

bool IsCursorOf(const WatchQuery& query, const WatchCursor& cursor) {
  return cursor.next.empty() || query.range().Contains(cursor.next);
}

std::optional<Refusal> RefusePoll(const WatchPoll& poll, const topology::Topology& cluster) {
  const auto is_valid = [&](const WatchCursor& cursor) {
    return cursor.partition.value < cluster.partitions() && IsCursorOf(poll.query, cursor) &&
           (poll.confirm || cursor.phase != WatchCursor::Phase::kNow);
  };
  const bool is_bounded = poll.max_bytes > 0 && poll.max_bytes <= kMaxPollBytes;
  if (is_bounded && !poll.cursors.empty() && std::ranges::all_of(poll.cursors, is_valid)) {
    return std::nullopt;
  }
  return BadRequest("watch", "a node sent a malformed poll of a watch; not read");
}

bool IsPageOf(const WatchPoll& poll, const WatchPage& page) {
  const auto is_asked = [&](const WatchEvent& event) {
    return event.kind == WatchEvent::Kind::kRestart || poll.query.WantsPutOf(event.key);
  };
  return !page.cursors.empty() && std::ranges::all_of(page.events, is_asked) &&
         std::ranges::includes(poll.cursors, page.cursors, {}, &WatchCursor::partition,
                               &WatchCursor::partition);
}

}  // namespace kvd::node
