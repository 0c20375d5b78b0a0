// For LD_PRELOAD: keeps the number of allocated bytes in the file AGE_HEAP_FILE, as a size_t,
// followed by the statistics of tcmalloc.
// Resident memory alone cannot tell a leak from free memory that the allocator has kept.

#define _GNU_SOURCE
#include <fcntl.h>
#include <malloc.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

// Null in a program without tcmalloc.
__attribute__((weak)) int MallocExtension_GetNumericProperty(const char* name, size_t* value);
__attribute__((weak)) void MallocExtension_GetStats(char* text, int length);

enum { kFileBytes = 2048 };

static size_t Allocated(void) {
  if (!MallocExtension_GetNumericProperty) return mallinfo2().uordblks + mallinfo2().hblkhd;
  size_t bytes = 0;
  MallocExtension_GetNumericProperty("generic.current_allocated_bytes", &bytes);
  return bytes;
}

static void* Report(void* mapped) {
  while (sleep(1) == 0) {
    *(volatile size_t*)mapped = Allocated();
    if (!MallocExtension_GetStats) continue;
    MallocExtension_GetStats((char*)mapped + sizeof(size_t), kFileBytes - sizeof(size_t));
  }
  return NULL;
}

__attribute__((constructor)) static void Start(void) {
  const int file = open(getenv("AGE_HEAP_FILE"), O_RDWR | O_CREAT, 0600);
  if (ftruncate(file, kFileBytes) != 0) abort();
  void* mapped = mmap(NULL, kFileBytes, PROT_WRITE, MAP_SHARED, file, 0);
  close(file);
  // The thread must not take the program's signals.
  sigset_t all, before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  pthread_t thread;
  if (mapped == MAP_FAILED || pthread_create(&thread, NULL, Report, mapped) != 0) abort();
  pthread_sigmask(SIG_SETMASK, &before, NULL);
}
