#include "server/storage/segments/read_entries.h"

#include <algorithm>
#include <optional>
#include <span>
#include <utility>

#include "server/storage/disk_check.h"
#include "server/storage/segments/changes.h"

namespace kvd::storage {
namespace {

// Reading this many unwanted bytes costs about as much as another system call.
constexpr uint64_t kMaxGapBytes = 4096;
constexpr uint64_t kEnoughReadBytes = uint64_t{64} << 10U;

constexpr int kMaxCopyFailures = 3;

// How many of the first `slots` one read should fetch.
size_t CountNearby(std::span<const Slot> slots) {
  size_t count = 1;
  for (; count < slots.size(); ++count) {
    const uint64_t end = slots[count - 1].end();
    const bool is_near = slots[count].offset >= end && slots[count].offset <= end + kMaxGapBytes;
    if (!is_near || end - slots.front().offset >= kEnoughReadBytes) break;
  }
  return count;
}

StatusOr<std::vector<Slot>> SlotsOf(const EntrySource& source, RebuiltTable& rebuilt) {
  if (source.is_old()) return SlotsIn(source.old, source.range, rebuilt);
  return source.slots;
}

// Calls `visit` with the bytes of each slot, which are fewer if an old file ends early.
template <typename Visit>
Status VisitSlots(const EntrySource& source, std::span<const Slot> slots, const Visit& visit) {
  std::optional<ReadOnlyFile> old;
  if (source.is_old()) old.emplace(source.old.path);
  while (!slots.empty()) {
    const auto nearby = slots.first(CountNearby(slots));
    const uint64_t begin = nearby.front().offset;
    const uint64_t size = nearby.back().end() - begin;
    KVD_ASSIGN_OR_RETURN(const std::string bytes,
                         old ? old->Read(begin, size) : source.file->Read(begin, size));
    for (const Slot& slot : nearby) {
      const auto at = std::min<size_t>(slot.offset - begin, bytes.size());
      const Status visited = visit(std::string_view(bytes).substr(at, slot.bytes));
      if (!visited.ok()) return Annotate(visited, old ? source.old.path : source.file->path());
    }
    slots = slots.subspan(nearby.size());
  }
  return OkStatus();
}

bool IsOldDamage(const EntrySource& source, const Status& status) {
  return source.is_old() && !status.ok() && status.code() != StatusCode::kUnavailable;
}

Status FillPage(const EntrySource& source, EntryPage& page) {
  RebuiltTable rebuilt;
  KVD_ASSIGN_OR_RETURN(const std::vector<Slot> slots, SlotsOf(source, rebuilt));
  const uint64_t overhead = EntryOverheadBytes();
  size_t count = 0;
  for (; count < slots.size(); ++count) {
    page.bytes += slots[count].bytes - overhead;
    page.is_full = page.bytes > page.max_bytes && page.entries.size() + count > 0;
    if (page.is_full) break;
  }
  const EntryRange& range = source.range;
  Index next = range.first;
  return VisitSlots(source, std::span(slots).first(count), [&](std::string_view change) -> Status {
    KVD_ASSIGN_OR_RETURN(LogEntry entry, DecodeEntryChange(range.group, next, range.term, change));
    page.entries.push_back(std::move(entry));
    ++next;
    return OkStatus();
  });
}

}  // namespace

Status ReadEntries(const EntrySource& source, EntryPage& page) {
  const Status read = FillPage(source, page);
  return IsOldDamage(source, read) ? MakeStatus(StatusCode::kDataLoss, Message(read)) : read;
}

Status CopyEntries(const EntrySource& source, CopyState& state, std::string& body) {
  const EntryRange& range = source.range;
  Index next = range.first;
  const auto add = [&](std::string_view record) {
    AddChange(body, ChangeKind::kMoved, range.group, record);
    ++next;
  };
  const auto copy = [&](std::string_view change) -> Status {
    const auto entry = DecodeEntryChange(range.group, next, range.term, change);
    if (entry.ok()) {
      add(change.substr(kChangeHeaderBytes));
      return OkStatus();
    }
    const std::string lost = LostEntryRecord(next, range.term);
    if (!source.is_old() && change.substr(kChangeHeaderBytes) != lost) return entry.status();
    state.damage.Update(
        Annotate(entry.status(), source.is_old() ? source.old.path : source.file->path()));
    add(lost);
    return OkStatus();
  };
  const auto slots = SlotsOf(source, state.rebuilt);
  Status copied = slots.ok() ? VisitSlots(source, *slots, copy) : slots.status();
  if (!IsOldDamage(source, copied)) return copied;
  if (++state.failures <= kMaxCopyFailures)
    return MakeStatus(StatusCode::kUnavailable, Message(copied));
  state.damage.Update(MakeStatus(StatusCode::kDataLoss, Message(copied)));
  for (Index index = next; index <= range.last; ++index) add(LostEntryRecord(index, range.term));
  return OkStatus();
}

}  // namespace kvd::storage
