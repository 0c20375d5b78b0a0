#include "client/kvctl/bulk/whole_key.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <future>

#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/partition_reader.h"
#include "common/bytes.h"
#include "common/hash.h"

namespace kvd::kvctl {
namespace {

// Only the timeouts count. The caller's Retrier has the rest of the policy.
constexpr RetryPolicy kPartsCalls{.call_timeout = std::chrono::seconds(5),
                                  .min_call_timeout = std::chrono::milliseconds(500)};

// Further lost snapshots of one key count as errors.
constexpr uint32_t kMostRestartsOfKey = 50;

constexpr size_t kFewestStateReads = 8;
constexpr size_t kMostStateReads = 256;
constexpr size_t kStateBytesInFlight = size_t{8} << 20U;

client::KeyRoot StateOfAnswer(client::GetAnswer answer) {
  if (!answer.entry) return {};
  client::Entry& entry = *answer.entry;
  return {.version = entry.version,
          .value = std::move(entry.has_parts ? entry.root : entry.value),
          .expires_at = answer.expires ? answer.expires->at : 0,
          .parts = entry.has_parts ? 1U : 0U};
}

}  // namespace

Result<> WholeKeyReader::Pause(std::string_view key, client::Error error) {
  error.message = fmt::format("key {}: {}", ShowKey(key), error.message);
  return retrier_.PauseAfter(error);
}

client::PartsReader WholeKeyReader::NewReader(const Request& request) const {
  return {
      session_.cluster(),
      request.first,
      {.since = request.second, .cut = snapshot_, .timeout = CallTimeout(session_, kPartsCalls)}};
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
  for (retrier_.Reset();; page = reader.NextPage()) {
    if (page.ok()) {
      KVD_RETURN_IF_ERROR(tick_());
      KVD_ASSIGN_OR_RETURN(const bool reads_on, visit(*page));
      if (!reads_on || page->is_last) return std::move(page->root);
      retrier_.Reset();
      continue;
    }
    client::Error error = page.error();
    if (client::IsSnapshotLost(error) && !snapshot_.empty()) {
      error.message += "; start again, or accept several states with --no-atomic";
    } else if (client::IsSnapshotLost(error)) {
      reader = NewReader(request);
      if (++restarts <= kMostRestartsOfKey) continue;
    }
    KVD_RETURN_IF_ERROR(Pause(key, std::move(error)));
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

Result<> WholeKeyReader::ReadRoots(const std::vector<std::string_view>& keys,
                                   const RootVisitor& visit) {
  KVD_ASSIGN_OR_RETURN(client::Pipeline* const pipeline, session_.OpenPipeline());
  std::deque<std::future<client::Result<client::GetAnswer>>> in_flight;
  retrier_.Reset();
  for (size_t next = 0; next < keys.size();) {
    const client::ReadOptions options{.timeout = CallTimeout(session_, kPartsCalls)};
    // Reads that are sent together share messages.
    const size_t wanted = in_flight.empty() ? std::min(MaxReadsInFlight(), keys.size() - next) : 0;
    while (in_flight.size() < wanted) {
      in_flight.push_back(pipeline->Get(keys[next + in_flight.size()], options));
    }
    auto answer = in_flight.front().get();
    in_flight.pop_front();
    if (!answer.ok() && answer.error().reason != Reason::kKeyTooLarge) {
      in_flight.clear();
      answered_ = 0;
      KVD_RETURN_IF_ERROR(Pause(keys[next], answer.error()));
      continue;
    }
    client::KeyRoot state = answer.ok() ? StateOfAnswer(*std::move(answer)) : client::KeyRoot{};
    ++answered_;
    largest_value_bytes_ = std::max(largest_value_bytes_, state.value.size());
    KVD_RETURN_IF_ERROR(visit(next++, std::move(state)));
    retrier_.Reset();
  }
  return Ok();
}

// The sizes of values are not known beforehand, so the number grows only as small ones arrive.
size_t WholeKeyReader::MaxReadsInFlight() const {
  return std::clamp(std::min(answered_, kStateBytesInFlight / largest_value_bytes_),
                    kFewestStateReads, kMostStateReads);
}

client::KeyRoot StateOf(const client::ScanEntry& entry) {
  return {.version = entry.version,
          .value = entry.has_parts ? entry.root : entry.value,
          .expires_at = entry.expires ? entry.expires->at : 0,
          .parts = entry.has_parts ? 1U : 0U};
}

WholeKeyReader BulkKeyReader(Session& session) {
  const auto tick = [&session] { return session.IsOutOfTime() ? NotDoneInTime() : Ok(); };
  return {session, BulkRetrier(session), tick};
}

std::optional<client::ScanEntry> EntryOfRoot(const std::string& key, client::KeyRoot root) {
  if (root.version == 0) return std::nullopt;
  client::ScanEntry entry{.key = key, .version = root.version, .has_parts = root.parts > 0};
  if (root.expires_at != 0) entry.expires = client::Expires{.in = {}, .at = root.expires_at};
  (entry.has_parts ? entry.root : entry.value) = std::move(root.value);
  return entry;
}

}  // namespace kvd::kvctl
