#include <fcntl.h>
#include <malloc.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "client/kvctl/lock/supervisor.h"
#include "client/kvctl/run.h"
#include "client/kvctl/term/console.h"
#include "client/kvctl/term/interrupt.h"

namespace {

std::optional<std::string> Environment(std::string_view name) {
  const char* value = std::getenv(std::string(name).c_str());
  if (value == nullptr) return std::nullopt;
  return value;
}

// Opens /dev/null for each standard descriptor that is closed. Otherwise the next file or
// connection would get that descriptor's number, and would receive kvctl's output.
void OpenStandardStreams() {
  for (const int fd : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (fcntl(fd, F_GETFD) == -1) (void)open("/dev/null", O_RDWR);
  }
}

// gRPC reads its verbosity from the environment when it is first used.
void SetVerbosityOfGrpc(const std::vector<std::string>& words) {
  const auto end = std::ranges::find(words, "--");
  const bool debug = std::find(words.begin(), end, "--debug") != end;
  setenv("GRPC_VERBOSITY", debug ? "DEBUG" : "NONE", /*overwrite=*/1);
}

// Bulk commands free and allocate buffers of megabytes for every page. By default glibc returns
// them to the kernel, which has to map and clear them again.
void KeepFreedBuffers() {
#ifdef __GLIBC__
  mallopt(M_MMAP_THRESHOLD, 4 << 20);
  mallopt(M_TRIM_THRESHOLD, 16 << 20);
#endif
}

}  // namespace

int main(int argc, char** argv) {
  OpenStandardStreams();
  const std::vector<std::string> words(argv + (argc > 0 ? 1 : 0), argv + argc);
  if (!words.empty() && words[0] == kvd::kvctl::kSuperviseWord) {
    std::_Exit(kvd::kvctl::Supervise(std::span(words).subspan(1)));
  }
  KeepFreedBuffers();
  SetVerbosityOfGrpc(words);
  // Debian builds Abseil with deadlock detection, which slows down every lock.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  kvd::kvctl::HandleSignals();
  kvd::kvctl::StandardConsole console;
  const auto code = kvd::kvctl::Run(words, Environment, console);
  // Nothing is buffered, and shutting gRPC down takes longer than most commands.
  std::_Exit(static_cast<int>(code));
}
