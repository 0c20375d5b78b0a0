// For LD_PRELOAD: kvd sees $TEST_CPUS CPUs and no CPU quota, so it starts the threads of such a
// machine. Other programs see the real machine.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// Returns 0 if this program is to see the real machine.
static int PretendedCpus(void) {
  const char* cpus = getenv("TEST_CPUS");
  return cpus != NULL && strcmp(program_invocation_short_name, "kvd") == 0 ? atoi(cpus) : 0;
}

int sched_getaffinity(pid_t process, size_t size, cpu_set_t* permitted) {
  __typeof__(sched_getaffinity)* real = dlsym(RTLD_NEXT, "sched_getaffinity");
  const int cpus = PretendedCpus();
  if (cpus == 0) return real(process, size, permitted);
  CPU_ZERO_S(size, permitted);
  for (int cpu = 0; cpu < cpus; ++cpu) CPU_SET_S(cpu, size, permitted);
  return 0;
}

// std::ifstream opens files with this function.
FILE* fopen64(const char* path, const char* mode) {
  __typeof__(fopen64)* real = dlsym(RTLD_NEXT, "fopen64");
  const char* name = basename(path);
  const int is_quota = strcmp(name, "cpu.max") == 0 || strcmp(name, "cpu.cfs_quota_us") == 0;
  return real(is_quota && PretendedCpus() != 0 ? "/dev/null" : path, mode);
}
