// Eight threads compute, under one mutex if the argument is "mutex". Prints how many seconds of
// work they did per second, which shows whether the emulation is right.

#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

enum { kThreads = 8, kSteps = 40 };
static const double kStepSeconds = 0.0005;

static double Seconds(clockid_t clock) {
  struct timespec now;
  clock_gettime(clock, &now);
  return now.tv_sec + now.tv_nsec / 1e9;
}

static void* Work(void* mutex) {
  for (int step = 0; step < kSteps; ++step) {
    if (mutex != NULL) pthread_mutex_lock(mutex);
    const double end = Seconds(CLOCK_THREAD_CPUTIME_ID) + kStepSeconds;
    while (Seconds(CLOCK_THREAD_CPUTIME_ID) < end) continue;
    if (mutex != NULL) pthread_mutex_unlock(mutex);
  }
  return NULL;
}

int main(int count, char** words) {
  const bool locks = count > 1 && strcmp(words[1], "mutex") == 0;
  pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
  pthread_t threads[kThreads];
  const double began = Seconds(CLOCK_MONOTONIC);
  for (int i = 0; i < kThreads; ++i) {
    if (pthread_create(&threads[i], NULL, Work, locks ? &mutex : NULL) != 0) return 1;
  }
  for (int i = 0; i < kThreads; ++i) pthread_join(threads[i], NULL);
  printf("%.2f\n", kThreads * kSteps * kStepSeconds / (Seconds(CLOCK_MONOTONIC) - began));
  return 0;
}
