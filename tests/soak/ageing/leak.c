// For LD_PRELOAD: each accepted connection leaks AGE_LEAK_BYTES of the heap.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

static void* volatile leaked;  // Keeps the compiler from removing the allocation.

int accept4(int listener, __SOCKADDR_ARG address, socklen_t* length, int flags) {
  __typeof__(accept4)* next = dlsym(RTLD_NEXT, "accept4");
  const int connection = next(listener, address, length, flags);
  if (connection >= 0) {
    const size_t bytes = strtoul(getenv("AGE_LEAK_BYTES"), NULL, 10);
    leaked = memset(malloc(bytes), 1, bytes);
  }
  return connection;
}
