#include "common/check.h"

#include <poll.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>

namespace kvd::internal {

void CheckFailed(const char* file, int line, const std::string& what) {
  // stderr may be a full pipe that is never read. That must not block the abort.
  pollfd writable{.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
  if (poll(&writable, 1, 1000) == 1) {
    std::fprintf(stderr, "%s:%d: broken invariant: %s\n", file, line, what.c_str());
  }
  std::abort();
}

}  // namespace kvd::internal
