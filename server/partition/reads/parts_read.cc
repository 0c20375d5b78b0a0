#include "server/partition/reads/parts_read.h"

#include <algorithm>
#include <cstdint>
#include <span>
#include <utility>

#include "common/sabotage.h"
#include "server/partition/reads/parts_view.h"
#include "server/partition/transactions.h"

namespace kvd::partition {
namespace {

// The item that a committed intent of a cut writes to the key, if any.
StatusOr<std::optional<KeyWrite>> CommittedItem(const storage::PartitionSnapshot& cut,
                                                const ScanQuery& query) {
  const std::span<const Index> committed = CommittedVotesOf(query.view);
  if (committed.empty()) return std::nullopt;
  KVD_ASSIGN_OR_RETURN(const Transactions open,
                       Transactions::Load(*cut.OpenRange({}), cut.applied()));
  const Intent* intent = open.WriterOf(query.range.start);
  if (intent == nullptr || std::ranges::count(committed, intent->vote) == 0) return std::nullopt;
  return *std::ranges::find(intent->items, query.range.start, &KeyWrite::key);
}

// `changed` counts only if the page is a difference.
Status FillPartsPage(const PartsView& view, std::span<const PartNumber> changed,
                     const ScanQuery& query, const ScanPace& pace, ScanPage& whole) {
  PartsPage& page = *whole.parts;
  KVD_ASSIGN_OR_RETURN(const storage::PartsSize size, view.Size());
  page.total_parts = size.count;
  page.total_bytes = size.bytes;
  uint64_t bytes = whole.bytes();
  const auto add = [&](Part part) {
    pace.between_steps();
    bytes += part.bytes();
    const size_t count = page.parts.size();
    if (count > 0 && (bytes > query.max_bytes || (count % pace.min_steps == 0 && pace.is_late()))) {
      page.next = part.number;
    } else if (part.value || !IsBroken(Rule::kDifferenceOmitsRemovals)) {
      page.parts.push_back(std::move(part));
    }
    return !page.next;
  };
  const PartNumber from = query.parts()->from;
  if (!page.is_difference) return view.Visit(from, add);
  for (auto number = std::ranges::lower_bound(changed, from); number != changed.end(); ++number) {
    KVD_ASSIGN_OR_RETURN(auto value, view.Stored(*number));
    if (!add({*number, std::move(value)})) break;
  }
  return OkStatus();
}

}  // namespace

StatusOr<bool> PartsReader::FindDifference(const storage::PartitionSnapshot& snapshot,
                                           const storage::Log& log, const VersionSpan& span,
                                           const ScanPace& pace) {
  if (span == span_) return true;
  KVD_ASSIGN_OR_RETURN(auto changed, FindChangedParts(log, snapshot.applied().snapshot_index, span,
                                                      pace.between_steps));
  if (!changed) return false;
  span_ = span;
  changed_ = *std::move(changed);
  return true;
}

StatusOr<ScanRead> PartsReader::Read(const storage::PartitionSnapshot& snapshot,
                                     const storage::Log& log, const ScanSource& source,
                                     const ScanQuery& query, const ScanPace& pace) {
  KVD_ASSIGN_OR_RETURN(ScanRead read, ReadPage(snapshot, source, query, ScanPace()));
  PartsPage& page = read.page.parts.emplace();
  if (read.page.entries.empty()) return read;
  const auto [since, from] = *query.parts();
  const VersionSpan span{source.partition, query.range.start, since,
                         read.page.entries.front().version};
  const bool has_parts = read.page.entries.front().has_parts;
  if (from > 0) read.page.entries.clear();
  if (!has_parts) {
    page.is_difference = since == span.until;
    return read;
  }

  KVD_ASSIGN_OR_RETURN(const auto committed, CommittedItem(snapshot, query));
  if (since != 0 && !committed) {
    KVD_ASSIGN_OR_RETURN(page.is_difference, FindDifference(snapshot, log, span, pace));
  }
  if (since != 0 && from > 0 && !page.is_difference) {
    return ScanRead{.obstacle = ScanRead::Obstacle::kSnapshotLost};
  }
  KVD_ASSIGN_OR_RETURN(const PartsView view,
                       PartsView::Open(snapshot, span.key, committed ? &*committed : nullptr));
  KVD_RETURN_IF_ERROR(FillPartsPage(view, changed_, query, pace, read.page));
  return read;
}

}  // namespace kvd::partition
