// For LD_PRELOAD: a disk that takes 2 ms for each read, and serves any number of reads at once.

#define _GNU_SOURCE
#include <errno.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

ssize_t pread64(int file, void* buffer, size_t size, off64_t offset) {
  struct timespec left = {.tv_nsec = 2000000};
  while (nanosleep(&left, &left) != 0 && errno == EINTR) continue;
  const struct iovec whole = {.iov_base = buffer, .iov_len = size};
  return preadv64(file, &whole, 1, offset);
}

ssize_t pread(int file, void* buffer, size_t size, off_t offset) {
  return pread64(file, buffer, size, offset);
}
