// kvctl's exit codes, which are a contract with scripts, and which errors are worth a retry.
//
// Pure. Threading: no shared state.
#pragma once

#include <span>
#include <string_view>

#include "client/error.h"

namespace kvd::kvctl {

enum class ExitCode : int {
  kDone = 0,
  kError = 1,           // Any other error, such as a server fault or a local I/O error.
  kUsage = 2,           //
  kNotFound = 3,        // The key, node, job or backup does not exist.
  kNotWritten = 4,      // Nothing was written: a condition failed, or a lock is held.
  kUnreachable = 5,     // No node was reached; nothing was sent.
  kRefused = 6,         // Refused for now; nothing was applied.
  kOutcomeUnknown = 7,  // A write may or may not have been applied.
  kNotPermitted = 8,    //
  kLimit = 9,           // A size limit was exceeded, a node is overloaded, or a disk is full.
  kUnsafe = 10,         // A change of the cluster was refused as unsafe.
  kDamaged = 11,        //
  kDegraded = 12,       // Unhealthy cluster, aborted job, lost lock, or not done in time.
  kDifferent = 13,      // `compare` has found keys that differ.
  kStillChanging = 14,  // Keys are still changing under `compare` or `restore --exact`.
};

// An exit code and its description in the help. ExitCodeMeanings() lists them by ascending code.
struct ExitCodeMeaning {
  ExitCode code = ExitCode::kDone;
  std::string_view text;
};
[[nodiscard]] std::span<const ExitCodeMeaning> ExitCodeMeanings();

[[nodiscard]] ExitCode ExitCodeOf(const client::Error& error);

// Whether the error is one of an outage or an overload, which ends by itself. Nothing was applied.
[[nodiscard]] bool IsTransient(const client::Error& error);

// Whether the same request would fail again until somebody changes it, the rules, the release or
// the cluster. Errors such as damaged data or an unknown outcome are neither transient nor
// permanent. Only commands that run unattended repeat them.
[[nodiscard]] bool IsPermanent(const client::Error& error);

}  // namespace kvd::kvctl
