// The conformance driver of the C++ client: see tests/clients/README.md.

#include <cstdlib>
#include <iostream>
#include <string>
#include <thread>

#include "absl/synchronization/mutex.h"
#include "tests/clients/cpp/driver.h"

int main(int argc, char** argv) {
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);  // See client/README.md.
  std::ios::sync_with_stdio(false);
  std::cin.tie(nullptr);  // Otherwise this thread would flush what others write.
  kvd::conformance::Driver driver(argc > 1 && std::string(argv[1]) == "--shared");
  for (std::string line; std::getline(std::cin, line);) {
    std::thread([&driver, line] { driver.Serve(kvd::conformance::Json::parse(line)); }).detach();
  }
  std::quick_exit(0);  // Requests may still use `driver`.
}
