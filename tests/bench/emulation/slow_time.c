// For LD_PRELOAD: clocks and timeouts follow the emulated clock in the file $EMULATED_CLOCK, which
// runs slower than the real one. All times are in nanoseconds.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <poll.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <unistd.h>

// The C library's function that this library replaces.
#define REAL(function)                                    \
  ({                                                      \
    static __typeof__(function)* real;                    \
    if (real == NULL) real = dlsym(RTLD_NEXT, #function); \
    real;                                                 \
  })

static const long kMillisecond = 1000000;
static const long kSecond = 1000000000;

// emulator.py writes this, and only while all processes are stopped.
struct Clock {
  long real_origin;  // At this real monotonic time, the emulated one was `origin`.
  long origin;
  long date_offset;  // From the emulated monotonic time to the emulated date.
  long slowdown;
  long min_slowdown;
  long has_slow_cores;
};

// Other libraries ask for the time before the constructors of this one have run.
static const volatile struct Clock* SharedClock(void) {
  static const struct Clock* shared;
  if (shared != NULL) return shared;
  const int file = open(getenv("EMULATED_CLOCK"), O_RDONLY);
  shared = mmap(NULL, sizeof(*shared), PROT_READ, MAP_SHARED, file, 0);
  if (shared == MAP_FAILED) {
    perror("map the file $EMULATED_CLOCK");
    _exit(1);
  }
  close(file);
  return shared;
}

static long Min(long a, long b) {
  return a < b ? a : b;
}

static long Max(long a, long b) {
  return a > b ? a : b;
}

// Times that mean "never" are cut to 126 years, so that sums do not overflow.
static long FromTimespec(const struct timespec* time) {
  return Min(time->tv_sec, 4000000000) * kSecond + time->tv_nsec;
}

static struct timespec ToTimespec(long time) {
  return (struct timespec){time / kSecond, time % kSecond};
}

static long RealNow(clockid_t id) {
  struct timespec now;
  REAL(clock_gettime)(id, &now);
  return FromTimespec(&now);
}

static long Now(void) {
  const volatile struct Clock* clock = SharedClock();
  while (true) {
    const long real_origin = clock->real_origin;
    const long now = clock->origin + (RealNow(CLOCK_MONOTONIC) - real_origin) / clock->slowdown;
    if (real_origin == clock->real_origin) return now;  // Else the process was stopped meanwhile.
  }
}

// Converts a date or a monotonic time to the latter. Dates are decades larger.
static long ToDeadline(const struct timespec* time) {
  const long offset = SharedClock()->date_offset;
  return FromTimespec(time) - (FromTimespec(time) >= offset ? offset : 0);
}

// How much real time to wait before looking at the clock again. The clock may stop or speed up
// meanwhile, so a long wait is taken in steps.
static long RealWait(long deadline) {
  const volatile struct Clock* clock = SharedClock();
  const long left = Min(Max(deadline - Now(), 0), 3600 * kSecond);
  return Min(left * clock->slowdown, Max(left * clock->min_slowdown, 200 * kMillisecond));
}

static int RealWaitMs(long deadline) {
  return (RealWait(deadline) + kMillisecond - 1) / kMillisecond;
}

static void Sleep(long duration) {
  for (const long deadline = Now() + duration; Now() < deadline;) {
    const struct timespec wait = ToTimespec(RealWait(deadline));
    clock_nanosleep(CLOCK_MONOTONIC, 0, &wait, NULL);
  }
}

int clock_gettime(clockid_t id, struct timespec* now) {
  const bool is_cpu = id < 0 || id == CLOCK_THREAD_CPUTIME_ID || id == CLOCK_PROCESS_CPUTIME_ID;
  if (is_cpu) return REAL(clock_gettime)(id, now);
  const bool is_date = id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE;
  *now = ToTimespec(Now() + (is_date ? SharedClock()->date_offset : 0));
  return 0;
}

int gettimeofday(struct timeval* now, void* zone) {
  const struct timespec date = ToTimespec(Now() + SharedClock()->date_offset);
  TIMESPEC_TO_TIMEVAL(now, &date);
  return 0;
}

int nanosleep(const struct timespec* duration, struct timespec* left) {
  Sleep(FromTimespec(duration));
  return 0;
}

int poll(struct pollfd* files, nfds_t count, int timeout_ms) {
  if (timeout_ms <= 0) return REAL(poll)(files, count, timeout_ms);
  const long deadline = Now() + timeout_ms * kMillisecond;
  while (true) {
    const int ready = REAL(poll)(files, count, RealWaitMs(deadline));
    if (ready != 0 || Now() >= deadline) return ready;
  }
}

int epoll_wait(int set, struct epoll_event* events, int count, int timeout_ms) {
  if (timeout_ms <= 0) return REAL(epoll_wait)(set, events, count, timeout_ms);
  const long deadline = Now() + timeout_ms * kMillisecond;
  while (true) {
    const int ready = REAL(epoll_wait)(set, events, count, RealWaitMs(deadline));
    if (ready != 0 || Now() >= deadline) return ready;
  }
}

// A step that ends before the deadline is a spurious wake-up to the caller.
int pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                           const struct timespec* until) {
  const long deadline = ToDeadline(until);
  const struct timespec step = ToTimespec(RealNow(CLOCK_MONOTONIC) + RealWait(deadline));
  const int error = REAL(pthread_cond_clockwait)(condition, mutex, CLOCK_MONOTONIC, &step);
  return error == ETIMEDOUT && Now() < deadline ? 0 : error;
}

int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t id,
                           const struct timespec* until) {
  return pthread_cond_timedwait(condition, mutex, until);
}

static long AwaitFutex(long address, long flags, long expected, long deadline) {
  const long operation = FUTEX_WAIT | (flags & FUTEX_PRIVATE_FLAG);
  while (true) {
    const struct timespec wait = ToTimespec(RealWait(deadline));
    const long result = REAL(syscall)(SYS_futex, address, operation, expected, &wait);
    if (result == 0 || errno != ETIMEDOUT || Now() >= deadline) return result;
  }
}

// Abseil and the C++ library wait for futexes through this function.
long syscall(long number, ...) {
  long arg[6];
  va_list list;
  va_start(list, number);
  for (int i = 0; i < 6; ++i) arg[i] = va_arg(list, long);
  va_end(list);
  const struct timespec* timeout = (const struct timespec*)arg[3];
  if (number == SYS_futex && timeout != NULL) {
    switch ((int)arg[1] & FUTEX_CMD_MASK) {
      case FUTEX_WAIT:
        return AwaitFutex(arg[0], arg[1], arg[2], Now() + FromTimespec(timeout));
      case FUTEX_WAIT_BITSET:
        return AwaitFutex(arg[0], arg[1], arg[2], ToDeadline(timeout));
    }
  }
  return REAL(syscall)(number, arg[0], arg[1], arg[2], arg[3], arg[4], arg[5]);
}
