#include "client/backup/key_loss.h"

namespace kvd::backup {
namespace {

// Removes the pins of the last day that `fresh` replaces. A pin stays if it is of the day's first
// loss of that size, or if its keys have not come back, so that no queue displaces a flush.
Status UnpinRepeatedLosses(Folder& folder, KeyHistory history, const KeyCount& fresh,
                           UnixMillis fresh_end) {
  UnixMillis first_end = 0;
  uint64_t first_keys = 0;
  for (const KeyCount& each : history) {
    if (each.id.name == fresh.id.name) break;
    const auto end = folder.EndOfPin(each.id);
    if (!end || *end == first_end) continue;
    if (*end < first_end || *end >= first_end + kMillisPerDay || each.keys / 2 > first_keys) {
      first_end = *end;
      first_keys = each.keys;
    } else if (*end + kMillisPerDay > fresh_end && each.keys - each.keys / 10 <= fresh.keys) {
      KVD_RETURN_IF_ERROR(folder.SetPinned(each.id, false));
    }
  }
  return OkStatus();
}

}  // namespace

const KeyCount& StartOfFall(KeyHistory history) {
  size_t at = history.size() - 1;
  while (at > 0 && history[at].keys < history[at - 1].keys - history[at - 1].keys / 100) --at;
  return history[at];
}

std::vector<KeyCount> HighWaterMarks(KeyHistory history, UnixMillis now) {
  if (history.size() < 2) return {};
  // The predecessor counts at any age, and so does each backup after a young one.
  while (history.size() > 2 && history.front().started_at + kMillisPerDay < now) {
    history = history.subspan(1);
  }
  const KeyCount* fullest = &history[history.size() - 2];
  for (size_t at = history.size() - 2; at-- > 0 && 2 * history[at].keys >= fullest->keys;) {
    if (history[at].keys > fullest->keys) fullest = &history[at];
  }
  const KeyCount& start = StartOfFall(history);
  if (&start == fullest || &start == &history.back()) return {*fullest};
  return {*fullest, start};
}

StatusOr<std::vector<KeyCount>> PinIfKeysAreLost(Folder& folder, KeyHistory history,
                                                 std::vector<KeyCount> marks, UnixMillis end) {
  if (marks.empty()) return marks;
  const KeyCount fullest = marks.front();
  const uint64_t before = history[history.size() - 2].keys;
  std::erase_if(marks, [&](const KeyCount& mark) {
    return before == 0 || history.back().keys > (before > mark.keys / 2 ? mark.keys : before) / 2;
  });
  for (const KeyCount& mark : marks) {
    const bool is_for_good = mark.id.is_pinned && !folder.EndOfPin(mark.id);
    if (!is_for_good) KVD_RETURN_IF_ERROR(folder.PinUntil(mark.id, end));
  }
  if (!marks.empty()) KVD_RETURN_IF_ERROR(UnpinRepeatedLosses(folder, history, fullest, end));
  return marks;
}

}  // namespace kvd::backup
