// From the status of a call that was sent to what the caller may conclude of it. The rule: our own
// ErrorInfo is believed (every reason but OUTCOME_UNKNOWN promises that nothing was applied);
// whatever else ends a write leaves its outcome unknown. retry.h decides what follows.
//
// Pure. Threading: values.
#pragma once

#include <string>

#include "client/error.h"

namespace google::rpc {
class Status;
}
namespace grpc {
class Status;
}

namespace kvd::client {

// The call that ended.
struct SentCall {
  bool writes = false;
  std::string endpoint;
};

// REQUIRES: `status` is not OK.
[[nodiscard]] Error Translate(const grpc::Status& status, const SentCall& call);

// Likewise, of an operation of a pipeline. One that is refused with OK, or with a code that is
// none, has no answer.
[[nodiscard]] Error TranslateRefusal(const google::rpc::Status& refusal, const SentCall& call);

// For the calls that earlier releases lack: an error that says that the endpoint does not know the
// call becomes a refusal with NODE_TOO_OLD. Any other error stays as it is.
[[nodiscard]] Error ExplainUnimplemented(Error error);

}  // namespace kvd::client
