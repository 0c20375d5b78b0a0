// Delivers each signal that kvctl receives to the command exactly once. A signal to the whole
// process group, as from Ctrl-C, reaches the command directly and must not be forwarded. kvctl
// cannot tell whether a signal went to the group or to kvctl alone. So a relay process runs in the
// same group: if it receives the signal too, the signal went to the group.
//
// Threading: confined to the supervisor.
#pragma once

#include <sys/types.h>

namespace kvd::kvctl {

class SignalRelay {
 public:
  // Starts the relay process, which closes `unwanted_fd`. REQUIRES: all signals are blocked; this
  // process has one thread, and is in the process group of kvctl.
  SignalRelay(pid_t command, int unwanted_fd);
  ~SignalRelay();
  SignalRelay(const SignalRelay&) = delete;
  SignalRelay& operator=(const SignalRelay&) = delete;

  // Passes on a signal that kvctl has received. Does not block.
  void Forward(int signal) const;

 private:
  const pid_t command_;
  pid_t process_ = -1;
  int orders_ = -1;
};

}  // namespace kvd::kvctl
