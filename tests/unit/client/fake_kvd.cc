#include "tests/unit/client/fake_kvd.h"

#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <limits>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <thread>

#include "common/key_placement.h"
#include "common/uuid.h"
#include "kvd/v1/cluster.grpc.pb.h"
#include "kvd/v1/kv.grpc.pb.h"
#include "tests/unit/client/fake_status.h"
#include "tests/unit/client/fake_store.h"

namespace kvd::client {
namespace {

constexpr uint32_t kPartitions = 16;

std::string UuidOf(size_t position) {
  std::string bytes(16, '\x42');
  bytes[15] = static_cast<char>(position);
  return bytes;
}

grpc::Status StatusOf(const std::optional<Refusal>& refusal) {
  return refusal ? ToStatus(*refusal) : grpc::Status::OK;
}

grpc::Status Unknown(const std::string& field, const std::string& message) {
  return ToStatus(
      {.reason = Reason::kBadRequest, .message = message, .metadata = {{"field", field}}});
}

}  // namespace

class FakeKvd::Services final : public v1::KV::Service, public v1::Cluster::Service {
 public:
  explicit Services(Options options) : options_(std::move(options)) {
    store_ = options_.store ? options_.store : MakeStore();
    grpc::ServerBuilder builder;
    int port = 0;
    builder.AddChannelArgument(GRPC_ARG_ALLOW_REUSEPORT, 0);
    if (options_.goaway_after_ms > 0)
      builder.AddChannelArgument(GRPC_ARG_MAX_CONNECTION_AGE_MS, options_.goaway_after_ms);
    builder.SetMaxReceiveMessageSize(5 * 1024 * 1024);
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
    builder.RegisterService(static_cast<v1::KV::Service*>(this));
    builder.RegisterService(static_cast<v1::Cluster::Service*>(this));
    builder.RegisterService(admin_.service());
    server_ = builder.BuildAndStart();
    address_ = "127.0.0.1:" + std::to_string(port);
  }

  ~Services() override { server_->Shutdown(std::chrono::system_clock::now()); }

  const std::string& address() const { return address_; }
  const Options& options() const { return options_; }
  FakeAdmin& admin() { return admin_; }
  Store& store() { return *store_; }

  template <typename Change>
  void Script(Change change) {
    const std::lock_guard lock(mu_);
    change(*this);
  }

  grpc::Status Get(grpc::ServerContext* context, const v1::GetRequest* request,
                   v1::GetResponse* response) override {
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

  grpc::Status Put(grpc::ServerContext* context, const v1::PutRequest* request,
                   v1::PutResponse* response) override {
    return WriteOnce(context, *request, request->key(), response, [&] {
      if (store_->Mismatches(*request, response)) return grpc::Status::OK;
      store_->entries[request->key()] = {request->value(), ++store_->version};
      response->set_written(true);
      response->set_version(store_->version);
      return grpc::Status::OK;
    });
  }

  grpc::Status Delete(grpc::ServerContext* context, const v1::DeleteRequest* request,
                      v1::DeleteResponse* response) override {
    return WriteOnce(context, *request, request->key(), response, [&] {
      if (store_->Mismatches(*request, response)) return grpc::Status::OK;
      if (store_->entries.erase(request->key()) == 0) return grpc::Status::OK;
      response->set_found(true);
      response->set_written(true);
      response->set_version(++store_->version);
      return grpc::Status::OK;
    });
  }

  grpc::Status Increment(grpc::ServerContext* context, const v1::IncrementRequest* request,
                         v1::IncrementResponse* response) override {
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

  grpc::Status Batch(grpc::ServerContext* context, const v1::BatchRequest* request,
                     v1::BatchResponse* response) override {
    if (is_old_ && std::any_of(request->items().begin(), request->items().end(),
                               [](const v1::BatchItem& item) { return item.has_write(); })) {
      return Unknown("items", "item 0 of the batch has no action this node knows");
    }
    return WriteOnce(context, *request, request->items(0).key(), response, [&] {
      store_->Batch(*request, *response);
      return grpc::Status::OK;
    });
  }

  grpc::Status Transact(grpc::ServerContext* context, const v1::TransactRequest* request,
                        v1::TransactResponse* response) override {
    std::string step = "commit";
    for (const v1::BatchItem& item : request->items()) step += " " + item.key();
    NoteStep(step, request->reservation());
    return WriteOnce(context, *request, request->items(0).key(), response, [&] {
      v1::BatchRequest batch;
      *batch.mutable_items() = request->items();
      v1::BatchResponse written;
      store_->Batch(batch, written);
      response->set_written(written.written());
      response->set_failed_key(written.failed_key());
      response->set_actual_version(written.actual_version());
      return grpc::Status::OK;
    });
  }

  grpc::Status Read(grpc::ServerContext* context, const v1::ReadRequest* request,
                    v1::ReadResponse* response) override {
    std::string step = request->reserve() ? "reserve" : "read";
    if (request->omit_values()) step = "versions";
    for (const std::string& key : request->keys()) {
      step += " " + key;
      v1::GetRequest get;
      get.set_key(key);
      get.set_omit_value(request->omit_values());
      if (auto status = Get(context, &get, response->add_values()); !status.ok()) return status;
    }
    NoteStep(step, request->reservation());
    if (!request->reserve() || reserving_ == Reserving::kIgnored) return grpc::Status::OK;
    if (reserving_ == Reserving::kDenied) return ToStatus({Reason::kPermissionDenied, "no"});
    response->set_reservation("T");
    response->set_contended(reserving_ == Reserving::kContended);
    return grpc::Status::OK;
  }

  grpc::Status Write(grpc::ServerContext* context, const v1::WriteRequest* request,
                     v1::WriteResponse* response) override {
    if (is_old_) return {grpc::StatusCode::UNIMPLEMENTED, ""};
    return WriteOnce(context, *request, request->key(), response, [&] {
      return StatusOf(store_->Write(request->key(), request->write(), *response));
    });
  }

  grpc::Status Scan(grpc::ServerContext* context, const v1::ScanRequest* request,
                    v1::ScanResponse* response) override {
    if (is_old_) return {grpc::StatusCode::UNIMPLEMENTED, ""};
    if (auto scripted = Scripted(context)) return *scripted;
    const std::lock_guard lock(store_->mu);
    return StatusOf(store_->Scan(*request, placement(), page_keys_, *response));
  }

  grpc::Status ReadPartition(grpc::ServerContext* context, const v1::ReadPartitionRequest* request,
                             v1::ReadPartitionResponse* response) override {
    if (is_old_) return {grpc::StatusCode::UNIMPLEMENTED, ""};
    if (auto scripted = Scripted(context)) return *scripted;
    const std::lock_guard lock(store_->mu);
    store_->ReadPartition(*request, placement(), *response);
    return grpc::Status::OK;
  }

  grpc::Status Pipeline(
      grpc::ServerContext* context,
      grpc::ServerReaderWriter<v1::PipelineResponse, v1::PipelineRequest>* stream) override {
    v1::PipelineRequest request;
    v1::PipelineResponse response;
    while (stream->Read(&request)) {
      ++pipeline_messages_;
      for (const auto& asked : request.operations()) {
        if (const Duration pause = PauseNow(); pause > Duration::zero()) {
          std::this_thread::sleep_for(pause);
        }
        grpc::Status status = AnswerOne(context, asked, *response.add_answers());
        if (!status.ok()) return status;
        if (response.answers_size() < together_) continue;
        stream->Write(response);
        response.Clear();
      }
    }
    return grpc::Status::OK;
  }

  grpc::Status Watch(grpc::ServerContext* /*context*/, const v1::WatchRequest* /*request*/,
                     grpc::ServerWriter<v1::WatchResponse>* /*writer*/) override {
    ++watches_;
    return {grpc::StatusCode::UNIMPLEMENTED, ""};
  }

  grpc::Status Ping(grpc::ServerContext* context, const v1::PingRequest* /*request*/,
                    v1::PingResponse* response) override {
    std::this_thread::sleep_for(PauseNow());
    while (holds_pings_ && !context->IsCancelled())
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    response->set_cluster(options_.cluster);
    ++pings_;
    response->set_node(options_.node);
    if (const std::lock_guard lock(mu_); waiting_for_.empty()) {
      response->set_cluster_id(UuidOf(options_.cluster_id));
    }
    response->set_node_uuid(UuidOf(1));
    response->set_version("0.1.0");
    response->set_feature_level(options_.feature_level);
    response->set_base(options_.base);
    return grpc::Status::OK;
  }

  grpc::Status GetStatus(grpc::ServerContext* /*context*/, const v1::GetStatusRequest* request,
                         v1::GetStatusResponse* response) override {
    if (Includes(options_.feature_level, Feature::kReadPartition)) {
      const std::lock_guard lock(store_->mu);
      response->set_clock_ms(store_->now() + options_.clock_ahead_ms);
    }
    if (options_.cluster == "standby") response->add_standbys()->set_copy_id(1);
    response->set_first_index(options_.first_index);
    if (options_.max_value_bytes != 0) response->set_max_key_bytes(4096);
    response->set_max_value_bytes(options_.max_value_bytes);
    std::unique_lock lock(mu_);
    response->set_cluster(options_.cluster);
    response->set_epoch(waiting_for_.empty() ? 1 : 0);
    if (waiting_for_.empty()) response->set_cluster_id(UuidOf(options_.cluster_id));
    response->set_partitions(kPartitions);
    response->set_replication(1);
    response->set_replication_wished(3);
    response->set_answered_by(options_.node);
    response->set_waiting_for(waiting_for_);
    for (size_t i = 0; i < options_.nodes.size(); ++i) {
      auto* node = response->add_nodes();
      node->set_name(options_.nodes[i]);
      node->set_uuid(UuidOf(i));
      node->set_address(AddressOf(node->name()));
      node->set_peer_address("127.0.0.1:740" + std::to_string(i + 1));
      node->set_owned(static_cast<uint32_t>(kPartitions / options_.nodes.size()));
      node->set_replicas(node->owned());
      if (options_.clock_ahead_ms > 0 && node->name() != options_.node) {
        node->set_clock_ahead_ms(-static_cast<int64_t>(options_.clock_ahead_ms));
      }
      const bool down = down_.contains(node->name());
      node->set_state(down ? v1::NODE_STATE_DOWN : v1::NODE_STATE_UP);
      if (down) node->set_silent_ms(252'000);
      if (down) node->set_silent_reason("connection refused");
    }
    const StatusEdit edit = status_edit_;
    lock.unlock();
    if (edit) edit(*request, *response);
    return grpc::Status::OK;
  }

  grpc::Status GetRing(grpc::ServerContext* context, const v1::GetRingRequest* /*request*/,
                       v1::GetRingResponse* response) override {
    if (auto scripted = Scripted(context)) return *scripted;
    const std::lock_guard lock(mu_);
    response->set_cluster(options_.cluster);
    response->set_epoch(1);
    response->set_key_tags(options_.key_tags);
    response->set_base(options_.base);
    response->set_replication(1);
    for (const std::string& name : options_.nodes) {
      auto* node = response->add_nodes();
      node->set_name(name);
      node->set_address(AddressOf(name));
      node->set_state(down_.contains(name) ? v1::NODE_STATE_DOWN : v1::NODE_STATE_UP);
    }
    for (uint32_t i = 0; i < kPartitions; ++i) {
      const auto owner = static_cast<uint32_t>(i % options_.nodes.size());
      auto* partition = response->add_partitions();
      partition->add_replicas(owner);
      partition->set_owner(owner);
      partition->set_term(1);
      partition->set_base(floor_);
    }
    return grpc::Status::OK;
  }

  std::atomic<int> pings_ = 0;
  std::atomic<bool> holds_pings_ = false;
  std::atomic<int> watches_ = 0;
  std::atomic<int> pipeline_messages_ = 0;
  std::atomic<Reserving> reserving_ = Reserving::kContended;
  std::atomic<bool> is_old_ = false;
  std::atomic<size_t> page_keys_ = std::numeric_limits<size_t>::max();

  // Guarded by mu_; set through Script().
  std::optional<grpc::Status> scripted_;
  bool hangs_ = false;
  Duration pause_{};
  std::atomic<int> together_ = 1;
  int calls_ = 0;
  std::set<std::string> down_;
  std::map<std::string, std::string> addresses_;
  std::string waiting_for_;
  StatusEdit status_edit_;

  int script_left_ = 0;
  int hangs_left_ = 0;
  int lost_answers_ = 0;
  uint64_t floor_ = 0;
  std::vector<std::string> steps_;
  std::vector<SeenId> ids_;

 private:
  void NoteStep(const std::string& step, const std::string& token) {
    const std::lock_guard lock(mu_);
    steps_.push_back(token.empty() ? step : step + " " + token);
  }

  // At most once per request id, as the real one.
  template <typename Request, typename Response, typename Apply>
  grpc::Status WriteOnce(grpc::ServerContext* context, const Request& request,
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

  std::optional<grpc::Status> Scripted(grpc::ServerContext* context) {
    {
      const std::lock_guard lock(mu_);
      ++calls_;
      if (scripted_ && script_left_ != 0) {
        --script_left_;  // Below zero: for ever.
        return scripted_;
      }
      if (hangs_left_ == 0 && !hangs_) return std::nullopt;
    }
    return Wait(context);
  }

  // Until the client gives up, the server is stopped, or it resumes.
  std::optional<grpc::Status> Wait(grpc::ServerContext* context) {
    bool is_for_good = false;
    {
      const std::lock_guard lock(mu_);
      is_for_good = hangs_left_ > 0;
      if (is_for_good) --hangs_left_;
    }
    while (!context->IsCancelled()) {
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
      const std::lock_guard lock(mu_);
      if (!is_for_good && !hangs_) return std::nullopt;
    }
    return grpc::Status::CANCELLED;
  }

  [[nodiscard]] std::string AddressOf(const std::string& node) const {
    const auto elsewhere = addresses_.find(node);
    return elsewhere != addresses_.end() ? elsewhere->second : address_;
  }

  // A refusal answers the operation; whatever else is no answer ends the stream.
  template <typename Request, typename Response>
  grpc::Status AnswerOne(grpc::Status (Services::*method)(grpc::ServerContext*, const Request*,
                                                          Response*),
                         grpc::ServerContext* context, const Request& request, Response* response,
                         v1::PipelineResponse::Answer& answer) {
    grpc::Status status = (this->*method)(context, &request, response);
    if (status.ok()) return status;
    answer.clear_result();
    if (!answer.mutable_refusal()->ParseFromString(status.error_details()) ||
        status.error_details().empty()) {
      return status;
    }
    return grpc::Status::OK;
  }

  grpc::Status AnswerOne(grpc::ServerContext* context, const v1::PipelineRequest::Operation& asked,
                         v1::PipelineResponse::Answer& answer) {
    using Operation = v1::PipelineRequest::Operation;
    answer.set_tag(asked.tag());
    if (is_old_ && (asked.has_write() || asked.has_scan())) {
      const grpc::Status unknown =
          Unknown("request", "the operation has no request that this node knows");
      (void)answer.mutable_refusal()->ParseFromString(unknown.error_details());
      return grpc::Status::OK;
    }
    switch (asked.request_case()) {
      case Operation::kGet:
        return AnswerOne(&Services::Get, context, asked.get(), answer.mutable_get(), answer);
      case Operation::kPut:
        return AnswerOne(&Services::Put, context, asked.put(), answer.mutable_put(), answer);
      case Operation::kDelete:
        return AnswerOne(&Services::Delete, context, asked.delete_(), answer.mutable_delete_(),
                         answer);
      case Operation::kIncrement:
        return AnswerOne(&Services::Increment, context, asked.increment(),
                         answer.mutable_increment(), answer);
      case Operation::kBatch:
        return AnswerOne(&Services::Batch, context, asked.batch(), answer.mutable_batch(), answer);
      case Operation::kWrite:
        return AnswerOne(&Services::Write, context, asked.write(), answer.mutable_write(), answer);
      case Operation::kScan:
        return AnswerOne(&Services::Scan, context, asked.scan(), answer.mutable_scan(), answer);
      case Operation::kRead:
        return AnswerOne(&Services::Read, context, asked.read(), answer.mutable_read(), answer);
      case Operation::kTransact:
      case Operation::REQUEST_NOT_SET:
        break;
    }
    return {grpc::StatusCode::INVALID_ARGUMENT, "no request"};
  }

  [[nodiscard]] Duration PauseNow() {
    const std::lock_guard lock(mu_);
    return pause_;
  }

  [[nodiscard]] KeyPlacement placement() const { return {kPartitions, options_.key_tags}; }

  void Describe(const std::string& key, v1::Served* served) const {
    const uint32_t partition = placement().PartitionOf(key).value;
    served->set_partition(partition);
    served->set_owner(options_.nodes[partition % options_.nodes.size()]);
  }

  const Options options_;
  FakeAdmin admin_;
  std::string address_;
  std::mutex mu_;
  std::shared_ptr<Store> store_;
  std::unique_ptr<grpc::Server> server_;
};

FakeKvd::FakeKvd(Options options) : services_(std::make_unique<Services>(std::move(options))) {}
FakeKvd::~FakeKvd() = default;

const std::string& FakeKvd::address() const {
  return services_->address();
}

int FakeKvd::pings() const {
  return services_->pings_;
}

int FakeKvd::pipeline_messages() const {
  return services_->pipeline_messages_;
}

int FakeKvd::watches() const {
  return services_->watches_;
}

Uuid FakeKvd::cluster_id() const {
  return Uuid::FromBytes(UuidOf(services_->options().cluster_id)).value_or(Uuid{});
}

void FakeKvd::Refuse(Refusal refusal) {
  RefuseNext(-1, std::move(refusal));
}

void FakeKvd::RefuseNext(int times, Refusal refusal) {
  services_->Script([&](Services& services) {
    services.scripted_ = ToStatus(refusal);
    services.script_left_ = times;
  });
}

void FakeKvd::LoseAnswers(int times) {
  services_->Script([&](Services& services) { services.lost_answers_ = times; });
}

void FakeKvd::SetFloor(uint64_t floor) {
  services_->Script([&](Services& services) { services.floor_ = floor; });
}

void FakeKvd::HangNext(int times) {
  services_->Script([&](Services& services) { services.hangs_left_ = times; });
}

std::vector<FakeKvd::SeenId> FakeKvd::ids() const {
  std::vector<SeenId> ids;
  services_->Script([&](Services& services) { ids = services.ids_; });
  return ids;
}

std::shared_ptr<FakeKvd::Store> FakeKvd::MakeStore() {
  return std::make_shared<Store>();
}

void FakeKvd::FailWith(int code, std::string message) {
  services_->Script([&](Services& services) {
    services.scripted_ = grpc::Status(static_cast<grpc::StatusCode>(code), message);
    services.script_left_ = -1;
  });
}

void FakeKvd::SlowDown(Duration pause) {
  services_->Script([&](Services& services) { services.pause_ = pause; });
}

void FakeKvd::HoldPings(bool hold) {
  services_->holds_pings_ = hold;
}

void FakeKvd::AnswerTogether(int operations) {
  services_->Script([&](Services& services) { services.together_ = operations; });
}

void FakeKvd::AdvanceClock(Duration time) {
  const std::lock_guard lock(services_->store().mu);
  services_->store().AdvanceClock(time);
}

void FakeKvd::ShortenPages(size_t keys) {
  services_->page_keys_ = keys;
}

void FakeKvd::ActAsOldRelease() {
  services_->is_old_ = true;
}

void FakeKvd::SetReserving(Reserving how) {
  services_->reserving_ = how;
}

std::vector<std::string> FakeKvd::TakeSteps() {
  std::vector<std::string> steps;
  services_->Script([&](Services& services) { steps.swap(services.steps_); });
  return steps;
}

void FakeKvd::Hang() {
  services_->Script([](Services& services) { services.hangs_ = true; });
}

void FakeKvd::Resume() {
  services_->Script([](Services& services) { services.hangs_ = false; });
}

void FakeKvd::SetDown(const std::string& node) {
  services_->Script([&](Services& services) { services.down_.insert(node); });
}

void FakeKvd::SetAddress(const std::string& node, std::string address) {
  services_->Script([&](Services& services) { services.addresses_[node] = std::move(address); });
}

FakeAdmin& FakeKvd::admin() {
  return services_->admin();
}

void FakeKvd::SetWaitingFor(std::string what) {
  services_->Script([&](Services& services) { services.waiting_for_ = what; });
}

void FakeKvd::EditStatus(StatusEdit edit) {
  services_->Script([&](Services& services) { services.status_edit_ = edit; });
}

int FakeKvd::calls() const {
  int calls = 0;
  services_->Script([&](Services& services) { calls = services.calls_; });
  return calls;
}

}  // namespace kvd::client
