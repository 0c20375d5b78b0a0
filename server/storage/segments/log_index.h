// The in-memory index of the log. It holds each group's extent (index range, term and vote) and
// each entry's location. It is built by applying batches in order, both on writes and in recovery.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "common/lookup_map.h"
#include "common/status.h"
#include "common/types.h"
#include "server/storage/log.h"
#include "server/storage/segments/batch.h"
#include "server/storage/segments/changes.h"

namespace kvd::storage {

// The term of a log entry and its location in the segment files. Kept in memory for every entry.
struct Slot {
  Term term = 0;
  SegmentNumber segment = 0;  // The segment that holds the entry; 0 if it no longer exists.
  uint32_t offset = 0;
  uint32_t bytes = 0;

  friend bool operator==(const Slot&, const Slot&) = default;
};
static_assert(sizeof(Slot) <= 32);

class LogIndex {
 public:
  LogIndex() = default;
  LogIndex(LogIndex&&) = default;
  LogIndex& operator=(LogIndex&&) = default;

  // Updates the index with `batch`, which is in `segment`. The first batch must begin with a
  // checkpoint. The entries listed there were in segments that are gone, so they count as Missing()
  // until a later batch copies or deletes them. Later checkpoints must match the index. DATA_LOSS
  // if the batch contradicts earlier ones; the index is then unusable.
  [[nodiscard]] Status Apply(const LogBatch& batch, SegmentNumber segment);

  // Whether the last batch records a clean shutdown.
  [[nodiscard]] bool stopped() const { return stopped_; }

  // The extent of `group`; nullptr if the log stores nothing for that group.
  [[nodiscard]] const GroupExtent* Find(GroupId group) const;

  // The extents of all groups, in order of GroupId.
  [[nodiscard]] std::vector<GroupExtent> Extents() const;

  // The location of entry `index` of `group`; nullptr if `index` is not within the group's extent.
  [[nodiscard]] const Slot* At(GroupId group, Index index) const;

  // Missing() returns an entry that its group should have but that no segment holds, if any.
  struct EntryName {
    GroupId group;
    Index index = 0;
  };
  [[nodiscard]] std::optional<EntryName> Missing() const;

  // The entries stored in `segment`. Takes time linear in the size of the whole log.
  [[nodiscard]] std::vector<EntryName> In(SegmentNumber segment) const;
  [[nodiscard]] bool IsDead(SegmentNumber segment) const { return !live_.contains(segment); }

  // The bytes in segment files taken by entries that are still in the log.
  [[nodiscard]] uint64_t live_bytes() const { return live_bytes_; }

 private:
  struct Group {
    GroupExtent extent;
    std::deque<Slot> slots;  // One for each index in [extent.first, extent.last].
  };

  [[nodiscard]] Status ApplyChange(const LogChange& change, Slot slot);
  [[nodiscard]] Status ApplyCheckpoint(const std::vector<GroupExtent>& extents);
  [[nodiscard]] Status ApplyRemove(Group& group, std::string_view bytes);
  [[nodiscard]] Status ApplyCreate(Group& group, std::string_view bytes);
  [[nodiscard]] Status ApplyHardState(Group& group, std::string_view bytes);
  [[nodiscard]] Status ApplyReset(Group& group, std::string_view bytes);
  [[nodiscard]] Status ApplyTruncate(Group& group, std::string_view bytes);
  [[nodiscard]] Status ApplyEntry(Group& group, std::string_view bytes, Slot slot);
  [[nodiscard]] Status ApplyMoved(Group& group, std::string_view bytes, Slot slot);

  [[nodiscard]] Group& GroupOf(GroupId id);
  void PopFront(Group& group, uint64_t count);
  void PopBack(Group& group, uint64_t count);
  void Enter(const Slot& slot);
  void Leave(const Slot& slot);

  LookupMap<GroupId, Group> groups_;
  Group* last_used_ = nullptr;              // The group that was looked up last, as a cache.
  std::map<SegmentNumber, uint64_t> live_;  // Live entries per segment; no key if there are none.
  uint64_t live_bytes_ = 0;
  bool started_ = false;
  bool stopped_ = false;
};

}  // namespace kvd::storage
