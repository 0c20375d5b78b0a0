// Runs kvd, from the command line to the exit code.
//
// Threading: call it once, on the main thread, before any other thread exists.
#pragma once

namespace kvd::daemon {

[[nodiscard]] int Main(int argc, const char* const* argv);

}  // namespace kvd::daemon
