// tcmalloc links its free blocks through their first bytes. Most were freed by another thread, so
// each allocation would wait for the CPU's cache. Here each one begins to load the next block.
#include <gperftools/tcmalloc.h>

#include <cstddef>
#include <cstring>

// NOLINTNEXTLINE(cert-dcl54-cpp, misc-new-delete-overloads): tcmalloc has the operator delete.
void* operator new(size_t bytes) {
  void* block = tc_new(bytes);
  const void* next = nullptr;  // Any other bytes would do no harm.
  if (bytes >= sizeof(next)) std::memcpy(&next, block, sizeof(next));
  __builtin_prefetch(next, /*rw=*/1);
  return block;
}
