#include "client/kvctl/bulk/whole_key.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <future>

#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/jobs/follow.h"
#include "client/partition_reader.h"
#include "common/bytes.h"
#include "common/hash.h"

namespace kvd::kvctl {
namespace {

constexpr Duration kPartsPageTimeout = std::chrono::seconds(5);
constexpr Duration kPartsRetryPause = std::chrono::milliseconds(100);

// A call that --timeout cuts short would look like an outage.
constexpr Duration kLeastPartsPageTimeout = std::chrono::milliseconds(500);

// Further lost snapshots of one key count as errors.
constexpr uint32_t kMostRestartsOfKey = 50;

}  // namespace

Duration WholeKeyReader::CallTimeout() const {
  return std::clamp(session_.TimeLeft().value_or(kPartsPageTimeout), kLeastPartsPageTimeout,
                    kPartsPageTimeout);
}

Result<> WholeKeyReader::Pause(std::string_view key, client::Error error, Duration waited) const {
  error.message = fmt::format("key {}: {}", ShowKey(key), error.message);
  return on_error_(error, waited);
}

client::PartsReader WholeKeyReader::NewReader(const Request& request) const {
  return {session_.cluster(), request.first, {.since = request.second, .timeout = CallTimeout()}};
}

WholeKeyReader::Begun WholeKeyReader::Begin(client::PartsReader reader) {
  auto page = reader.NextPage();
  return {std::move(reader), std::move(page)};
}

void WholeKeyReader::Prefetch(const std::vector<Request>& requests) {
  prefetched_.clear();
  std::map<Request, std::future<Begun>> reads;
  for (const Request& request : requests) {
    reads[request] = std::async(std::launch::async, Begin, NewReader(request));
  }
  for (auto& [request, read] : reads) prefetched_.emplace(request, read.get());
}

bool WholeKeyReader::HasAllOf(const Request& request) const {
  const auto found = prefetched_.find(request);
  return found != prefetched_.end() && found->second.page.ok() && found->second.page->is_last;
}

Result<client::KeyRoot> WholeKeyReader::Read(const std::string& key, Version since,
                                             const Visitor& visit) {
  const Request request(key, since);
  auto ahead = prefetched_.extract(request);
  auto [reader, page] = ahead ? std::move(ahead.mapped()) : Begin(NewReader(request));
  uint32_t restarts = 0;
  for (Stopwatch waited;; page = reader.NextPage()) {
    if (page.ok()) {
      KVD_RETURN_IF_ERROR(tick_());
      KVD_ASSIGN_OR_RETURN(const bool reads_on, visit(*page));
      if (!reads_on || page->is_last) return std::move(page->root);
      waited = {};
      continue;
    }
    client::Error error = page.error();
    if (client::IsSnapshotLost(error)) {
      reader = NewReader(request);
      if (++restarts <= kMostRestartsOfKey) continue;
    }
    KVD_RETURN_IF_ERROR(Pause(key, std::move(error), waited.Elapsed()));
  }
}

Result<std::optional<client::ScanEntry>> WholeKeyReader::ReadHashed(const std::string& key) {
  uint64_t hash = 0;
  const auto add = [&](const client::PartsPage& page) {
    if (page.is_first) hash = 0;
    for (const Part& part : page.parts) {
      hash = Hash64(ByteWriter().U64(hash).U64(part.number).U64(Hash64(*part.value)).bytes());
    }
    return true;
  };
  KVD_ASSIGN_OR_RETURN(client::KeyRoot root, Read(key, /*since=*/0, add));
  std::optional<client::ScanEntry> entry = EntryOfRoot(key, std::move(root));
  if (entry && entry->has_parts) entry->value = std::to_string(hash);
  return entry;
}

WholeKeyReader BulkKeyReader(Session& session) {
  const auto on_error = [&session](const client::Error& error, Duration waited) -> Result<> {
    if (!IsWorthRetrying(session, error, waited)) return BulkFailure(session, error);
    Rest(session, kPartsRetryPause);
    return Ok();
  };
  return {session, on_error, [&session] { return session.IsOutOfTime() ? NotDoneInTime() : Ok(); }};
}

std::optional<client::ScanEntry> EntryOfRoot(const std::string& key, client::KeyRoot root) {
  if (root.version == 0) return std::nullopt;
  client::ScanEntry entry{.key = key, .version = root.version, .has_parts = root.parts > 0};
  if (root.expires_at != 0) entry.expires = client::Expires{.in = {}, .at = root.expires_at};
  (entry.has_parts ? entry.root : entry.value) = std::move(root.value);
  return entry;
}

}  // namespace kvd::kvctl
