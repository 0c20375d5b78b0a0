#include "client/error.h"
#include "client/codec/translate.h"

namespace kvd::client {

std::string_view KindName(ErrorKind kind) {
  switch (kind) {
    case ErrorKind::kBadRequest:
      return "bad request";
    case ErrorKind::kUnreachable:
      return "unreachable";
    case ErrorKind::kRefused:
      return "refused";
    case ErrorKind::kTimedOut:
      return "timed out";
    case ErrorKind::kOutcomeUnknown:
      return "outcome unknown";
    case ErrorKind::kFault:
      return "fault";
  }
  return "fault";
}

std::ostream& operator<<(std::ostream& out, ErrorKind kind) {
  return out << KindName(kind);
}

bool IsOutage(const Error& error) {
  return error.kind == ErrorKind::kUnreachable || error.kind == ErrorKind::kTimedOut ||
         error.kind == ErrorKind::kOutcomeUnknown || error.reason == Reason::kNoMajority ||
         error.reason == Reason::kNodeDraining || error.reason == Reason::kNodeJoining ||
         error.reason == Reason::kOverloaded;
}

std::optional<RequestId> IdForRetry(const Error& error, const std::optional<RequestId>& used) {
  const bool is_forgotten =
      error.metadata.contains("base") || error.reason == Reason::kStaleRequest;
  if (is_forgotten) return std::nullopt;
  const std::optional<RequestId> id = IdToRepeat(error);
  return id ? id : used;
}

bool IsLockLost(const Error& error) {
  return error.metadata.contains("lost_lock");
}

}  // namespace kvd::client
