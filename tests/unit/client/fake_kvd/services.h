// The gRPC server behind a FakeKvd, and the state that its test sets. The sources of this folder
// each have one group of its methods.
//
// Threading: thread-safe.
#pragma once

#include <grpcpp/server.h>

#include <atomic>
#include <chrono>
#include <limits>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/key_placement.h"
#include "kvd/v1/cluster.grpc.pb.h"
#include "kvd/v1/kv.grpc.pb.h"
#include "tests/unit/client/fake_kvd.h"

namespace kvd::client {

class FakeKvd::Services final : public v1::KV::Service, public v1::Cluster::Service {
 public:
  static constexpr uint32_t kPartitions = 16;

  [[nodiscard]] static std::string UuidOf(size_t position);

  explicit Services(Options options);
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
                   v1::GetResponse* response) override;
  grpc::Status Put(grpc::ServerContext* context, const v1::PutRequest* request,
                   v1::PutResponse* response) override;
  grpc::Status Delete(grpc::ServerContext* context, const v1::DeleteRequest* request,
                      v1::DeleteResponse* response) override;
  grpc::Status Increment(grpc::ServerContext* context, const v1::IncrementRequest* request,
                         v1::IncrementResponse* response) override;
  grpc::Status Batch(grpc::ServerContext* context, const v1::BatchRequest* request,
                     v1::BatchResponse* response) override;
  grpc::Status Transact(grpc::ServerContext* context, const v1::TransactRequest* request,
                        v1::TransactResponse* response) override;
  grpc::Status Read(grpc::ServerContext* context, const v1::ReadRequest* request,
                    v1::ReadResponse* response) override;
  grpc::Status Write(grpc::ServerContext* context, const v1::WriteRequest* request,
                     v1::WriteResponse* response) override;
  grpc::Status Scan(grpc::ServerContext* context, const v1::ScanRequest* request,
                    v1::ScanResponse* response) override;
  grpc::Status Snapshot(grpc::ServerContext* context, const v1::SnapshotRequest* request,
                        v1::SnapshotResponse* response) override;
  grpc::Status Cut(grpc::ServerContext* context, const v1::CutRequest* request,
                   v1::CutResponse* response) override;
  grpc::Status ReadPartition(grpc::ServerContext* context, const v1::ReadPartitionRequest* request,
                             v1::ReadPartitionResponse* response) override;
  grpc::Status Pipeline(
      grpc::ServerContext* context,
      grpc::ServerReaderWriter<v1::PipelineResponse, v1::PipelineRequest>* stream) override;
  grpc::Status Watch(grpc::ServerContext* context, const v1::WatchRequest* request,
                     grpc::ServerWriter<v1::WatchResponse>* writer) override;

  grpc::Status Ping(grpc::ServerContext* context, const v1::PingRequest* request,
                    v1::PingResponse* response) override;
  grpc::Status GetStatus(grpc::ServerContext* context, const v1::GetStatusRequest* request,
                         v1::GetStatusResponse* response) override;
  grpc::Status GetRing(grpc::ServerContext* context, const v1::GetRingRequest* request,
                       v1::GetRingResponse* response) override;

  std::atomic<int> pings_ = 0;
  std::atomic<bool> holds_pings_ = false;
  std::atomic<int> watches_ = 0;
  std::atomic<int> pipeline_messages_ = 0;
  std::atomic<Reserving> reserving_ = Reserving::kContended;
  std::atomic<bool> is_old_ = false;
  std::atomic<uint32_t> feature_level_ = 0;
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
  std::function<void(const v1::ScanRequest&)> after_page_;

  int script_left_ = 0;
  bool script_spares_ring_ = false;
  int hangs_left_ = 0;
  int lost_answers_ = 0;
  uint64_t floor_ = 0;
  std::vector<std::string> steps_;
  std::vector<SeenId> ids_;

 private:
  // The refusal of a release that does not know the request.
  static grpc::Status Unknown();

  [[nodiscard]] bool has_atomic_reads() const {
    return Includes(feature_level_, Feature::kAtomicPages);
  }

  // Answers a read with as many values as fit into one response.
  grpc::Status ReadPiece(const v1::ReadRequest& request, v1::ReadResponse& response);

  void NoteStep(const std::string& step, const std::string& token);

  // At most once per request id, as the real one.
  template <typename Request, typename Response, typename Apply>
  grpc::Status WriteOnce(grpc::ServerContext* context, const Request& request,
                         const std::string& key, Response* response, Apply apply);

  std::optional<grpc::Status> Scripted(grpc::ServerContext* context, bool is_ring = false);

  // Until the client gives up, the server is stopped, or it resumes.
  std::optional<grpc::Status> Wait(grpc::ServerContext* context);

  [[nodiscard]] std::string AddressOf(const std::string& node) const;

  // A refusal answers the operation; whatever else is no answer ends the stream.
  template <typename Request, typename Response>
  grpc::Status AnswerOne(grpc::Status (Services::*method)(grpc::ServerContext*, const Request*,
                                                          Response*),
                         grpc::ServerContext* context, const Request& request, Response* response,
                         v1::PipelineResponse::Answer& answer);

  grpc::Status AnswerOne(grpc::ServerContext* context, const v1::PipelineRequest::Operation& asked,
                         v1::PipelineResponse::Answer& answer);

  [[nodiscard]] Duration PauseNow();

  [[nodiscard]] KeyPlacement placement() const { return {kPartitions, options_.key_tags}; }

  void Describe(const std::string& key, v1::Served* served) const;

  const Options options_;
  FakeAdmin admin_;
  std::string address_;
  std::mutex mu_;
  std::shared_ptr<Store> store_;
  std::unique_ptr<grpc::Server> server_;
};

}  // namespace kvd::client
