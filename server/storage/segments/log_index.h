// The in-memory index of the log. It holds each group's extent (index range, term and vote) and
// the segment of each range of its entries. The places within a segment are kept in a table, until
// DropTable(). The index is built by applying batches in order, both on writes and in recovery.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "common/lookup_map.h"
#include "common/status.h"
#include "common/types.h"
#include "server/storage/log.h"
#include "server/storage/segments/batch.h"
#include "server/storage/segments/changes.h"
#include "server/storage/segments/entry_table.h"

namespace kvd::storage {

class LogIndex {
 public:
  static constexpr SegmentNumber kNoSegment = 0;

  LogIndex() = default;
  LogIndex(LogIndex&&) = default;
  LogIndex& operator=(LogIndex&&) = default;

  // Updates the index with `batch`, which is in `segment`. The first batch must begin with a
  // checkpoint. The entries listed there are in earlier segments, so they are in kNoSegment until a
  // later batch copies or deletes them, or Fill() finds them. Later checkpoints must match the
  // index. DATA_LOSS if the batch contradicts earlier ones; the index is then unusable.
  [[nodiscard]] Status Apply(const LogBatch& batch, SegmentNumber segment);

  // Notes that those entries of `range` that are in kNoSegment are in `segment`. The last write of
  // an index is the valid one, so ranges must be given from the newest to the oldest.
  void Fill(const EntryRange& range, SegmentNumber segment);

  // REQUIRES: no further batch is in `segment`.
  void DropTable(SegmentNumber segment) { tables_.erase(segment); }

  // REQUIRES: a batch of `segment` was applied, and its table was not dropped.
  [[nodiscard]] const EntryTable& TableOf(SegmentNumber segment) const {
    return tables_.at(segment);
  }

  // Whether the last batch records a clean shutdown.
  [[nodiscard]] bool stopped() const { return stopped_; }

  // The extent of `group`; nullptr if the log stores nothing for that group.
  [[nodiscard]] const GroupExtent* Find(GroupId group) const;

  // The extents of all groups, in order of GroupId.
  [[nodiscard]] std::vector<GroupExtent> Extents() const;

  // Locate() returns a range that begins at `from` and ends at `to` or earlier, and its segment.
  // REQUIRES: `from` is within the group's extent.
  struct Location {
    EntryRange range;
    SegmentNumber segment = 0;
  };
  [[nodiscard]] Location Locate(GroupId group, Index from, Index to) const;

  // How often entries were deleted from the end of the group's log. REQUIRES: Find(group).
  [[nodiscard]] uint64_t RewritesOf(GroupId group) const { return groups_.at(group).rewrites; }

  // As in Log.
  [[nodiscard]] std::vector<TermChange> TermsOf(GroupId group) const;
  [[nodiscard]] uint64_t BytesOf(GroupId group) const;

  // The entries stored in `segment`. Takes time linear in the number of all ranges.
  [[nodiscard]] std::vector<EntryRange> In(SegmentNumber segment) const;
  [[nodiscard]] bool IsDead(SegmentNumber segment) const { return !live_.contains(segment); }

  // About how many bytes of the segments are taken by entries that are still in the log.
  [[nodiscard]] uint64_t live_bytes() const { return live_bytes_; }

 private:
  // The compact form of a Location. It ends where the group's next span begins.
  struct Span {
    Index first = 0;
    Term term = 0;
    SegmentNumber segment = kNoSegment;
    uint32_t bytes = 0;

    [[nodiscard]] bool CanTake(const EntryRange& next, SegmentNumber its_segment) const;
  };

  struct Group {
    GroupExtent extent;
    std::deque<Span> spans;  // Cover [extent.first, extent.last].
    uint64_t bytes = 0;
    uint64_t rewrites = 0;

    // The group's runs in the table of `runs_segment`, as a cache.
    std::vector<EntryRun>* runs = nullptr;
    SegmentNumber runs_segment = kNoSegment;

    [[nodiscard]] size_t PositionOf(Index index) const;
    [[nodiscard]] EntryRange RangeAt(size_t position) const;
  };

  [[nodiscard]] Status ApplyChange(const LogChange& change, SegmentNumber segment, uint32_t offset);
  [[nodiscard]] Status ApplyCheckpoint(const std::vector<GroupExtent>& extents);
  [[nodiscard]] Status ApplyRemove(Group& group, std::string_view bytes);
  [[nodiscard]] Status ApplyCreate(Group& group, std::string_view bytes);
  [[nodiscard]] Status ApplyHardState(Group& group, std::string_view bytes);
  [[nodiscard]] Status ApplyReset(Group& group, std::string_view bytes);
  [[nodiscard]] Status ApplyTruncate(Group& group, std::string_view bytes);
  [[nodiscard]] Status ApplyEntry(Group& group, const EntryRange& entry, SegmentNumber segment);
  [[nodiscard]] Status ApplyMoved(Group& group, const EntryRange& entry, SegmentNumber segment);

  [[nodiscard]] Group& GroupOf(GroupId id);
  [[nodiscard]] std::vector<EntryRun>& RunsOf(Group& group, SegmentNumber segment);

  // Makes a span begin at `index`, and returns its position; the end if `index` is behind the log.
  [[nodiscard]] size_t SplitAt(Group& group, Index index);
  // REQUIRES: `range` is within one span.
  void Relocate(Group& group, const EntryRange& range, SegmentNumber segment);
  void EraseFrom(Group& group, Index index);
  void Erase(Group& group, size_t begin, size_t end);
  void Insert(Group& group, size_t position, const Span& span);
  void Resize(Group& group, Span& span, uint32_t bytes);

  LookupMap<GroupId, Group> groups_;
  Group* last_used_ = nullptr;  // The group that was looked up last, as a cache.
  LookupMap<SegmentNumber, EntryTable> tables_;
  LookupMap<SegmentNumber, uint64_t> live_;  // Spans per segment; no key if there are none.
  uint64_t live_bytes_ = 0;
  bool started_ = false;
  bool stopped_ = false;
};

}  // namespace kvd::storage
