#include "client/snapshot.h"

#include <chrono>
#include <utility>

#include "client/codec/own_errors.h"
#include "client/engine/core.h"

namespace kvd::client {
namespace {

void ReleaseSnapshot(Core& core, const std::string& token) {
  v1::SnapshotRequest request;
  request.set_release(token);
  (void)core.Call(&v1::KV::Stub::Snapshot, request, {.timeout = std::chrono::milliseconds(500)});
}

}  // namespace

// A member of its own, so that an assignment also releases the snapshot that it replaces.
struct Snapshot::Ownership {
  ~Ownership() {
    if (core != nullptr) ReleaseSnapshot(*core, token);
  }

  std::shared_ptr<Core> core;
  std::string token;
};

Result<Snapshot> Client::Snapshot(const std::vector<KeyRange>& ranges, CallOptions options) const {
  v1::SnapshotRequest request;
  if (auto bad = BadRangeCount("snapshot", ranges.size())) return *std::move(bad);
  for (const KeyRange& range : ranges) {
    if (auto bad = EncodeRange(range, *request.add_ranges())) return *std::move(bad);
  }
  const auto reply = core_->Call(&v1::KV::Stub::Snapshot, request,
                                 {.persistent = true, .timeout = options.timeout, .scans = true});
  if (!reply.ok()) return reply.error();
  const std::string& token = reply->response.token();
  if (token.empty()) return Nonsense("a snapshot", reply->answered.endpoint);
  client::Snapshot snapshot(core_, token, ranges.size() == 1 ? ranges.front() : KeyRange());
  snapshot.ownership_ = std::make_unique<client::Snapshot::Ownership>();
  snapshot.ownership_->core = core_;
  snapshot.ownership_->token = token;
  return snapshot;
}

Snapshot::Snapshot(std::shared_ptr<Core> core, std::string token, KeyRange only_range)
    : client_(std::move(core)), token_(std::move(token)), only_range_(std::move(only_range)) {}
Snapshot::Snapshot(Snapshot&&) noexcept = default;
Snapshot& Snapshot::operator=(Snapshot&&) noexcept = default;
Snapshot::~Snapshot() = default;

Result<Snapshot> Snapshot::Open(const Client& client, std::string token) {
  if (token.empty()) return BadRequest("the token of the snapshot is empty; give its token()");
  return Snapshot(client.core_, std::move(token), {});
}

Result<ScanPage> Snapshot::Scan(const KeyRange& range, ScanOptions options) const {
  return client_.Scan(OrOwn(range), WithToken(std::move(options)));
}

Result<ScanPage> Snapshot::List(const KeyRange& range, uint64_t count, ScanOptions options) const {
  return client_.List(OrOwn(range), count, WithToken(std::move(options)));
}

Result<uint64_t> Snapshot::Count(const KeyRange& range, CallOptions options) const {
  return client_.CountWith(OrOwn(range), WithToken({.timeout = options.timeout}));
}

ScanIterator Snapshot::Iterate(const KeyRange& range, ScanOptions options, uint64_t total) const {
  return {client_, OrOwn(range), WithToken(std::move(options)), total};
}

void Snapshot::Detach() {
  if (ownership_ != nullptr) ownership_->core = nullptr;
}

void Snapshot::Release() {
  Detach();
  ReleaseSnapshot(*client_.core_, token_);
}

const KeyRange& Snapshot::OrOwn(const KeyRange& range) const {
  return range == KeyRange() ? only_range_ : range;
}

ScanOptions Snapshot::WithToken(ScanOptions options) const {
  options.snapshot = token_;
  return options;
}

}  // namespace kvd::client
