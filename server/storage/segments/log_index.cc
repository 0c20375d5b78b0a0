#include "server/storage/segments/log_index.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "server/storage/extent.h"
#include "server/storage/record.h"

namespace kvd::storage {
namespace {

// No log holds more entries of a group, so a checkpoint that claims more is invalid.
constexpr uint64_t kMaxEntries = uint64_t{1} << 32U;

// The entries of `range` in [from, to], with their share of its bytes. REQUIRES: there are some.
EntryRange Clipped(const EntryRange& range, Index from, Index to) {
  EntryRange part = range;
  part.first = std::max(range.first, from);
  part.last = std::min(range.last, to);
  part.bytes = static_cast<uint32_t>(range.bytes * part.count() / range.count());
  return part;
}

Status DoesNotFit(std::string_view what, const GroupExtent& extent) {
  return MalformedRecord(fmt::format("{} does not fit group {}, whose log is {} to {}", what,
                                     extent.group.value, extent.first, extent.last));
}

}  // namespace

Status LogIndex::Apply(const LogBatch& batch, SegmentNumber segment) {
  ChangeReader changes(batch.body);
  stopped_ = false;
  tables_.try_emplace(segment);
  while (const auto change = changes.Next()) {
    const bool says_extents =
        change->kind == ChangeKind::kCheckpoint || change->kind == ChangeKind::kPlainExtents;
    if (!started_ && !says_extents) {
      return MalformedRecord("the first batch begins with no checkpoint");
    }
    KVD_RETURN_IF_ERROR(ApplyChange(*change, segment, batch.body_at + change->offset));
  }
  return changes.exhausted() ? OkStatus() : MalformedRecord("changes of wrong length");
}

Status LogIndex::ApplyChange(const LogChange& change, SegmentNumber segment, uint32_t offset) {
  switch (change.kind) {
    case ChangeKind::kCheckpoint: {
      KVD_ASSIGN_OR_RETURN(const auto extents, DecodeCheckpoint(change.bytes));
      return ApplyCheckpoint(extents);
    }
    case ChangeKind::kPlainExtents: {
      KVD_ASSIGN_OR_RETURN(const auto extents, DecodePlainExtents(change.bytes));
      return ApplyCheckpoint(extents);
    }
    case ChangeKind::kRemove:
      return ApplyRemove(GroupOf(change.group), change.bytes);
    case ChangeKind::kCreate:
      return ApplyCreate(GroupOf(change.group), change.bytes);
    case ChangeKind::kHardState:
      return ApplyHardState(GroupOf(change.group), change.bytes);
    case ChangeKind::kReset:
      return ApplyReset(GroupOf(change.group), change.bytes);
    case ChangeKind::kTruncate:
      return ApplyTruncate(GroupOf(change.group), change.bytes);
    case ChangeKind::kEntry:
    case ChangeKind::kMoved: {
      KVD_ASSIGN_OR_RETURN(const EntryRange entry, EntryOf(change));
      Group& group = GroupOf(change.group);
      AddToRuns(RunsOf(group, segment), entry, offset);
      return change.kind == ChangeKind::kEntry ? ApplyEntry(group, entry, segment)
                                               : ApplyMoved(group, entry, segment);
    }
    case ChangeKind::kCleanStop:
      stopped_ = true;
      return OkStatus();
  }
  return MalformedRecord(fmt::format("change of kind 0x{:02x}", static_cast<int>(change.kind)));
}

Status LogIndex::ApplyCheckpoint(const std::vector<GroupExtent>& extents) {
  if (started_) {
    if (extents == Extents()) return OkStatus();
    return MalformedRecord("the checkpoint is not what the segments before it come to");
  }
  started_ = true;
  for (const GroupExtent& extent : extents) {
    const uint64_t entries = extent.last + 1 - extent.first;
    if (entries > kMaxEntries) return MalformedRecord("checkpoint of too many entries");
    Group& group = GroupOf(extent.group);
    group.extent = extent;
    if (entries > 0) Insert(group, 0, {.first = extent.first});
  }
  return OkStatus();
}

Status LogIndex::ApplyRemove(Group& group, std::string_view bytes) {
  GroupExtent& extent = group.extent;
  KVD_ASSIGN_OR_RETURN(const ReplicaId removed, DecodeTombstone(extent.group, bytes));
  if (removed < extent.replica) {
    return DoesNotFit(fmt::format("the tombstone of replica {}", removed.value), extent);
  }
  EraseFrom(group, extent.first);
  extent = Without(extent, removed);
  return OkStatus();
}

Status LogIndex::ApplyCreate(Group& group, std::string_view bytes) {
  GroupExtent& extent = group.extent;
  KVD_ASSIGN_OR_RETURN(GroupWrite::Create created, DecodeReplica(extent.group, bytes));
  const bool is_other = extent.replica != ReplicaId{} && extent.replica != created.id;
  if (is_other || created.id <= extent.removed) {
    return DoesNotFit(fmt::format("replica {}", created.id.value), extent);
  }
  extent.replica = created.id;
  extent.initial = std::move(created.initial);
  return OkStatus();
}

Status LogIndex::ApplyHardState(Group& group, std::string_view bytes) {
  KVD_ASSIGN_OR_RETURN(const HardState state, DecodeHardState(group.extent.group, bytes));
  if (state.term < group.extent.hard_state.term) return DoesNotFit("a lower term", group.extent);
  group.extent.hard_state = state;
  return OkStatus();
}

Status LogIndex::ApplyReset(Group& group, std::string_view bytes) {
  GroupExtent& extent = group.extent;
  KVD_ASSIGN_OR_RETURN(const LogStart start, DecodeLogStart(extent.group, bytes));
  if (start.first < extent.first) return DoesNotFit("a reset", extent);
  EraseFrom(group, extent.first);
  extent.first = start.first;
  extent.last = start.first - 1;
  extent.last_term = extent.previous_term = start.previous_term;
  return OkStatus();
}

Status LogIndex::ApplyTruncate(Group& group, std::string_view bytes) {
  GroupExtent& extent = group.extent;
  KVD_ASSIGN_OR_RETURN(const LogStart start, DecodeLogStart(extent.group, bytes));
  if (start.first < extent.first || start.first > extent.last + 1) {
    return DoesNotFit(fmt::format("a truncation below {}", start.first), extent);
  }
  Erase(group, 0, SplitAt(group, start.first));
  extent.first = start.first;
  extent.previous_term = start.previous_term;
  return OkStatus();
}

Status LogIndex::ApplyEntry(Group& group, const EntryRange& entry, SegmentNumber segment) {
  GroupExtent& extent = group.extent;
  if (entry.first < extent.first || entry.first > extent.last + 1) {
    return DoesNotFit(fmt::format("entry {}", entry.first), extent);
  }
  if (entry.first <= extent.last) EraseFrom(group, entry.first);
  if (group.spans.empty() || !group.spans.back().CanTake(entry, segment)) {
    Insert(group, group.spans.size(),
           {.first = entry.first, .term = entry.term, .segment = segment});
  }
  Span& span = group.spans.back();
  Resize(group, span, span.bytes + entry.bytes);
  extent.last = entry.first;
  extent.last_term = entry.term;
  return OkStatus();
}

Status LogIndex::ApplyMoved(Group& group, const EntryRange& entry, SegmentNumber segment) {
  const GroupExtent& extent = group.extent;
  if (entry.first < extent.first || entry.first > extent.last) {
    return DoesNotFit(fmt::format("moved entry {}", entry.first), extent);
  }
  const Span& span = group.spans[group.PositionOf(entry.first)];
  if (span.segment != kNoSegment && span.term != entry.term) {
    return DoesNotFit(fmt::format("moved entry {} of term {}", entry.first, entry.term), extent);
  }
  Relocate(group, entry, segment);
  return OkStatus();
}

void LogIndex::Fill(const EntryRange& range, SegmentNumber segment) {
  const auto found = groups_.find(range.group);
  if (found == groups_.end()) return;
  Group& group = found->second;
  const Index last = std::min(range.last, group.extent.last);
  for (Index done = std::max(range.first, group.extent.first) - 1; done < last;) {
    const size_t position = group.PositionOf(done + 1);
    const EntryRange part = Clipped(range, done + 1, group.RangeAt(position).last);
    if (group.spans[position].segment == kNoSegment) Relocate(group, part, segment);
    done = part.last;
  }
}

LogIndex::Group& LogIndex::GroupOf(GroupId id) {
  if (last_used_ != nullptr && last_used_->extent.group == id) return *last_used_;
  Group& group = groups_[id];
  group.extent.group = id;
  last_used_ = &group;
  return group;
}

std::vector<EntryRun>& LogIndex::RunsOf(Group& group, SegmentNumber segment) {
  if (group.runs_segment != segment) {
    group.runs = &tables_.at(segment)[group.extent.group];
    group.runs_segment = segment;
  }
  return *group.runs;
}

bool LogIndex::Span::CanTake(const EntryRange& next, SegmentNumber its_segment) const {
  return segment == its_segment && term == next.term &&
         uint64_t{bytes} + next.bytes <= kMaxRangeBytes;
}

size_t LogIndex::Group::PositionOf(Index index) const {
  if (spans.size() == 1 || index < spans[1].first) return 0;  // The usual case of Fill().
  const auto above = std::ranges::upper_bound(spans, index, {}, &Span::first);
  return static_cast<size_t>(above - spans.begin()) - 1;
}

EntryRange LogIndex::Group::RangeAt(size_t position) const {
  const Span& span = spans[position];
  return {.group = extent.group,
          .first = span.first,
          .last = position + 1 < spans.size() ? spans[position + 1].first - 1 : extent.last,
          .term = span.term,
          .bytes = span.bytes};
}

size_t LogIndex::SplitAt(Group& group, Index index) {
  if (index > group.extent.last) return group.spans.size();
  const size_t position = group.PositionOf(index);
  Span& span = group.spans[position];
  if (span.first == index) return position;
  Span rest = span;
  rest.first = index;
  rest.bytes = Clipped(group.RangeAt(position), index, group.extent.last).bytes;
  Resize(group, span, span.bytes - rest.bytes);
  Insert(group, position + 1, rest);
  return position + 1;
}

// Entries are moved one by one, in ascending order. Most of them only shift the boundary between
// two spans, which is much cheaper than inserting one.
void LogIndex::Relocate(Group& group, const EntryRange& range, SegmentNumber segment) {
  size_t position = SplitAt(group, range.first);
  const EntryRange source = group.RangeAt(position);
  if (position == 0 || !group.spans[position - 1].CanTake(range, segment)) {
    Insert(group, position++, {.first = range.first, .term = range.term, .segment = segment});
  }
  Span& target = group.spans[position - 1];
  Resize(group, target, target.bytes + range.bytes);
  if (range.last == source.last) return Erase(group, position, position + 1);
  Span& rest = group.spans[position];
  rest.first = range.last + 1;
  Resize(group, rest, Clipped(source, rest.first, source.last).bytes);
}

void LogIndex::EraseFrom(Group& group, Index index) {
  const size_t position = SplitAt(group, index);
  Erase(group, position, group.spans.size());
  ++group.rewrites;
}

void LogIndex::Erase(Group& group, size_t begin, size_t end) {
  const auto from = group.spans.begin() + static_cast<ptrdiff_t>(begin);
  const auto to = group.spans.begin() + static_cast<ptrdiff_t>(end);
  for (auto span = from; span != to; ++span) {
    Resize(group, *span, 0);
    if (--live_.at(span->segment) == 0) live_.erase(span->segment);
  }
  group.spans.erase(from, to);
}

void LogIndex::Insert(Group& group, size_t position, const Span& span) {
  group.spans.insert(group.spans.begin() + static_cast<ptrdiff_t>(position), span);
  ++live_[span.segment];
  group.bytes += span.bytes;
  live_bytes_ += span.bytes;
}

void LogIndex::Resize(Group& group, Span& span, uint32_t bytes) {
  group.bytes = group.bytes - span.bytes + bytes;
  live_bytes_ = live_bytes_ - span.bytes + bytes;
  span.bytes = bytes;
}

const GroupExtent* LogIndex::Find(GroupId group) const {
  const auto found = groups_.find(group);
  return found == groups_.end() ? nullptr : &found->second.extent;
}

std::vector<GroupExtent> LogIndex::Extents() const {
  std::vector<GroupExtent> extents;
  extents.reserve(groups_.size());
  for (const GroupId id : groups_.SortedKeys()) extents.push_back(groups_.at(id).extent);
  return extents;
}

LogIndex::Location LogIndex::Locate(GroupId group, Index from, Index to) const {
  const Group& found = groups_.at(group);
  const size_t position = found.PositionOf(from);
  return {.range = Clipped(found.RangeAt(position), from, to),
          .segment = found.spans[position].segment};
}

std::vector<TermChange> LogIndex::TermsOf(GroupId group) const {
  std::vector<TermChange> terms;
  if (!groups_.contains(group)) return terms;
  for (const Span& span : groups_.at(group).spans) {
    if (terms.empty() || terms.back().term != span.term) terms.push_back({span.first, span.term});
  }
  return terms;
}

uint64_t LogIndex::BytesOf(GroupId group) const {
  const auto found = groups_.find(group);
  return found == groups_.end() ? 0 : found->second.bytes;
}

std::vector<EntryRange> LogIndex::In(SegmentNumber segment) const {
  std::vector<EntryRange> ranges;
  for (const GroupId id : groups_.SortedKeys()) {
    const Group& group = groups_.at(id);
    for (size_t i = 0; i < group.spans.size(); ++i) {
      if (group.spans[i].segment == segment) ranges.push_back(group.RangeAt(i));
    }
  }
  return ranges;
}

}  // namespace kvd::storage
