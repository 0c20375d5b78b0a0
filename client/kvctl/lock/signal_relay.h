// Delivers each signal that kvctl receives to the command exactly once. A signal to the process
// group, as from Ctrl-C, reaches the command directly, and kvctl cannot distinguish it from a
// signal to kvctl alone. A relay process in the same group can, because it receives the signal too.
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
