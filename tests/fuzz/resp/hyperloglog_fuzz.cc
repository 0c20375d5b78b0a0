// Any string may be used as a HyperLogLog. One that decodes keeps its count when it is stored
// again.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "common/check.h"
#include "server/resp/types/hyperloglog.h"

namespace {

void TryCounter(std::string_view bytes) {
  kvd::resp::HyperLogLog counter;
  if (!counter.Merge(bytes)) return;
  counter.Add(bytes);
  kvd::resp::HyperLogLog again;
  KVD_CHECK(again.Merge(counter.Encode()), "what was encoded decodes");
  KVD_CHECK(!again.Add(bytes), "it has kept the element");
  KVD_CHECK_OP(==, again.Count(), counter.Count());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  TryCounter(bytes);
  constexpr size_t kDenseBytes = 16 + 12288;
  std::string dense = "HYLL" + std::string(12, '\0');
  while (!bytes.empty() && dense.size() < kDenseBytes) dense += bytes;
  TryCounter(dense.substr(0, kDenseBytes));
  return 0;
}
