// For LD_PRELOAD: a disk whose syncs do not return while the file $STALL_FILE exists.

#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

int fdatasync(int file) {
  const char* stall = getenv("STALL_FILE");
  while (stall != NULL && access(stall, F_OK) == 0) usleep(10000);
  return (int)syscall(SYS_fdatasync, file);
}
