// For LD_PRELOAD: the wall clock is ahead by the seconds in the file AGE_CLOCK_FILE, an int64_t
// that may change at any time. The file is mapped, so reading the clock takes no system call.
// Deadlines on the wall clock are converted back before the kernel sees them.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#define FIND_NEXT(name)                  \
  static __typeof__(name)* _Atomic next; \
  if (!next) next = dlsym(RTLD_NEXT, #name)

static const volatile int64_t* mapped;

__attribute__((constructor)) static void MapFile(void) {
  const int file = open(getenv("AGE_CLOCK_FILE"), O_RDONLY);
  mapped = mmap(NULL, sizeof *mapped, PROT_READ, MAP_SHARED, file, 0);
  if (mapped == MAP_FAILED) abort();
  close(file);
}

static int64_t Ahead(void) { return mapped ? *mapped : 0; }

// A condition variable does not tell its clock, but no machine has been up for 30 years.
static struct timespec ForKernel(struct timespec deadline) {
  if (deadline.tv_sec > 1000000000) deadline.tv_sec -= Ahead();
  return deadline;
}

int clock_gettime(clockid_t clock, struct timespec* now) {
  FIND_NEXT(clock_gettime);
  const int result = next(clock, now);
  if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE) now->tv_sec += Ahead();
  return result;
}

int gettimeofday(struct timeval* now, void* zone) {
  FIND_NEXT(gettimeofday);
  const int result = next(now, zone);
  now->tv_sec += Ahead();
  return result;
}

time_t time(time_t* copy) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  if (copy) *copy = now.tv_sec;
  return now.tv_sec;
}

int pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                           const struct timespec* deadline) {
  FIND_NEXT(pthread_cond_timedwait);
  const struct timespec real = ForKernel(*deadline);
  return next(condition, mutex, &real);
}

// Abseil waits in this way, and so do gRPC's timers.
long syscall(long number, ...) {
  FIND_NEXT(syscall);
  long words[6];
  va_list list;
  va_start(list, number);
  for (int i = 0; i < 6; ++i) words[i] = va_arg(list, long);
  va_end(list);
  struct timespec real;
  if (number == SYS_futex && (words[1] & FUTEX_CLOCK_REALTIME) && words[3]) {
    real = ForKernel(*(const struct timespec*)words[3]);
    words[3] = (long)&real;
  }
  return next(number, words[0], words[1], words[2], words[3], words[4], words[5]);
}
