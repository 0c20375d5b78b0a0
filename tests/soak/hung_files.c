// For LD_PRELOAD: syncs or reads of one kind of file wait while the folder $TEST_HANGS has an order
// for it, such as the file sync.segment or read.sst. Each call that waits adds a byte to the order.

#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static int HasSuffix(int file, const char* suffix) {
  char link[64], path[PATH_MAX] = "";
  snprintf(link, sizeof link, "/proc/self/fd/%d", file);
  const char* dot = readlink(link, path, sizeof path - 1) > 0 ? strrchr(path, '.') : NULL;
  return dot != NULL && strcmp(dot, suffix) == 0;
}

static void CountCall(const char* order) {
  const int file = open(order, O_WRONLY | O_APPEND | O_CLOEXEC);
  if (file < 0) return;  // The hang has just ended.
  if (write(file, "+", 1) < 0) perror(order);
  close(file);
}

static void Hold(int file, const char* call, const char* suffix) {
  const char* folder = getenv("TEST_HANGS");
  if (folder == NULL) return;
  const int earlier_error = errno;
  char order[PATH_MAX];
  snprintf(order, sizeof order, "%s/%s%s", folder, call, suffix);
  if (access(order, F_OK) == 0 && HasSuffix(file, suffix)) {
    CountCall(order);
    while (access(order, F_OK) == 0) usleep(10000);
  }
  errno = earlier_error;
}

static int Sync(long call, int file) {
  Hold(file, "sync", ".segment");
  Hold(file, "sync", ".sst");
  return (int)syscall(call, file);
}

int fdatasync(int file) {
  return Sync(SYS_fdatasync, file);
}

int fsync(int file) {
  return Sync(SYS_fsync, file);
}

ssize_t pread(int file, void* bytes, size_t size, off_t offset) {
  Hold(file, "read", ".sst");
  return syscall(SYS_pread64, file, bytes, size, offset);
}
