#include "server/node/watch/first_pages.h"

#include <utility>
#include <variant>

#include "common/features.h"
#include "common/key_placement.h"
#include "common/reserved_keys.h"
#include "server/node/scan/atomic_pages.h"

namespace kvd::node {
namespace {

WatchPage StateOfPage(ScanPage page, const KeyPlacement& placement, UnixMillis as_of) {
  WatchPage state{.as_of = as_of};
  state.events.reserve(page.entries.size());
  for (ScanEntry& entry : page.entries) {
    const PartitionId partition = placement.PartitionOf(entry.key);
    state.events.push_back({.catching_up = true,
                            .partition = partition,
                            .version = entry.version,
                            .key = std::move(entry.key),
                            .value = SharedBytes::CopyOf(entry.value),
                            .expires_at = entry.expires_at,
                            .has_parts = entry.has_parts});
  }
  state.cursors.reserve(page.bounds.size());
  for (uint32_t p = 0; p < page.bounds.size(); ++p) {
    state.cursors.push_back({.partition = PartitionId{p}, .index = page.bounds[p]});
  }
  return state;
}

}  // namespace

// Owners record changes only from the first poll on, so a change just after the page may come from
// the disk. A strict watch would fail at that. Scans skip messages, and a prefix of one partition
// is cheap without a page.
bool FirstPages::MayServe(const WatchRequest& request) const {
  const WatchQuery& query = request.query;
  const KeyPlacement placement = context_.topology->key_placement();
  return request.atomic && request.resume.empty() && !request.from_now && !request.strict &&
         !request.snapshot_for_parts && query.is_prefix && !IsMessageKey(query.key) &&
         placement.partitions > 1 && !placement.PartitionOfPrefix(query.key) &&
         context_.topology->Permits(Feature::kAtomicPages) && running_ < kMaxRunning;
}

bool FirstPages::Read(const WatchRequest& request, Done done) {
  if (!MayServe(request)) return false;
  Try(request.query, AtomicPages::kTries, std::move(done));
  return true;
}

void FirstPages::Try(const WatchQuery& query, uint32_t tries_left, Done done) {
  Scan scan{.query = {.range = query.range(),
                      .limit = kMaxKeys,
                      .max_bytes = kMaxPollBytes,
                      .want = query.omit_values ? ScanWant::kHeads : ScanWant::kValues},
            .accepts_parts = true,
            .wants_proof = true,
            .wants_bounds = true};
  auto on_page = [this, query, tries_left, done = std::move(done),
                  as_of = clocks_.Median().value_or(0)](Result&& result) {
    --running_;
    auto* page = std::get_if<ScanPage>(&result);
    const KeyPlacement placement = context_.topology->key_placement();
    if (page == nullptr || !page->next.empty()) return done(std::nullopt);
    if (page->is_atomic && page->bounds.size() == placement.partitions) {
      return done(StateOfPage(std::move(*page), placement, as_of));
    }
    tries_left > 1 ? Try(query, tries_left - 1, done) : done(std::nullopt);
  };
  ++running_;

  // The polls have to report a lasting outage, and need most of the client's timeout for that.
  const Instant deadline = context_.now + admission_.limits().request_default / 4;
  subrequests_.Send(std::move(scan), deadline, std::move(on_page));
}

}  // namespace kvd::node
