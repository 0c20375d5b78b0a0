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
    {ExitCode::kDone, "done"},
    {ExitCode::kError, "any other error"},
    {ExitCode::kUsage, "usage"},
    {ExitCode::kNotFound, "no such key, node, job or backup"},
    {ExitCode::kNotWritten, "a condition failed or a lock is held, nothing was written"},
    {ExitCode::kUnreachable, "nobody reached, nothing was sent"},
    {ExitCode::kRefused, "refused for now, nothing was applied"},
    {ExitCode::kOutcomeUnknown, "outcome of a write unknown"},
    {ExitCode::kNotPermitted, "not authenticated or not permitted"},
    {ExitCode::kLimit, "a limit"},
    {ExitCode::kUnsafe, "a change refused as unsafe"},
    {ExitCode::kDamaged, "damaged data"},
    {ExitCode::kDegraded, "degraded cluster, aborted job, lost lock, or not done in time"},
    {ExitCode::kDifferent, "compare: different"},
    {ExitCode::kStillChanging, "keys are still changing"},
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
