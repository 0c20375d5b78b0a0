// For LD_PRELOAD: every thread has a core of its own, which is as slow as the emulated clock. After
// each slice of CPU time a signal makes the thread sleep, wherever it is and with the locks that it
// holds, until the same time has passed on that clock.

// Included, not linked: a preloaded library should export only the functions that it replaces.
#include "slow_time.c"

// These come second, because they need its _GNU_SOURCE.
#include <linux/perf_event.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>

static const long kSlice = 200000;
static const long kMaxCredit = 600000;
static const long kSyncTime = 250000;

static __thread struct {
  int timer;
  int schedstat;
  long ran;        // Real CPU time up to the last slice.
  long waited;     // Likewise, the real time that the thread has waited for a real core.
  long overslept;  // Emulated time, in the last sleep.
  long debt;       // Emulated time that it has yet to sleep; negative: a credit.
} core;

static long WaitedForRealCore(void) {
  char text[80] = "";
  return pread(core.schedstat, text, sizeof(text) - 1, 0) > 0 ? atol(strchr(text, ' ')) : 0;
}

// The measurement reads the metrics through this thread, and needs to know when they were counted.
static bool ServesMetrics(void) {
  char name[16] = "";
  prctl(PR_GET_NAME, name);
  return strcmp(name, "kvd-http") == 0;
}

static void SleepOff(long ran, long waited) {
  const long slowdown = SharedClock()->slowdown;
  // Delays count as sleep. The two kinds overlap, so only the larger one counts.
  const long delayed = Max(waited / slowdown, core.overslept);
  core.debt = Max(core.debt + ran - ran / slowdown - delayed, -kMaxCredit);
  core.overslept = 0;
  if (core.debt <= 0) return;
  const long due = Now() + core.debt;
  Sleep(core.debt);
  core.overslept = Now() - due;
  core.debt = 0;
}

static void EndSlice(int signal) {
  const int saved_errno = errno;
  const long ran = RealNow(CLOCK_THREAD_CPUTIME_ID) - core.ran;
  const long waited = WaitedForRealCore() - core.waited;
  core.ran += ran;
  core.waited += waited;
  if (SharedClock()->has_slow_cores && !ServesMetrics()) SleepOff(ran, waited);
  errno = saved_errno;
}

// Uses a perf event, because other timers of CPU time fire only at the kernel's ticks.
static void StartSlices(void) {
  struct perf_event_attr event = {.type = PERF_TYPE_SOFTWARE,
                                  .size = sizeof(event),
                                  .config = PERF_COUNT_SW_TASK_CLOCK,
                                  .sample_period = kSlice};
  core.ran = RealNow(CLOCK_THREAD_CPUTIME_ID);
  core.schedstat = open("/proc/thread-self/schedstat", O_RDONLY | O_CLOEXEC);
  core.timer = syscall(SYS_perf_event_open, &event, 0, -1, -1, PERF_FLAG_FD_CLOEXEC);
  if (core.timer < 0) {
    perror("open a perf event (this needs root, or kernel.perf_event_paranoid below 2)");
    _exit(1);
  }
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGPROF);
  pthread_sigmask(SIG_UNBLOCK, &signals, NULL);
  fcntl(core.timer, F_SETOWN_EX, &(struct f_owner_ex){F_OWNER_TID, gettid()});
  fcntl(core.timer, F_SETSIG, SIGPROF);
  fcntl(core.timer, F_SETFL, O_ASYNC);
}

__attribute__((constructor)) static void StartProcess(void) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);  // A stopped process would otherwise stay forever.
  signal(SIGPROF, EndSlice);
  StartSlices();
}

struct ThreadStart {
  void* (*run)(void*);
  void* argument;
};

static void* RunInSlices(void* allocated) {
  const struct ThreadStart start = *(struct ThreadStart*)allocated;
  free(allocated);
  StartSlices();
  void* result = start.run(start.argument);
  close(core.timer);
  EndSlice(0);
  close(core.schedstat);
  return result;
}

int pthread_create(pthread_t* thread, const pthread_attr_t* attributes, void* (*run)(void*),
                   void* argument) {
  struct ThreadStart* start = malloc(sizeof(*start));
  if (start == NULL) return EAGAIN;
  *start = (struct ThreadStart){run, argument};
  const int error = REAL(pthread_create)(thread, attributes, RunInSlices, start);
  if (error != 0) free(start);
  return error;
}

int fdatasync(int file) {
  Sleep(kSyncTime);
  return 0;
}

int fsync(int file) {
  return fdatasync(file);
}

// These two have no effect on a thread with a core of its own.
int sched_setscheduler(pid_t process, int policy, const struct sched_param* priority) {
  return 0;
}

int sched_yield(void) {
  return 0;
}
