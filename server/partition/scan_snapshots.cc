#include "server/partition/scan_snapshots.h"

#include <algorithm>
#include <optional>

namespace kvd::partition {

StatusOr<ScanRead> ScanSnapshots::Read(const ScanQuery& query, std::span<const ScanSource> sources,
                                       const ScanPace& pace, Instant now) {
  Advance(now);
  if (!query.snapshot || sources.empty()) return ReadPage(store_, query, sources, pace);
  const PartitionId partition = sources.front().partition;
  const std::optional<Index> index = query.snapshot->index;
  const auto found = index ? held_.find({partition, *index}) : held_.end();
  if (found == held_.end()) return OpenAndRead(query, sources.front(), pace, now);
  KVD_ASSIGN_OR_RETURN(ScanRead read, ReadPage(*found->second.snapshot, partition, query, pace));
  NoteRead(found->second, read.page, now);
  return read;
}

// A snapshot that was released is opened again if nothing was applied since.
StatusOr<ScanRead> ScanSnapshots::OpenAndRead(const ScanQuery& query, const ScanSource& source,
                                              const ScanPace& pace, Instant now) {
  KVD_ASSIGN_OR_RETURN(auto snapshot, store_.OpenSnapshot(source.partition));
  const Index index = snapshot->applied().index;
  if (index < source.applied) return ScanRead();
  if (query.snapshot->index.value_or(index) != index) {
    return ScanRead{.obstacle = ScanRead::Obstacle::kSnapshotLost};
  }
  KVD_ASSIGN_OR_RETURN(ScanRead read, ReadPage(*snapshot, source.partition, query, pace));
  const bool is_only_page = !query.snapshot->index && read.page.next.empty();
  if (is_only_page) return read;
  if (!held_.contains({source.partition, index}) && !MakeRoom()) {
    return ScanRead{.obstacle = ScanRead::Obstacle::kTooManySnapshots};
  }
  Held held{.snapshot = std::move(snapshot), .opened = now};
  NoteRead(held, read.page, now);
  held_.insert_or_assign({source.partition, index}, std::move(held));
  return read;
}

void ScanSnapshots::NoteRead(Held& held, const ScanPage& page, Instant now) {
  held.finished = page.next.empty();
  held.until = std::min(now + (held.finished ? kMaxIdleFinished : kMaxIdle), held.opened + kMaxAge);
}

bool ScanSnapshots::MakeRoom() {
  if (held_.size() < kMaxHeld) return true;
  const auto oldest = std::ranges::min_element(held_, {}, [](const auto& each) {
    return std::pair(!each.second.finished, each.second.until);
  });
  if (!oldest->second.finished) return false;
  held_.erase(oldest);
  return true;
}

void ScanSnapshots::Advance(Instant now, bool disk_full) {
  std::erase_if(held_, [&](const auto& each) {
    const Held& held = each.second;
    return held.until <= now || (disk_full && held.opened + kMaxAgeOnFullDisk <= now);
  });
}

Instant ScanSnapshots::NextWakeAt() const {
  Instant wake = Instant::max();
  for (const auto& [name, held] : held_) wake = std::min(wake, held.until);
  return wake;
}

}  // namespace kvd::partition
