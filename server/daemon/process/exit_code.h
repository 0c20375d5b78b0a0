// kvd's exit codes, taken from sysexits.h so that systemd can name them. Scripts depend on them.
#pragma once

namespace kvd::daemon {

enum ExitCode : int {
  kOk = 0,
  kNotConfirmed = 10,  // kvd recover ran without --accept-data-loss, and did nothing.
  kUsage = 64,
  kDataDamaged = 65,
  kPortInUse = 69,
  kInternal = 70,
  kCannotCreate = 73,  // The data directory cannot be created.
  kIoError = 74,       // A failed write or fsync, at any time.
  kLocked = 75,        // Another process has locked the data directory.
  kNotYet = kLocked,   // A certificate is not valid yet. Temporary, like a lock.
  kNoPermission = 77,
  kConfiguration = 78,  // The cluster file is invalid, or does not match the data directory.
};

}  // namespace kvd::daemon
