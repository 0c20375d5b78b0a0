#include "server/daemon/process/huge_pages.h"

#ifdef KVD_WITH_TCMALLOC

#include <gperftools/malloc_extension.h>
#include <sys/mman.h>

#include <algorithm>
#include <cstddef>

namespace kvd::daemon {
namespace {

constexpr size_t kHugePageBytes = size_t{2} << 20U;

class HugePageAllocator final : public SysAllocator {
 public:
  explicit HugePageAllocator(SysAllocator& system) : system_(system) {}

  // Aligning to huge pages rounds the size up, which can be reported only through `actual_size`.
  // Without it, normal pages are used.
  void* Alloc(size_t size, size_t* actual_size, size_t alignment) override {
    if (actual_size == nullptr) return system_.Alloc(size, actual_size, alignment);
    void* memory = system_.Alloc(size, actual_size, std::max(alignment, kHugePageBytes));
    if (memory != nullptr) (void)madvise(memory, *actual_size, MADV_HUGEPAGE);
    return memory;
  }

 private:
  SysAllocator& system_;
};

}  // namespace

void PreferHugePages() {
  MallocExtension& tcmalloc = *MallocExtension::instance();
  // Never destroyed, because threads allocate until the process ends.
  static auto* const kAllocator = new HugePageAllocator(*tcmalloc.GetSystemAllocator());
  tcmalloc.SetSystemAllocator(kAllocator);
}

}  // namespace kvd::daemon

#else

void kvd::daemon::PreferHugePages() {}

#endif
