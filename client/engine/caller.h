// Gets one operation answered by some endpoint. It connects, sends, judges how the attempt ended,
// and tries again until there is an answer, a reason not to, or no time left.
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

#include "client/engine/bases.h"
#include "client/engine/retry.h"
#include "client/engine/write_ids.h"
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
    Duration timeout{};                     // Zero: no limit.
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
  void Learn(PartitionId partition, Index index) { bases_.Learn(partition, index); }
  void Learn(const Ring& ring) { bases_.Learn(ring); }

 private:
  class Operation;

  grpc::Status FetchIssuedBase(const Connection& at, Deadline deadline,
                               const std::stop_token& stop);

  // Asks `at` for the ring, for the sake of its bases. True if it answered.
  bool FetchBases(const Connection& at, Deadline deadline);

  const Duration try_timeout_;
  AnswerTime answer_time_;
  Failover failover_;
  WriteIds write_ids_;
  Bases bases_;
};

}  // namespace kvd::client
