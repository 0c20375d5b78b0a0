#include "client/kvctl/cli/exit_code.h"

#include <array>

namespace kvd::kvctl {
namespace {

ExitCode OfRefusal(Reason reason) {
  switch (reason) {
    case Reason::kNoMajority:
    case Reason::kNodeDraining:
    case Reason::kNodeJoining:
    case Reason::kNotOwner:
    case Reason::kBaseTooOld:
    case Reason::kNodeTooOld:
      return ExitCode::kRefused;
    case Reason::kOutcomeUnknown:
      return ExitCode::kOutcomeUnknown;
    case Reason::kKeyTooLarge:
    case Reason::kValueTooLarge:
    case Reason::kOverloaded:
    case Reason::kDiskFull:
      return ExitCode::kLimit;
    case Reason::kBadRequest:
    case Reason::kRequestIdReused:
      return ExitCode::kUsage;
    case Reason::kUnauthenticated:
    case Reason::kPermissionDenied:
      return ExitCode::kNotPermitted;
    case Reason::kUnsafeChange:
    case Reason::kJobConflict:
    case Reason::kHistoryLost:
      return ExitCode::kUnsafe;
    case Reason::kNotFound:
      return ExitCode::kNotFound;
    case Reason::kDataDamaged:
      return ExitCode::kDamaged;
    case Reason::kWrongCluster:
    case Reason::kWrongNode:
    case Reason::kNameInUse:
    case Reason::kNodeRemoved:
    case Reason::kStaleRequest:
    case Reason::kInternal:
      return ExitCode::kError;
  }
  return ExitCode::kError;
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
  switch (error.kind) {
    case client::ErrorKind::kBadRequest:
      return ExitCode::kUsage;
    case client::ErrorKind::kUnreachable:
      return ExitCode::kUnreachable;
    case client::ErrorKind::kRefused:
      return OfRefusal(error.reason.value_or(Reason::kInternal));
    case client::ErrorKind::kTimedOut:
      return ExitCode::kRefused;
    case client::ErrorKind::kOutcomeUnknown:
      return ExitCode::kOutcomeUnknown;
    case client::ErrorKind::kFault:
      return ExitCode::kError;
  }
  return ExitCode::kError;
}

bool IsTransient(const client::Error& error) {
  if (error.reason == Reason::kNodeTooOld) return false;  // Lasts until an upgrade.
  const ExitCode code = ExitCodeOf(error);
  return code == ExitCode::kUnreachable || code == ExitCode::kRefused || code == ExitCode::kLimit;
}

}  // namespace kvd::kvctl
