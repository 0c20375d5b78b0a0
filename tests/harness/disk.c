// For LD_PRELOAD: reads and syncs obey the orders in the file $TEST_DISK, which disk.py writes.

#define _GNU_SOURCE
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { kRead, kSync, kKindsOfCalls };
enum { kHang = -1, kPollUs = 10000, kSecondUs = 1000000 };

typedef struct {
  _Atomic int64_t delay_us;  // 0: no fault. kHang: calls wait until this field changes.
  _Atomic int64_t affected_calls;
  char pattern[64];  // For the paths of the affected files.
} Order;

static Order* orders;

__attribute__((constructor)) static void MapOrders(void) {
  const char* path = getenv("TEST_DISK");
  if (path == NULL) return;
  const int file = open(path, O_RDWR | O_CLOEXEC);
  orders = mmap(NULL, kKindsOfCalls * sizeof(Order), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (orders == MAP_FAILED) err(1, "map %s", path);
  close(file);
}

static int Matches(int file, const char* pattern) {
  char link[64], path[PATH_MAX] = "";
  snprintf(link, sizeof link, "/proc/self/fd/%d", file);
  return readlink(link, path, sizeof path - 1) > 0 && fnmatch(pattern, path, 0) == 0;
}

static void Sleep(int64_t us) {
  struct timespec left = {us / kSecondUs, us % kSecondUs * 1000};
  while (nanosleep(&left, &left) != 0 && errno == EINTR) continue;
}

static void Obey(int kind, int file) {
  if (orders == NULL) return;
  Order* order = &orders[kind];
  const int earlier_error = errno;
  const int64_t delay_us = order->delay_us;
  if (delay_us != 0 && Matches(file, order->pattern)) {
    ++order->affected_calls;
    if (delay_us > 0) Sleep(delay_us);
    while (delay_us == kHang && order->delay_us == kHang) Sleep(kPollUs);
  }
  errno = earlier_error;
}

int fdatasync(int file) {
  Obey(kSync, file);
  return (int)syscall(SYS_fdatasync, file);
}

int fsync(int file) {
  Obey(kSync, file);
  return (int)syscall(SYS_fsync, file);
}

ssize_t pread64(int file, void* bytes, size_t size, off64_t offset) {
  Obey(kRead, file);
  return syscall(SYS_pread64, file, bytes, size, offset);
}

ssize_t pread(int file, void* bytes, size_t size, off_t offset) {
  return pread64(file, bytes, size, offset);
}
