#include "client/snapshot.h"

#include <utility>

#include "client/api/owned_snapshot.h"
#include "client/api/range_walk.h"
#include "client/codec/own_errors.h"

namespace kvd::client {

Result<Snapshot> Client::Snapshot(const std::vector<KeyRange>& ranges, CallOptions options) const {
  auto owned = OwnedSnapshot::Take(core_, ranges, OwnedSnapshot::Lifetime::kLasting, options);
  if (!owned.ok()) return owned.error();
  client::Snapshot snapshot(core_, (*owned)->token(),
                            ranges.size() == 1 ? ranges.front() : KeyRange());
  snapshot.owned_ = *std::move(owned);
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
  return CountKeysOf(client_, OrOwn(range), WithToken({.timeout = options.timeout}));
}

ScanIterator Snapshot::Iterate(const KeyRange& range, ScanOptions options, uint64_t total) const {
  return {client_, OrOwn(range), WithToken(std::move(options)), total};
}

void Snapshot::Detach() {
  if (owned_ != nullptr) owned_->Detach();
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
