// Scans, atomic reads in pieces, and the snapshots that both read from.

#include <memory>
#include <string>

#include "tests/unit/client/fake_kvd/services.h"
#include "tests/unit/client/fake_status.h"
#include "tests/unit/client/fake_store.h"

namespace kvd::client {
namespace {

grpc::Status SnapshotLost() {
  return ToStatus({.reason = Reason::kNotFound, .message = "the snapshot is lost"});
}

}  // namespace

grpc::Status FakeKvd::Services::Scan(grpc::ServerContext* context, const v1::ScanRequest* request,
                                     v1::ScanResponse* response) {
  if (is_old_) return Unknown();
  if (auto scripted = Scripted(context)) return *scripted;
  {
    const std::lock_guard lock(store_->mu);
    const Store* state = store_->StateFor(request->snapshot());
    if (state == nullptr) return SnapshotLost();
    if (auto refusal = state->Scan(*request, placement(), page_keys_, *response)) {
      return ToStatus(*refusal);
    }
    response->set_of_snapshot(!request->snapshot().empty());
    response->set_atomic(request->atomic() && has_atomic_reads());
    if (request->want_stamp()) response->set_stamp(store_->stamp());
  }
  std::function<void(const v1::ScanRequest&)> after_page;
  Script([&](Services&) { after_page = after_page_; });
  if (after_page) after_page(*request);
  return grpc::Status::OK;
}

grpc::Status FakeKvd::Services::Snapshot(grpc::ServerContext* context,
                                         const v1::SnapshotRequest* request,
                                         v1::SnapshotResponse* response) {
  if (auto scripted = Scripted(context)) return *scripted;
  const std::lock_guard lock(store_->mu);
  if (!request->release().empty()) {
    store_->snapshots.erase(request->release());
    store_->snapshot_steps.emplace_back("release");
  } else if (!request->renew().empty()) {
    store_->snapshot_steps.emplace_back("renew");
  } else {
    response->set_token(store_->KeepState());
    store_->snapshot_steps.emplace_back(request->replicated() ? "replicated" : "take");
  }
  return grpc::Status::OK;
}

grpc::Status FakeKvd::Services::ReadPiece(const v1::ReadRequest& request,
                                          v1::ReadResponse& response) {
  const std::lock_guard lock(store_->mu);
  const Store* state = store_->StateFor(request.snapshot());
  if (state == nullptr) return SnapshotLost();
  size_t bytes = 0;
  for (const std::string& key : request.keys()) {
    const auto found = state->entries.find(key);
    const bool exists = found != state->entries.end();
    if (exists && !request.omit_values()) bytes += found->second.value.size();
    if (bytes > size_t{4} << 20U) {
      if (!request.accepts_pieces() || !has_atomic_reads()) {
        return ToStatus({.reason = Reason::kValueTooLarge, .message = "the values exceed 4 MiB"});
      }
      response.set_snapshot(request.snapshot().empty() ? store_->KeepState() : request.snapshot());
      return grpc::Status::OK;
    }
    v1::GetResponse& value = *response.add_values();
    Describe(key, value.mutable_served());
    if (!exists) continue;
    value.set_found(true);
    value.set_version(found->second.version);
    state->TellEnd(found->second, value);
    if (!request.omit_values()) value.set_value(found->second.value);
  }
  store_->snapshots.erase(request.snapshot());
  return grpc::Status::OK;
}

}  // namespace kvd::client
