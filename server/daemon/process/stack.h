// Writes the signal and the stack of the thread that received it to stderr, if a signal ends the
// process. This includes SIGABRT after a broken invariant.
//
// Threading: before there is a second thread.
#pragma once

namespace kvd::daemon {

// Installs the signal handlers. `program` is argv[0], which is needed to symbolize the stack.
void ShowStackOfFailure(const char* program);

}  // namespace kvd::daemon
