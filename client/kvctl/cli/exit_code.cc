#include "client/kvctl/cli/exit_code.h"

#include <algorithm>
#include <array>
#include <cstdint>

namespace kvd::kvctl {
namespace {

enum class Persistence : uint8_t { kTransient, kUncertain, kPermanent };

struct ErrorClass {
  ExitCode exit_code;
  Persistence persistence;
};

ErrorClass ClassOfReason(Reason reason) {
  using enum Persistence;
  switch (reason) {
    case Reason::kNoMajority:
    case Reason::kNodeDraining:
    case Reason::kNodeJoining:
    case Reason::kNotOwner:
    case Reason::kBaseTooOld:
      return {ExitCode::kRefused, kTransient};
    case Reason::kNodeTooOld:
      return {ExitCode::kRefused, kPermanent};
    case Reason::kOutcomeUnknown:
      return {ExitCode::kOutcomeUnknown, kUncertain};
    case Reason::kKeyTooLarge:
    case Reason::kValueTooLarge:
      return {ExitCode::kLimit, kPermanent};
    case Reason::kOverloaded:
    case Reason::kDiskFull:
      return {ExitCode::kLimit, kTransient};
    case Reason::kBadRequest:
      return {ExitCode::kUsage, kPermanent};
    case Reason::kRequestIdReused:
      return {ExitCode::kUsage, kUncertain};
    case Reason::kUnauthenticated:
    case Reason::kPermissionDenied:
      return {ExitCode::kNotPermitted, kPermanent};
    case Reason::kUnsafeChange:
      return {ExitCode::kUnsafe, kUncertain};
    case Reason::kJobConflict:
    case Reason::kHistoryLost:
      return {ExitCode::kUnsafe, kPermanent};
    case Reason::kNotFound:
      return {ExitCode::kNotFound, kUncertain};
    case Reason::kDataDamaged:
      return {ExitCode::kDamaged, kUncertain};
    case Reason::kWrongCluster:
      return {ExitCode::kError, kPermanent};
    case Reason::kWrongNode:
    case Reason::kNameInUse:
    case Reason::kNodeRemoved:
    case Reason::kStaleRequest:
    case Reason::kInternal:
      return {ExitCode::kError, kUncertain};
  }
  return {ExitCode::kError, kUncertain};
}

ErrorClass ClassOfError(const client::Error& error) {
  using enum Persistence;
  const ErrorClass of_reason = ClassOfReason(error.reason.value_or(Reason::kInternal));
  switch (error.kind) {
    case client::ErrorKind::kBadRequest:
      return {ExitCode::kUsage, kPermanent};
    case client::ErrorKind::kUnreachable:
      return {ExitCode::kUnreachable, kTransient};
    case client::ErrorKind::kRefused:
      return of_reason;
    case client::ErrorKind::kTimedOut:
      return {ExitCode::kRefused, kTransient};
    case client::ErrorKind::kOutcomeUnknown:
      // The reason, if any, is that of a later attempt. An earlier one may have been applied.
      return {ExitCode::kOutcomeUnknown, std::max(of_reason.persistence, kUncertain)};
    case client::ErrorKind::kFault:
      return {ExitCode::kError, kUncertain};
  }
  return {ExitCode::kError, kUncertain};
}

constexpr std::array<ExitCodeMeaning, 15> kMeanings = {{
    {ExitCode::kDone, "The command succeeded."},
    {ExitCode::kError, "An error occurred that has no code of its own."},
    {ExitCode::kUsage, "The command line or a value is invalid."},
    {ExitCode::kNotFound, "The key, node, job or backup does not exist."},
    {ExitCode::kNotWritten, "A condition was not met, or the lock is taken. Nothing was written."},
    {ExitCode::kUnreachable, "No node could be reached. Nothing was sent."},
    {ExitCode::kRefused, "The request was refused for now. Nothing was applied."},
    {ExitCode::kOutcomeUnknown, "The outcome of a write is unknown. It may have been applied."},
    {ExitCode::kNotPermitted, "The client is not authenticated, or lacks permission."},
    {ExitCode::kLimit, "A limit was reached, such as a size limit, overload or a full disk."},
    {ExitCode::kUnsafe, "The change was refused as unsafe."},
    {ExitCode::kDamaged, "Data is damaged."},
    {ExitCode::kDegraded,
     "The cluster is degraded, a job aborted, a lock was lost, or time ran out."},
    {ExitCode::kDifferent, "kvctl compare found keys that differ."},
    {ExitCode::kStillChanging, "Keys were still changing while the command ran."},
}};

}  // namespace

std::span<const ExitCodeMeaning> ExitCodeMeanings() {
  return kMeanings;
}

ExitCode ExitCodeOf(const client::Error& error) {
  return ClassOfError(error).exit_code;
}

bool IsTransient(const client::Error& error) {
  return ClassOfError(error).persistence == Persistence::kTransient;
}

bool IsPermanent(const client::Error& error) {
  return ClassOfError(error).persistence == Persistence::kPermanent;
}

}  // namespace kvd::kvctl
