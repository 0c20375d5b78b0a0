#include "server/partition/reads/scan_snapshots.h"

#include <algorithm>
#include <optional>
#include <string>

#include "common/hash.h"
#include "server/partition/reads/key_lookup.h"
#include "server/partition/snapshot.h"

namespace kvd::partition {
namespace {

// Limits the entries in Held::places, which records where each reader's next page begins. The limit
// is needed because a retried page can leave an entry that is never removed.
constexpr size_t kMaxPlaces = 1024;

constexpr Duration kSharedFor = std::chrono::milliseconds(20);

bool IsLookup(const ScanQuery& query) {
  return query.parts() != nullptr && query.limit == 1;
}

}  // namespace

StatusOr<ScanRead> ScanSnapshots::Read(const ScanQuery& query, std::span<const ScanSource> sources,
                                       const ScanPace& pace, Instant now, uint64_t round) {
  Advance(now);
  if (!sources.empty() && !sources.front().keys.empty()) {
    return LookUpKeys(store_, query, sources.front(), pace);
  }
  if (round != 0) {
    if (!shared_ || shared_->round != round || !shared_->view.ServesOtherQueries()) {
      KVD_ASSIGN_OR_RETURN(IndexView view, IndexView::Open(store_, query, sources));
      shared_ = {round, std::move(view), now + kSharedFor};
    }
    return ReadPage(store_, shared_->view, query, sources, pace);
  }
  if (query.lists_keys() || sources.empty()) return ReadPage(store_, query, sources, pace);
  const PartitionId partition = sources.front().partition;
  const std::optional<Index> index = IndexOf(query.view);
  const auto found = index ? held_.find({partition, *index}) : held_.end();
  if (found == held_.end()) return OpenAndRead(query, sources.front(), pace, now);
  return ReadFrom(found->second, {partition}, query, pace, now);
}

// Opens a snapshot of the current state. If the query names a snapshot that is no longer held, the
// new one can replace it only if the partition has applied nothing since.
StatusOr<ScanRead> ScanSnapshots::OpenAndRead(const ScanQuery& query, const ScanSource& source,
                                              const ScanPace& pace, Instant now) {
  std::shared_ptr<const storage::PartitionSnapshot> snapshot = source.cut;
  if (!snapshot) {
    KVD_ASSIGN_OR_RETURN(snapshot, store_.OpenSnapshot(source.partition));
  }
  const Index index = snapshot->applied().index;
  if (index < source.applied) return ScanRead();
  if (IndexOf(query.view).value_or(index) != index) {
    return ScanRead{.obstacle = ScanRead::Obstacle::kSnapshotLost};
  }
  if (const auto shared = held_.find({source.partition, index}); shared != held_.end()) {
    shared->second.opened = now;
    return ReadFrom(shared->second, source, query, pace, now);
  }

  Held held{.snapshot = std::move(snapshot), .opened = now};
  KVD_ASSIGN_OR_RETURN(ScanRead read, ReadFrom(held, source, query, pace, now));
  const bool is_only_page = !IndexOf(query.view) && held.is_finished() && !IsLookup(query);
  if (is_only_page || read.obstacle != ScanRead::Obstacle::kNone) return read;
  if (!FreeSlot()) return ScanRead{.obstacle = ScanRead::Obstacle::kTooManySnapshots};
  held_.emplace(std::pair(source.partition, index), std::move(held));
  return read;
}

StatusOr<ScanRead> ScanSnapshots::ReadFrom(Held& held, const ScanSource& source,
                                           const ScanQuery& query, const ScanPace& pace,
                                           Instant now) {
  if (query.parts() != nullptr) return ReadPartsFrom(held, source, query, pace, now);
  KVD_ASSIGN_OR_RETURN(ScanRead read, ReadPage(*held.snapshot, source, query, pace));
  if (read.obstacle != ScanRead::Obstacle::kNone) return read;
  const auto from = held.places.find(Hash64(query.range.start));
  std::optional<storage::KeyCount> found;
  if (from != held.places.end()) found = from->second.before;
  if (query.range.start.empty()) found.emplace();
  if (found) *found = {found->all + read.stored.all, found->sample + read.stored.sample};
  if (found && read.page.next.empty() && query.range.end.empty()) {
    KVD_RETURN_IF_ERROR(CheckComplete(source.partition, held.snapshot->applied(), *found));
  }

  // The reader will ask for the parts, so an empty page follows to keep the snapshot.
  std::string& next = read.page.next;
  if (next.empty() && std::ranges::any_of(read.page.entries, &ScanEntry::has_parts)) {
    next = read.page.entries.back().key + '\0';
  }
  held.Move(Hash64(query.range.start), next.empty() ? std::nullopt : std::optional(Hash64(next)),
            found, now);
  return read;
}

StatusOr<ScanRead> ScanSnapshots::ReadPartsFrom(Held& held, const ScanSource& source,
                                                const ScanQuery& query, const ScanPace& pace,
                                                Instant now) {
  KVD_ASSIGN_OR_RETURN(ScanRead read, held.parts.Read(*held.snapshot, log_, source, query, pace));
  if (read.obstacle != ScanRead::Obstacle::kNone) return read;
  if (IsLookup(query)) {
    held.Renew(now);
    return read;
  }
  const auto place = [&](PartNumber number) { return ~Hash64(query.range.start) + number; };
  const std::optional<PartNumber>& next = read.page.parts->next;
  held.Move(place(query.parts()->from), next ? std::optional(place(*next)) : std::nullopt,
            std::nullopt, now);
  return read;
}

void ScanSnapshots::Held::Move(uint64_t from, std::optional<uint64_t> to,
                               const std::optional<storage::KeyCount>& found, Instant now) {
  const auto left = places.find(from);
  if (left != places.end() && --left->second.readers == 0) places.erase(left);
  if (to && places.size() < kMaxPlaces) {
    Place& next = places[*to];
    ++next.readers;
    if (found) next.before = found;
  }
  Renew(now);
}

void ScanSnapshots::Held::Renew(Instant now) {
  until = std::min(now + (is_finished() ? kMaxIdleFinished : kMaxIdle), opened + kMaxAge);
}

bool ScanSnapshots::FreeSlot() {
  if (held_.size() < kMaxHeld) return true;
  const auto oldest = std::ranges::min_element(held_, {}, [](const auto& each) {
    return std::pair(!each.second.is_finished(), each.second.until);
  });
  if (!oldest->second.is_finished()) return false;
  held_.erase(oldest);
  return true;
}

void ScanSnapshots::Advance(Instant now, bool disk_full) {
  if (shared_ && shared_->until <= now) shared_.reset();
  std::erase_if(held_, [&](const auto& each) {
    const Held& held = each.second;
    return held.until <= now || (disk_full && held.opened + kMaxAgeOnFullDisk <= now);
  });
}

Instant ScanSnapshots::NextWakeAt() const {
  Instant wake = shared_ ? shared_->until : Instant::max();
  for (const auto& [name, held] : held_) wake = std::min(wake, held.until);
  return wake;
}

}  // namespace kvd::partition
