// Gives a command every signal that kvctl gets, exactly once. A signal to the process group, as
// from Ctrl-C or a CI runner, reaches a command in that group by itself, and kvctl cannot tell it
// from a signal to kvctl alone. A process that waits in the group can: it has got the signal too.
//
// Threading: confined to the supervisor.
#pragma once

#include <sys/types.h>

namespace kvd::kvctl {

class SignalRelay {
 public:
  // Starts that process, which closes `unwanted_fd`. REQUIRES: all signals are blocked; this
  // process has one thread, and is in the process group of kvctl.
  SignalRelay(pid_t command, int unwanted_fd);
  ~SignalRelay();
  SignalRelay(const SignalRelay&) = delete;
  SignalRelay& operator=(const SignalRelay&) = delete;

  // kvctl has got the signal. Does not wait.
  void Forward(int signal) const;

 private:
  const pid_t command_;
  pid_t process_ = -1;
  int orders_ = -1;
};

}  // namespace kvd::kvctl
