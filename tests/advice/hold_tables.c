// For LD_PRELOAD: syncs of table files wait for as long as the file $TEST_HOLD exists. The log is
// synced as usual.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static int IsTable(int fd) {
  char name[32];
  char target[PATH_MAX] = {0};
  snprintf(name, sizeof name, "/proc/self/fd/%d", fd);
  return readlink(name, target, sizeof target - 1) > 0 && fnmatch("*.sst*", target, 0) == 0;
}

static int SyncWhenAllowed(const char* function, int fd) {
  const char* hold = getenv("TEST_HOLD");
  while (hold != NULL && access(hold, F_OK) == 0 && IsTable(fd)) usleep(50000);
  __typeof__(fsync)* real = dlsym(RTLD_NEXT, function);
  return real(fd);
}

int fsync(int fd) {
  return SyncWhenAllowed("fsync", fd);
}

int fdatasync(int fd) {
  return SyncWhenAllowed("fdatasync", fd);
}
