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

// As absl::SetStackUnwinder() wants it. abseil's own goes by frame pointers, and libc, which every
// abort() is in, has none.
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
  (void)backtrace(&here, 1);  // The first call loads a library, which no handler may do.
  absl::SetStackUnwinder(Unwind);
  // Called with the text once more, and with nullptr behind it: the log's last lines say what led
  // to this. Whatever does not end within three seconds, as for want of a reader, is cut short.
  absl::InstallFailureSignalHandler({.writerfn = [](const char* text) {
    if (text == nullptr) observability::AwaitLines();
  }});
}

}  // namespace kvd::daemon
