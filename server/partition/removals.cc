#include "server/partition/removals.h"

#include <algorithm>

#include "common/bytes.h"
#include "common/hash.h"
#include "server/partition/history.h"

namespace kvd::partition {
namespace {

constexpr size_t kRemovalBytes = sizeof(Index) + sizeof(uint32_t);

uint32_t TagOfRemoval(std::string_view key, WatchEvent::Kind kind) {
  return (static_cast<uint32_t>(Hash64(key)) & ~1U) | (kind == WatchEvent::Kind::kExpired ? 1 : 0);
}

// Pages count from 0.
uint32_t NoteOfRemovalPage(uint64_t page) {
  return History::kNote + 1 + static_cast<uint32_t>(page % kRemovalPages);
}

}  // namespace

void RemovalWriter::Add(Index index, std::string_view key, WatchEvent::Kind kind,
                        storage::RemovalsKept& kept) {
  if (page_.size() == kRemovalsPerPage * kRemovalBytes) {
    if (has_changed_) filled_.push_back(page_);
    page_.clear();
  }
  if (page_.empty()) ++kept.pages;
  page_ = ByteWriter(std::move(page_)).Integers(index, TagOfRemoval(key, kind)).Take();
  has_changed_ = true;
}

void RemovalWriter::MoveChangesTo(storage::StoreBatch& batch, PartitionId partition,
                                  const storage::AppliedRecord& applied) {
  if (!std::exchange(has_changed_, false)) return;
  filled_.push_back(page_);
  uint64_t page = applied.removals.pages - filled_.size();
  for (std::string& state : filled_) {
    batch.Add(storage::StoreBatch::SetNote{partition, applied.generation, NoteOfRemovalPage(page++),
                                           std::move(state)});
  }
  filled_.clear();
}

StatusOr<Removals> Removals::Read(const storage::RangeReader& reader,
                                  const storage::AppliedRecord& applied, Index after) {
  Removals read;
  read.after_ = applied.reign_nonce ? std::max(after, applied.removals.after) : applied.index;
  const uint64_t pages = applied.removals.pages;
  for (uint64_t page = pages; page-- > 0;) {
    KVD_ASSIGN_OR_RETURN(const std::string state,
                         reader.Note(applied.generation, NoteOfRemovalPage(page)));
    if (state.empty() || state.size() % kRemovalBytes != 0) {
      return MakeStatus(StatusCode::kDataLoss, "a page of removed keys is missing or malformed");
    }
    for (ByteReader in(state); !in.exhausted();) {
      const Index index = *in.U64();
      read.removals_.emplace(index, *in.U32());
    }
    // The page before this one may have further removals of its first entry.
    const Index first = *ByteReader(state).U64();
    if (page > 0 && pages - page == kRemovalPages) read.after_ = std::max(read.after_, first);
    if (first <= read.after_) break;
  }
  return read;
}

std::optional<WatchEvent::Kind> Removals::Find(Index index, std::string_view key) const {
  for (const auto kind : {WatchEvent::Kind::kDeleted, WatchEvent::Kind::kExpired}) {
    if (removals_.contains({index, TagOfRemoval(key, kind)})) return kind;
  }
  return std::nullopt;
}

}  // namespace kvd::partition
