#include "client/error.h"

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

bool IsLockLost(const Error& error) {
  return error.metadata.contains("lost_lock");
}

}  // namespace kvd::client
