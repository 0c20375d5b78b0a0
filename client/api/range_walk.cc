#include "client/api/range_walk.h"

#include <algorithm>
#include <utility>

#include "client/codec/op.h"
#include "client/codec/own_errors.h"
#include "client/net/fork.h"
#include "common/key_placement.h"

namespace kvd::client {
namespace {

// Returns the position at which a walk with these options starts or resumes.
Result<WalkPosition> FirstPosition(const Client& client, const KeyRange& range,
                                   const ScanOptions& options) {
  const auto ring = client.GetRing({.timeout = options.timeout});
  if (!ring.ok()) return ring.error();
  const KeyPlacement placement = ring->key_placement();
  const auto only =
      options.partition ? options.partition : placement.PartitionOfPrefix(range.prefix);
  const WalkPosition beginning(range, only.value_or(PartitionId{0}),
                               only ? 1 : placement.partitions);
  if (options.after.empty()) return beginning;
  if (auto resumed = beginning.Parse(options.after)) return *std::move(resumed);
  return BadRequest(
      "the position to resume from is damaged, or of another scan; give the range that it was "
      "made for, or begin without it");
}

void AddOpenPartitions(const WalkPosition& position, PageFetcher& fetcher) {
  for (const auto& [partition, after] : position.open()) fetcher.Add({partition, after});
}

// Takes the next page of any partition, and starts another partition if that page ends its own.
Result<std::optional<ScanPage>> TakeWalkPage(PageFetcher& fetcher, WalkPosition& position) {
  auto fetched = fetcher.Take();
  if (!fetched) return std::optional<ScanPage>();
  if (!fetched->page.ok()) return fetched->page.error();
  if (const auto begun = position.OnPage(*fetched->cursor.partition, fetched->page->next)) {
    fetcher.Add({begun, ""});
  }
  return std::optional(*std::move(fetched->page));
}

Result<uint64_t> CountByPartitions(const RangeReader& reader, const ScanOptions& options,
                                   WalkPosition position) {
  PageFetcher fetcher(reader, options);
  AddOpenPartitions(position, fetcher);
  for (uint64_t count = 0;;) {
    const auto page = TakeWalkPage(fetcher, position);
    if (!page.ok()) return page.error();
    if (!*page) return count;
    count += (*page)->count;
  }
}

}  // namespace

Result<std::unique_ptr<RangeWalk>> RangeWalk::Open(const Client& client, KeyRange range,
                                                   ScanOptions options) {
  if (const auto op = Op::Scan(range, options); !op.ok()) return op.error();
  auto position = FirstPosition(client, range, options);
  if (!position.ok()) return position.error();
  return std::make_unique<RangeWalk>(client, std::move(range), std::move(options),
                                     *std::move(position));
}

RangeWalk::RangeWalk(const Client& client, KeyRange range, ScanOptions options,
                     WalkPosition position)
    : reader_(client, std::move(range)),
      options_(std::move(options)),
      position_(std::move(position)) {}

Result<std::optional<ScanPage>> RangeWalk::NextPage() {
  if (IsForkedChild()) return ForkError();
  if (position_.open().empty()) {
    // The snapshot has outlasted the last page, so that the caller could read that page's parts.
    snapshot_.reset();
    return std::optional<ScanPage>();
  }
  if (!has_begun_) {
    auto whole = Begin();
    if (!whole.ok() || *whole) return whole;
    has_begun_ = true;
  }
  return TakePage();
}

std::string RangeWalk::snapshot() const {
  return snapshot_ ? snapshot_->token() : options_.snapshot;
}

// A resumed walk cannot use an ordered page. It asks for one key, only to learn whether the cluster
// has atomic pages.
Result<std::optional<ScanPage>> RangeWalk::Begin() {
  const bool is_resumed = !options_.after.empty();
  if (!AsksForOneState(options_) && (is_resumed || options_.partition)) {
    return std::optional<ScanPage>();
  }
  ScanOptions options = options_;
  if (is_resumed) {
    options.after.clear();
    options.want = Want::kKeys;
    options.limit = 1;
  }
  auto first = reader_.Page(options);
  if (!first.ok()) return first.error();
  const bool is_whole = !is_resumed && first->next.empty();
  const bool has_parts =
      options.want == Want::kValues && std::ranges::any_of(first->entries, &ScanEntry::has_parts);
  needs_snapshot_ = NeedsSnapshot(options, *first, is_whole && !has_parts);
  if (needs_snapshot_ || !is_whole) return std::optional<ScanPage>();
  position_.Finish();
  return std::optional(*std::move(first));
}

std::optional<Error> RangeWalk::BeginPartitions() {
  ScanOptions options = options_;
  options.atomic = false;
  if (needs_snapshot_) {
    auto taken = reader_.TakeSnapshot(OwnedSnapshot::Lifetime::kLasting, options);
    if (!taken.ok()) return taken.error();
    snapshot_ = *std::move(taken);
    options.snapshot = snapshot_->token();
  }
  AddOpenPartitions(position_, fetcher_.emplace(reader_, std::move(options)));
  return std::nullopt;
}

Result<std::optional<ScanPage>> RangeWalk::TakePage() {
  SnapshotRestarts restarts = reader_.RestartsFor(options_);
  while (true) {
    if (!fetcher_) {
      if (auto error = BeginPartitions()) return *std::move(error);
    }
    auto page = TakeWalkPage(*fetcher_, position_);
    has_delivered_ |= page.ok();
    if (page.ok() || !needs_snapshot_) return page;
    if (has_delivered_ || !restarts.Allow(page.error())) return ExplainLostSnapshot(page.error());
    fetcher_.reset();
    snapshot_.reset();
  }
}

Result<uint64_t> CountKeysOf(const Client& client, const KeyRange& range, ScanOptions options) {
  options.want = Want::kCount;
  const RangeReader reader(client, range);
  const auto first = reader.Page(options);
  if (!first.ok()) return first.error();
  const bool needs_snapshot = NeedsSnapshot(options, *first, first->next.empty());
  if (!needs_snapshot && first->next.empty()) return first->count;

  const auto position = FirstPosition(client, range, options);
  if (!position.ok()) return position.error();
  options.atomic = false;
  const auto count = [&](const ScanOptions& in) {
    return CountByPartitions(reader, in, *position);
  };
  return needs_snapshot ? reader.ReadInSnapshot<uint64_t>(options, count) : count(options);
}

}  // namespace kvd::client
