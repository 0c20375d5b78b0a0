// Writes the signal and the stack of the thread that received it to stderr, if a signal ends the
// process. This includes SIGABRT after a broken invariant.
//
// Threading: before there is a second thread.
#pragma once

namespace kvd::daemon {

// From now on. `program`: as argv[0] has it, to find the names of functions.
void ShowStackOfFailure(const char* program);

}  // namespace kvd::daemon
