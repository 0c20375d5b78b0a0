#include "server/daemon/process/stack.h"

#include <execinfo.h>

#include <algorithm>
#include <array>

#include "absl/debugging/failure_signal_handler.h"
#include "absl/debugging/stacktrace.h"
#include "absl/debugging/symbolize.h"
#include "server/observability/line_writer.h"

namespace kvd::daemon {
namespace {

// An unwinder for absl::SetStackUnwinder(). abseil's default needs frame pointers, and libc, which
// contains abort(), has none.
int Unwind(void** frames, int* sizes, int most, int skipped, const void* /*context*/,
           int* dropped) {
  std::array<void*, 128> all{};
  const int found = backtrace(all.data(), static_cast<int>(all.size()));
  const int first = std::min(skipped + 1, found);
  const int count = std::min(most, found - first);
  std::copy_n(all.begin() + first, count, frames);
  if (sizes != nullptr) std::fill_n(sizes, count, 0);
  if (dropped != nullptr) *dropped = found - first - count;
  return count;
}

}  // namespace

void ShowStackOfFailure(const char* program) {
  absl::InitializeSymbolizer(program);
  void* here = nullptr;
  (void)backtrace(&here, 1);  // The first call loads a library, which is unsafe in a handler.
  absl::SetStackUnwinder(Unwind);
  // The final call, with nullptr, flushes the log, whose last lines explain the crash. abseil
  // aborts the handler after three seconds, for example if the log is not being read.
  absl::InstallFailureSignalHandler({.writerfn = [](const char* text) {
    if (text == nullptr) observability::AwaitLines();
  }});
}

}  // namespace kvd::daemon
