// kvctl's exit codes: a contract with scripts.
//
// Pure. Threading: values.
#pragma once

#include <span>
#include <string_view>

#include "client/error.h"

namespace kvd::kvctl {

enum class ExitCode : int {
  kDone = 0,
  kError = 1,           // A server's fault, a local file.
  kUsage = 2,           //
  kNotFound = 3,        // The key, node, job or backup does not exist.
  kNotWritten = 4,      // A condition failed.
  kUnreachable = 5,     // No node was reached; nothing was sent.
  kRefused = 6,         // Refused for now; nothing was applied.
  kOutcomeUnknown = 7,  // Writes only.
  kNotPermitted = 8,    //
  kLimit = 9,           // Size, overload, disk full.
  kUnsafe = 10,         // A change refused because it is unsafe.
  kDamaged = 11,        //
  kDegraded = 12,       // The cluster is not healthy; a job was aborted.
};

// For help pages, in order of code.
struct ExitCodeMeaning {
  ExitCode code = ExitCode::kDone;
  std::string_view text;
};
[[nodiscard]] std::span<const ExitCodeMeaning> ExitCodeMeanings();

[[nodiscard]] ExitCode ExitCodeOf(const client::Error& error);

// Whether the error may go away by itself, so that a retry makes sense.
[[nodiscard]] bool IsTransient(const client::Error& error);

}  // namespace kvd::kvctl
