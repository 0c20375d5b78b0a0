// kvd: one node of the cluster.

#include "absl/synchronization/mutex.h"
#include "server/daemon/process/huge_pages.h"
#include "server/daemon/process/stack.h"
#include "server/daemon/run.h"

int main(int argc, char** argv) {
  kvd::daemon::PreferHugePages();
  kvd::daemon::ShowStackOfFailure(argv[0]);
  // Debian builds abseil with deadlock detection, which slows down every lock in gRPC.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  return kvd::daemon::Main(argc, argv);
}
