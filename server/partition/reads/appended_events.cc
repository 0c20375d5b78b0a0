#include "server/partition/reads/appended_events.h"

#include <algorithm>
#include <utility>

#include "common/event_log.h"
#include "server/partition/command.h"

namespace kvd::partition {

AppendedEvents::AppendedEvents(std::string name, PartitionId partition,
                               const storage::PartitionSnapshot& snapshot, const storage::Log& log)
    : name_(std::move(name)), partition_(partition), snapshot_(snapshot), log_(log) {}

Status AppendedEvents::Visit(Index index,
                             const std::function<void(const storage::RangeRecord&)>& visit) {
  if (!next_) {
    KVD_ASSIGN_OR_RETURN(next_, FindStart(index));
  }
  while (true) {
    std::optional<Event> later;
    const auto take = [&](const Event& event, const storage::RangeRecord& record) {
      if (event.version > index) {
        later = event;
        return false;
      }
      if (event.version == index) visit(record);
      next_ = event.position + 1;
      return true;
    };
    KVD_RETURN_IF_ERROR(Read(*next_, kMaxEventPosition, take));
    if (!later) return OkStatus();
    next_ = later->position;
    KVD_ASSIGN_OR_RETURN(const bool is_out_of_order, WasWrittenByKey(*later));
    if (!is_out_of_order) return OkStatus();
    ++*next_;
  }
}

Status AppendedEvents::Read(
    uint64_t first, uint64_t last,
    const std::function<bool(const Event&, const storage::RangeRecord&)>& visit) const {
  if (first > last) return OkStatus();
  return snapshot_.OpenRange(EventRange(name_, first, last))
      ->Visit(
          snapshot_.applied().generation, Direction::kForward,
          [&](const storage::RangeRecord& record) {
            const auto position = EventPositionOf(record.key, name_);
            return !record.head || !position || visit({*position, record.head->version}, record);
          });
}

// The search moves back from the counter in growing steps before it bisects. It thus stays near the
// end of the log, and does not pass over the deleted keys of all events that were ever trimmed.
StatusOr<uint64_t> AppendedEvents::FindStart(Index index) const {
  KVD_ASSIGN_OR_RETURN(const auto counter, snapshot_.Get(snapshot_.applied().generation, name_));
  uint64_t low = 1;
  uint64_t high = (counter ? ParseEventCounter(counter->value).value_or(0) : 0) + 1;
  for (uint64_t step = 1; low < high; step = std::min(2 * step, kMaxEventPosition)) {
    const uint64_t probe = high - std::min(step, (high - low + 1) / 2);
    std::optional<Event> found;
    KVD_RETURN_IF_ERROR(Read(probe, high - 1, [&](const Event& event, const storage::RangeRecord&) {
      found = event;
      return false;
    }));
    if (found && found->version < index) {
      low = found->position + 1;
    } else {
      high = probe;
    }
  }
  return low;
}

StatusOr<bool> AppendedEvents::WasWrittenByKey(const Event& event) const {
  const auto entries = log_.Read(GroupOf(partition_), event.version, event.version, 1);
  if (storage::AreEntriesLost(entries.status())) {
    return MakeStatus(StatusCode::kOutOfRange, "the entry of a later event is not in the Raft log");
  }
  KVD_RETURN_IF_ERROR(entries.status());
  KVD_ASSIGN_OR_RETURN(const Command command, DecodeCommand(entries->front().payload));
  return std::ranges::any_of(command.mutation.writes, [&](const KeyWrite& write) {
    return write.writes() && EventPositionOf(write.key, name_) == event.position;
  });
}

}  // namespace kvd::partition
