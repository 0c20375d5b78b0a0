#include "client/codec/translate.h"

#include <fmt/format.h>
#include <grpcpp/support/status.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "client/engine/errors.h"
#include "common/check.h"
#include "google/rpc/error_details.pb.h"
#include "google/rpc/status.pb.h"

namespace kvd::client {
namespace {

constexpr std::string_view kDomain = "kvd";

// The key of Error::metadata for BlameOldNode().
constexpr const char* kUnimplemented = "unimplemented";

// The start of the error message that a client gets if it connects to a node's peer port.
constexpr std::string_view kPortOfNodes = "this port is for the nodes of the cluster";

// The error for a request with an action or an option of a later release than the node's.
Error UnknownToNode(const std::string& endpoint) {
  return {.kind = ErrorKind::kRefused,
          .reason = Reason::kNodeTooOld,
          .message = endpoint +
                     " runs a release that does not know this operation or its options, and "
                     "nothing was written; upgrade kvd on every node",
          .endpoint = endpoint};
}

struct Details {
  std::optional<google::rpc::ErrorInfo> info;  // Set only if its error domain is "kvd".
  std::optional<Duration> retry_after;
};

// Clamps the delay to between zero and an hour, so that a bogus value cannot overflow.
Duration DelayOf(const google::protobuf::Duration& in) {
  constexpr int64_t kMost = 3600;
  const Duration delay = std::chrono::seconds(std::clamp<int64_t>(in.seconds(), 0, kMost)) +
                         std::chrono::nanoseconds(in.nanos());
  return std::max(delay, Duration::zero());
}

Details Unpack(const grpc::Status& status) {
  Details details;
  google::rpc::Status rich;
  if (!rich.ParseFromString(status.error_details())) return details;
  for (const auto& any : rich.details()) {
    google::rpc::ErrorInfo info;
    google::rpc::RetryInfo retry;
    if (any.Is<google::rpc::ErrorInfo>() && any.UnpackTo(&info) && info.domain() == kDomain) {
      details.info = std::move(info);
    } else if (any.Is<google::rpc::RetryInfo>() && any.UnpackTo(&retry)) {
      details.retry_after = DelayOf(retry.retry_delay());
    }
  }
  return details;
}

Error FromInfo(const grpc::Status& status, const Details& details) {
  Error error;
  error.kind = ErrorKind::kRefused;
  // If a newer node sends a reason that this client does not know, still nothing was applied.
  error.reason = ParseReason(details.info->reason()).value_or(Reason::kInternal);
  error.message = status.error_message();
  if (error.message.empty()) error.message = "refused: " + details.info->reason();
  error.metadata = {details.info->metadata().begin(), details.info->metadata().end()};
  error.retry_after = details.retry_after;
  if (error.reason == Reason::kOutcomeUnknown) error.kind = ErrorKind::kOutcomeUnknown;
  return error;
}

// Builds the Error for a status without kvd's ErrorInfo: from gRPC, a proxy or a broken node.
Error FromTransport(const grpc::Status& status, const SentCall& call) {
  switch (status.error_code()) {
    case grpc::StatusCode::UNIMPLEMENTED:
      if (status.error_message().starts_with(kPortOfNodes)) {
        return {.kind = ErrorKind::kFault,
                .message = call.endpoint +
                           " is the port between nodes; clients have another, as a rule the one "
                           "below it"};
      }
      return {.kind = ErrorKind::kFault,
              .message = call.endpoint +
                         " does not know this operation: it is another version of kvd, or not kvd",
              .metadata = {{kUnimplemented, "true"}}};
    case grpc::StatusCode::UNAUTHENTICATED:
    case grpc::StatusCode::PERMISSION_DENIED: {
      const bool who = status.error_code() == grpc::StatusCode::UNAUTHENTICATED;
      return {.kind = ErrorKind::kRefused,
              .reason = who ? Reason::kUnauthenticated : Reason::kPermissionDenied,
              .message =
                  (who ? "not authenticated: " : "permission denied: ") + status.error_message()};
    }
    default:
      break;
  }
  if (status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED) {
    return {.kind = call.writes ? ErrorKind::kOutcomeUnknown : ErrorKind::kTimedOut,
            .message = "no answer from " + call.endpoint,
            .timed_out = true};
  }
  Error error{.kind = ErrorKind::kOutcomeUnknown,
              .message = fmt::format("{} broke off without an answer ({})", call.endpoint,
                                     status.error_message())};
  // gRPC has the same code for a message that is too large, which no pause mends.
  const bool shed = status.error_code() == grpc::StatusCode::RESOURCE_EXHAUSTED &&
                    status.error_message().find("larger than max") == std::string::npos;
  if (shed) {
    error.message = call.endpoint + " is short of memory and cancelled the call; send less at once";
    error.metadata[kShed] = "true";
  }
  if (call.writes) return error;
  const bool gone = shed || status.error_code() != grpc::StatusCode::RESOURCE_EXHAUSTED;
  error.kind = gone ? ErrorKind::kUnreachable : ErrorKind::kFault;
  if (gone) error.message = "no endpoint answered: " + error.message;
  return error;
}

}  // namespace

Error Translate(const grpc::Status& status, const SentCall& call) {
  KVD_CHECK(!status.ok(), "only failures are translated");
  const Details details = Unpack(status);
  Error error = details.info ? FromInfo(status, details) : FromTransport(status, call);
  if (error.reason == Reason::kBadRequest && error.metadata.contains(kUnknownToNode)) {
    return UnknownToNode(call.endpoint);
  }
  error.endpoint = call.endpoint;
  // A read changes nothing, so an unknown outcome is reported as a timeout.
  if (!call.writes && error.kind == ErrorKind::kOutcomeUnknown) {
    error.kind = ErrorKind::kTimedOut;
    error.timed_out = true;
  }
  return error;
}

Error TranslateRefusal(const google::rpc::Status& refusal, const SentCall& call) {
  const bool is_code = refusal.code() > grpc::StatusCode::OK &&
                       refusal.code() <= grpc::StatusCode::UNAUTHENTICATED;  // The highest code.
  const auto code =
      is_code ? static_cast<grpc::StatusCode>(refusal.code()) : grpc::StatusCode::UNKNOWN;
  return Translate(grpc::Status(code, refusal.message(), refusal.SerializeAsString()), call);
}

grpc::Status StatusOfAttempts(const grpc::Status& status, bool has_answered) {
  if (status.ok()) return {grpc::StatusCode::UNAVAILABLE, "the node ended the stream"};
  const grpc::StatusCode code = status.error_code();
  const bool is_turned_away = !has_answered && (code == grpc::StatusCode::UNIMPLEMENTED ||
                                                code == grpc::StatusCode::UNAUTHENTICATED ||
                                                code == grpc::StatusCode::PERMISSION_DENIED);
  const bool keeps_code = is_turned_away || code == grpc::StatusCode::RESOURCE_EXHAUSTED;
  return {keeps_code ? code : grpc::StatusCode::UNAVAILABLE, status.error_message()};
}

std::optional<RequestId> IdToRepeat(const Error& error) {
  const auto id = error.metadata.find("request_id");
  return id == error.metadata.end() ? std::nullopt : RequestId::Parse(id->second);
}

Error BlameOldNode(Error error) {
  if (error.kind != ErrorKind::kFault || !error.metadata.contains(kUnimplemented)) return error;
  return UnknownToNode(error.endpoint);
}

}  // namespace kvd::client
