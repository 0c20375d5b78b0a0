#include "client/api/atomic_read.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "client/api/snapshot_restarts.h"
#include "client/api/submit.h"
#include "client/codec/own_errors.h"
#include "client/core/core.h"
#include "common/features.h"

namespace kvd::client {
namespace {

using GetResults = std::vector<Result<GetAnswer>>;

Result<std::vector<GetAnswer>> ReadPiecesOnce(Core& core, Op op) {
  std::vector<GetAnswer> values;
  while (true) {
    auto piece = core.Execute<ReadPiece>(op);
    if (!piece.ok()) return piece.error();
    const auto received = static_cast<int>(piece->values.size());
    std::ranges::move(piece->values, std::back_inserter(values));
    if (piece->snapshot.empty()) return values;
    op.request = std::make_shared<Op::Request>(*op.request);
    op.request->mutable_read()->mutable_keys()->DeleteSubrange(0, received);
    op.request->mutable_read()->set_snapshot(piece->snapshot);
  }
}

// It has no reason, because a caller could take NOT_FOUND for an absent key.
Error PiecesLost(const Error& last) {
  return {.kind = ErrorKind::kTimedOut,
          .message =
              "the values were not read in time, because the nodes kept losing their snapshot; "
              "try again, or accept several states with atomic = false (kvctl: --no-atomic)",
          .endpoint = last.endpoint,
          .timed_out = true};
}

template <typename T>
std::vector<T> Rearranged(const std::vector<T>& distinct, const std::vector<size_t>& positions) {
  std::vector<T> all;
  all.reserve(positions.size());
  for (const size_t position : positions) all.push_back(distinct[position]);
  return all;
}

GetResults GetSeparately(Core& core, const std::vector<std::string>& keys,
                         const ReadOptions& options) {
  return SubmitForEach<GetAnswer>(
      core, keys, [&](const auto& key) { return Op::Get(key, /*omit_value=*/false, options); });
}

// Whether a single bad key may have caused the error of a whole read.
bool MayConcernOneKey(const Error& error) {
  return error.kind == ErrorKind::kBadRequest || error.reason == Reason::kKeyTooLarge ||
         error.reason == Reason::kPermissionDenied;
}

// The level is asked for each time, because an upgrade may have ended since the client connected.
bool IsTooLargeForOldCluster(Core& core, const Error& error, const ReadOptions& options) {
  if (error.reason == Reason::kNodeTooOld) return true;
  if (error.reason != Reason::kBadRequest && error.reason != Reason::kValueTooLarge) return false;
  const auto ping = core.Call(&v1::Cluster::Stub::Ping, {}, {.timeout = options.timeout});
  return ping.ok() && !Includes(ping->response.feature_level(), Feature::kReadsInPieces);
}

GetResults GetTogether(Core& core, const std::vector<std::string>& keys,
                       const ReadOptions& options);

// Separate gets tell which keys are refused. The other keys are then read together once more.
GetResults GetAllButRefused(Core& core, const std::vector<std::string>& keys,
                            const ReadOptions& options, const Error& error) {
  GetResults results = GetSeparately(core, keys, options);
  std::vector<std::string> accepted;
  for (size_t i = 0; i < keys.size(); ++i) {
    if (results[i].ok()) accepted.push_back(keys[i]);
  }
  if (accepted.size() == keys.size()) return GetResults(keys.size(), error);
  GetResults together = GetTogether(core, accepted, options);
  auto next = together.begin();
  for (Result<GetAnswer>& result : results) {
    if (result.ok()) result = std::move(*next++);
  }
  return results;
}

// Sends one atomic read.
GetResults GetTogether(Core& core, const std::vector<std::string>& keys,
                       const ReadOptions& options) {
  if (keys.empty()) return {};
  if (keys.size() == 1) {
    return {core.Execute<GetAnswer>(Op::Get(keys.front(), /*omit_value=*/false, options))};
  }
  auto values = ReadAllPieces(
      core, AcceptingParts(Op::Read(keys, /*omit_values=*/false, {options.timeout}, kMaxReadKeys)));
  if (!values.ok()) {
    const Error& error = values.error();
    if (options.atomic != true) {
      if (MayConcernOneKey(error)) return GetAllButRefused(core, keys, options, error);
      if (IsTooLargeForOldCluster(core, error, options)) return GetSeparately(core, keys, options);
    }
    return GetResults(keys.size(), error);
  }
  GetResults results;
  results.reserve(keys.size());
  for (size_t i = 0; i < keys.size(); ++i) {
    GetAnswer& value = (*values)[i];
    if (value.entry && value.entry->has_parts && !core.accepts_parts()) {
      results.emplace_back(PartsRefusal(keys[i]));
    } else {
      results.emplace_back(std::move(value));
    }
  }
  return results;
}

// A repeated key is read once, so that it does not count twice toward the limits of a read.
GetResults GetInFewestReads(Core& core, const std::vector<std::string>& keys,
                            const ReadOptions& options) {
  GetResults results;
  std::vector<std::string> pending;
  uint64_t pending_bytes = 0;
  const auto read_pending = [&] {
    std::ranges::move(GetTogether(core, pending, options), std::back_inserter(results));
    pending.clear();
    pending_bytes = 0;
  };
  absl::flat_hash_map<std::string_view, size_t> distinct;
  std::vector<size_t> positions;
  for (const std::string& key : keys) {
    const auto [known, is_new] = distinct.try_emplace(key, distinct.size());
    positions.push_back(known->second);
    if (!is_new) continue;
    if (pending.size() == kMaxReadKeys || pending_bytes + key.size() > kMaxBatchBytes) {
      read_pending();
    }
    pending.push_back(key);
    pending_bytes += key.size();
  }
  read_pending();
  if (results.size() == keys.size()) return results;
  return Rearranged(results, positions);
}

}  // namespace

Result<std::vector<GetAnswer>> ReadAllPieces(Core& core, Result<Op> read) {
  if (!read.ok()) return read.error();
  read->request->mutable_read()->set_accepts_pieces(true);
  const std::vector<size_t> positions = std::exchange(read->positions, {});
  SnapshotRestarts restarts(read->options.timeout.value_or(core.timeout()));
  while (true) {
    auto values = ReadPiecesOnce(core, *read);
    if (values.ok() && !positions.empty()) return Rearranged(*values, positions);
    if (values.ok() || !IsSnapshotLost(values.error())) return values;
    if (!restarts.Allow(values.error())) return PiecesLost(values.error());
    // A stream may still refer to the request that it has sent.
    read->request = std::make_shared<Op::Request>(*read->request);
  }
}

std::vector<Result<GetAnswer>> GetManyKeys(Core& core, const std::vector<std::string>& keys,
                                           const ReadOptions& options) {
  const bool is_stale = options.consistency == Consistency::kStale;
  if (options.atomic == true) {
    return is_stale ? GetResults(keys.size(), StaleAndAtomic()) : GetTogether(core, keys, options);
  }
  if (is_stale || options.atomic == false) return GetSeparately(core, keys, options);
  return GetInFewestReads(core, keys, options);
}

}  // namespace kvd::client
