// Sends a request as unary gRPC calls on the calling thread, and retries it by the rules of the
// class Attempts. It does not look for other nodes than those of its EndpointList, so a short-lived
// client needs neither a background thread nor the ring (the map of partitions to nodes).
//
// Threading: thread-safe. Run() blocks, and holds no lock while it waits for a node. For calls that
// have too little time to connect, a thread does that, and the destructor may wait a second for it.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <thread>

#include "client/engine/attempt_trace.h"
#include "client/engine/attempts.h"
#include "client/engine/blocking_window.h"
#include "client/engine/cluster_guard.h"
#include "client/net/answer_time.h"
#include "client/net/failover.h"
#include "client/request_id.h"
#include "client/result.h"

namespace grpc {
class ClientContext;
class Status;
}  // namespace grpc

namespace kvd::client {

class Caller {
 public:
  struct Options {
    std::shared_ptr<const EndpointList> endpoints;
    std::shared_ptr<Credentials> credentials;
    Duration timeout{};
    Duration try_timeout{};
  };

  struct Answered {
    std::string endpoint;
    Duration took{};  // Duration of the successful attempt.
  };

  struct Plan {
    bool writes = false;
    bool persistent = false;                // Retry until the deadline, not once per endpoint.
    std::optional<Duration> timeout{};      // nullopt: Options::timeout. Zero: no limit.
    std::string_view key{};                 // A write's key, for choosing its RequestId::base.
    std::optional<RequestId> request_id{};  // For a write: an id that the user supplied.
    size_t write_bytes = 0;                 // The size of a write, for the SendWindow.
    bool scans = false;                     // True for a scan, whose attempts get more time.
    bool reserves = false;                  // Likewise for a read that reserves its keys.
    bool is_stale = false;                  // An answer does not show that the node is in service.
    AttemptTrace* trace = nullptr;
    std::stop_token stop{};  // Cancels the current attempt and prevents further ones.

    // For a read: returns true if the response came from a node that has no cluster yet.
    std::function<bool(const Answered&)> is_unfounded{};
  };

  // Makes the gRPC call of one attempt and returns its status. Only writes use `id`.
  using Send = std::function<grpc::Status(const Connection& at, grpc::ClientContext& context,
                                          const RequestId& id)>;

  // `guard` must outlive this object.
  Caller(Options options, ClusterGuard& guard);

  Result<Answered> Run(const Plan& plan, const Send& send);

  // Records log indexes seen in responses, from which later writes take their RequestId::base.
  void Learn(PartitionId partition, Index index) { names_.bases.Learn(partition, index); }
  void Learn(const Ring& ring) { names_.bases.Learn(ring); }

  [[nodiscard]] WriteNames& names() { return names_; }
  [[nodiscard]] bool has_connected() const { return has_connected_; }
  [[nodiscard]] const std::shared_ptr<Failover>& failover() const { return failover_; }

 private:
  class Operation;

  [[nodiscard]] BlockingWindow& WindowOf(const Connection& at);
  void LearnIssued(const v1::PingResponse& response);
  void ConnectInBackground();

  // Fetches the ring from `at` to learn the partitions' log indexes. Returns true on success.
  bool FetchBases(const Connection& at, Deadline deadline);

  const Duration timeout_;
  const Duration try_timeout_;
  AnswerTime answer_time_;
  ClusterGuard& guard_;
  const std::shared_ptr<Failover> failover_;
  std::mutex windows_mu_;
  std::map<size_t, BlockingWindow> windows_;  // By endpoint.
  std::atomic<bool> has_connected_;           // To a node that the guard has admitted.
  WriteNames names_;
  std::atomic<bool> has_failed_to_connect_ = false;  // Since the last ConnectInBackground().
  std::mutex background_mu_;
  std::atomic<Deadline> background_from_ = Deadline::min();  // max() while the thread runs.
  std::jthread background_;                                  // Last: its destructor waits.
};

}  // namespace kvd::client
