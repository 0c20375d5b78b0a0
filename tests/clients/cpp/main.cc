// The conformance driver of the C++ client: see tests/clients/README.md.

#include <cstdlib>
#include <iostream>
#include <string>
#include <thread>

#include "absl/synchronization/mutex.h"
#include "tests/clients/cpp/driver.h"

namespace {

using kvd::conformance::Driver;

Driver::Mode ModeOf(const std::string& option) {
  if (option == "--shared") return Driver::Mode::kShared;
  return option == "--pipeline" ? Driver::Mode::kPipeline : Driver::Mode::kPlain;
}

}  // namespace

int main(int argc, char** argv) {
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);  // See client/README.md.
  std::ios::sync_with_stdio(false);
  std::cin.tie(nullptr);  // Otherwise this thread would flush what others write.
  Driver driver(ModeOf(argc > 1 ? argv[1] : ""));
  for (std::string line; std::getline(std::cin, line);) {
    std::thread([&driver, line] { driver.Serve(kvd::conformance::Json::parse(line)); }).detach();
  }
  std::quick_exit(0);  // Requests may still use `driver`.
}
