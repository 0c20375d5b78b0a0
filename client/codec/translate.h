// Translates the gRPC status of a failed call into an Error. kvd's own ErrorInfo is trusted: every
// reason except OUTCOME_UNKNOWN guarantees that nothing was applied. Any other failure of a write
// leaves its outcome unknown. retry.h decides whether to retry.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>
#include <string>

#include "client/error.h"
#include "client/request_id.h"

namespace google::rpc {
class Status;
}
namespace grpc {
class Status;
}

namespace kvd::client {

struct SentCall {
  bool writes = false;
  std::string endpoint;
};

// REQUIRES: `status` is not OK.
[[nodiscard]] Error Translate(const grpc::Status& status, const SentCall& call);

// Like Translate(), for the status with which a node refused one operation on a pipeline stream. If
// the status code is OK or invalid, it is treated as UNKNOWN.
[[nodiscard]] Error TranslateRefusal(const google::rpc::Status& refusal, const SentCall& call);

// What the end of a pipeline stream with `status` means for its unanswered operations: a broken
// connection, unless the stream was shed, or was turned away before it `has_answered` anything.
[[nodiscard]] grpc::Status StatusOfAttempts(const grpc::Status& status, bool has_answered);

// The id under which a write of unknown outcome may be sent again; nullopt after other errors.
[[nodiscard]] std::optional<RequestId> IdToRepeat(const Error& error);

// For an RPC that is newer than the oldest supported node. Returns NODE_TOO_OLD if the node did not
// know the method, and any other error unchanged.
[[nodiscard]] Error BlameOldNode(Error error);

}  // namespace kvd::client
