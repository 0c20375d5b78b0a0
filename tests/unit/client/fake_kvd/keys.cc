// Reads and writes of keys.

#include <algorithm>

#include "tests/unit/client/fake_kvd/services.h"
#include "tests/unit/client/fake_status.h"
#include "tests/unit/client/fake_store.h"

namespace kvd::client {
namespace {

grpc::Status StatusOf(const std::optional<Refusal>& refusal) {
  return refusal ? ToStatus(*refusal) : grpc::Status::OK;
}

}  // namespace

template <typename Request, typename Response, typename Apply>
grpc::Status FakeKvd::Services::WriteOnce(grpc::ServerContext* context, const Request& request,
                                          const std::string& key, Response* response, Apply apply) {
  if (auto scripted = Scripted(context)) return *scripted;
  const std::lock_guard lock(mu_);
  const std::lock_guard store_lock(store_->mu);
  const v1::RequestId& id = request.request_id();
  ids_.push_back({id.client(), id.sequence(), id.done_below(), id.base()});
  const auto applied = store_->applied.find({id.client(), id.sequence()});
  if (request.has_request_id() && applied != store_->applied.end()) {
    (void)response->ParseFromString(applied->second);
    return grpc::Status::OK;
  }
  if (request.has_request_id() && placement().IndexFromBase(key, id.base()) < floor_) {
    return ToStatus({.reason = Reason::kBaseTooOld, .message = "base too old"});
  }
  Describe(key, response->mutable_served());
  grpc::Status status = apply();
  if (status.ok() && request.has_request_id()) {
    store_->applied[{id.client(), id.sequence()}] = response->SerializeAsString();
  }
  if (lost_answers_ == 0) return status;
  --lost_answers_;
  return {grpc::StatusCode::UNAVAILABLE, "Socket closed"};
}

grpc::Status FakeKvd::Services::Get(grpc::ServerContext* context, const v1::GetRequest* request,
                                    v1::GetResponse* response) {
  if (auto scripted = Scripted(context)) return *scripted;
  const std::lock_guard lock(store_->mu);
  Describe(request->key(), response->mutable_served());
  if (request->consistency() == v1::CONSISTENCY_STALE) response->set_staleness_ms(12);
  const auto it = store_->entries.find(request->key());
  if (it == store_->entries.end()) return grpc::Status::OK;
  response->set_found(true);
  response->set_version(it->second.version);
  store_->TellEnd(it->second, *response);
  if (!request->omit_value()) response->set_value(it->second.value);
  return grpc::Status::OK;
}

grpc::Status FakeKvd::Services::Put(grpc::ServerContext* context, const v1::PutRequest* request,
                                    v1::PutResponse* response) {
  return WriteOnce(context, *request, request->key(), response, [&] {
    if (store_->Mismatches(*request, response)) return grpc::Status::OK;
    store_->entries[request->key()] = {request->value(), ++store_->version};
    response->set_written(true);
    response->set_version(store_->version);
    return grpc::Status::OK;
  });
}

grpc::Status FakeKvd::Services::Delete(grpc::ServerContext* context,
                                       const v1::DeleteRequest* request,
                                       v1::DeleteResponse* response) {
  return WriteOnce(context, *request, request->key(), response, [&] {
    if (store_->Mismatches(*request, response)) return grpc::Status::OK;
    if (store_->entries.erase(request->key()) == 0) return grpc::Status::OK;
    response->set_found(true);
    response->set_written(true);
    response->set_version(++store_->version);
    return grpc::Status::OK;
  });
}

grpc::Status FakeKvd::Services::Increment(grpc::ServerContext* context,
                                          const v1::IncrementRequest* request,
                                          v1::IncrementResponse* response) {
  return WriteOnce(context, *request, request->key(), response, [&] {
    v1::KeyWrite write;
    write.mutable_increment()->set_by(request->by());
    v1::WriteResponse written;
    const auto refusal = store_->Write(request->key(), write, written);
    response->set_value(written.sum());
    response->set_version(written.version());
    return StatusOf(refusal);
  });
}

grpc::Status FakeKvd::Services::Batch(grpc::ServerContext* context, const v1::BatchRequest* request,
                                      v1::BatchResponse* response) {
  if (is_old_ && std::any_of(request->items().begin(), request->items().end(),
                             [](const v1::BatchItem& item) { return item.has_write(); })) {
    return Unknown();
  }
  return WriteOnce(context, *request, request->items(0).key(), response, [&] {
    store_->Batch(*request, *response);
    return grpc::Status::OK;
  });
}

grpc::Status FakeKvd::Services::Transact(grpc::ServerContext* context,
                                         const v1::TransactRequest* request,
                                         v1::TransactResponse* response) {
  std::string step = "commit";
  for (const v1::BatchItem& item : request->items()) {
    step += " " + (item.has_range() ? "range" : item.key());
  }
  NoteStep(step, request->reservation());
  return WriteOnce(context, *request, request->items(0).key(), response, [&] {
    v1::BatchRequest batch;
    for (const v1::BatchItem& item : request->items()) {
      if (!item.has_range()) {
        *batch.add_items() = item;
      } else if (item.range().unchanged() != store_->stamp()) {
        response->set_range_failed(true);
        return grpc::Status::OK;
      }
    }
    v1::BatchResponse written;
    store_->Batch(batch, written);
    response->set_written(written.written());
    response->set_failed_key(written.failed_key());
    response->set_actual_version(written.actual_version());
    return grpc::Status::OK;
  });
}

grpc::Status FakeKvd::Services::Read(grpc::ServerContext* context, const v1::ReadRequest* request,
                                     v1::ReadResponse* response) {
  std::string step = request->reserve() ? "reserve" : "read";
  if (request->omit_values()) step = "versions";
  for (const std::string& key : request->keys()) step += " " + key;
  for (const v1::KeyRange& range : request->ranges()) step += " " + range.prefix() + "*";
  if (request->excludes_writers()) step += " !";
  if (auto scripted = Scripted(context)) return *scripted;
  NoteStep(step, request->reservation());
  if (auto status = ReadPiece(*request, *response); !status.ok()) return status;
  if (!request->reserve()) return grpc::Status::OK;
  if (reserving_ == Reserving::kDenied) return ToStatus({Reason::kPermissionDenied, "no"});
  response->set_reservation("T");
  response->set_contended(reserving_ == Reserving::kContended);
  return grpc::Status::OK;
}

grpc::Status FakeKvd::Services::Write(grpc::ServerContext* context, const v1::WriteRequest* request,
                                      v1::WriteResponse* response) {
  if (is_old_) return Unknown();
  return WriteOnce(context, *request, request->key(), response, [&] {
    return StatusOf(store_->Write(request->key(), request->write(), *response));
  });
}

// The cut keeps no state: ReadPartition() ignores its tokens.
grpc::Status FakeKvd::Services::Cut(grpc::ServerContext* context, const v1::CutRequest* /*request*/,
                                    v1::CutResponse* response) {
  if (auto scripted = Scripted(context)) return *scripted;
  for (uint32_t partition = 0; partition < kPartitions; ++partition) response->add_tokens("cut");
  return grpc::Status::OK;
}

grpc::Status FakeKvd::Services::ReadPartition(grpc::ServerContext* context,
                                              const v1::ReadPartitionRequest* request,
                                              v1::ReadPartitionResponse* response) {
  if (is_old_) return Unknown();
  if (auto scripted = Scripted(context)) return *scripted;
  const std::lock_guard lock(store_->mu);
  store_->ReadPartition(*request, placement(), *response);
  return grpc::Status::OK;
}

grpc::Status FakeKvd::Services::Watch(grpc::ServerContext* /*context*/,
                                      const v1::WatchRequest* /*request*/,
                                      grpc::ServerWriter<v1::WatchResponse>* /*writer*/) {
  ++watches_;
  return ToStatus({.reason = Reason::kOverloaded, .message = "too many watches"});
}

void FakeKvd::Services::NoteStep(const std::string& step, const std::string& token) {
  const std::lock_guard lock(mu_);
  steps_.push_back(token.empty() ? step : step + " " + token);
}

void FakeKvd::Services::Describe(const std::string& key, v1::Served* served) const {
  const uint32_t partition = placement().PartitionOf(key).value;
  served->set_partition(partition);
  served->set_owner(options_.nodes[partition % options_.nodes.size()]);
}

}  // namespace kvd::client
