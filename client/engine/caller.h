// Sends one request as unary calls, on the caller's thread and to the configured endpoints only. It
// connects, sends, and retries by the rules of Attempts. A short-lived client thus needs neither a
// thread nor the ring.
//
// Threading: thread-safe. Run() blocks, and holds no lock while it waits for a node.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "client/engine/attempts.h"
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
    std::vector<Endpoint> endpoints;
    std::shared_ptr<Credentials> credentials;
    Duration timeout{};
    Duration try_timeout{};
  };

  // Where the answer came from.
  struct Answered {
    std::string endpoint;
    Duration took{};  // Of the try that was answered.
  };

  // One operation.
  struct Plan {
    bool writes = false;
    bool persistent = false;                // See Retry::Options.
    std::optional<Duration> timeout{};      // nullopt: Options::timeout. Zero: no limit.
    std::string_view key{};                 // Of a write: where its base belongs.
    std::optional<RequestId> request_id{};  // Of a write: the caller's own.
    bool scans = false;                     // The answer takes longer than others.
    std::stop_token stop{};  // Cancels the try in progress, and prevents further ones.

    // Of a read: true if the answer counts as a refusal of a node that has no cluster yet.
    std::function<bool(const Answered&)> is_unfounded{};
  };

  // One try, and what it needs: makes the call and says how it ended. The id is for writes only.
  using Send = std::function<grpc::Status(const Connection& at, grpc::ClientContext& context,
                                          const RequestId& id)>;

  explicit Caller(Options options);

  Result<Answered> Run(const Plan& plan, const Send& send);

  // An index of the partition that an answer has shown to exist.
  void Learn(PartitionId partition, Index index) { names_.bases.Learn(partition, index); }
  void Learn(const Ring& ring) { names_.bases.Learn(ring); }

 private:
  class Operation;

  grpc::Status FetchIssuedBase(const Connection& at, Deadline deadline,
                               const std::stop_token& stop);

  // Asks `at` for the ring, for the sake of its bases. True if it answered.
  bool FetchBases(const Connection& at, Deadline deadline);

  const Duration timeout_;
  const Duration try_timeout_;
  AnswerTime answer_time_;
  Failover failover_;
  WriteNames names_;
};

}  // namespace kvd::client
