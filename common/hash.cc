#include "common/hash.h"

#include <xxhash.h>

#include <array>
#include <bit>
#include <memory>

#include "common/check.h"

// Some builds of libxxhash have variants that use the widest vector instructions of the CPU. With
// the other builds, these weak symbols are null.
// NOLINTBEGIN(readability-identifier-naming)
extern "C" {
[[gnu::weak]] XXH64_hash_t XXH3_64bits_dispatch(const void* bytes, size_t size);
[[gnu::weak]] XXH_errorcode XXH3_64bits_update_dispatch(XXH3_state_t* state, const void* bytes,
                                                        size_t size);
}
// NOLINTEND(readability-identifier-naming)

namespace kvd {
namespace {

constexpr size_t kMaxShortInput = 2048;

uint64_t StreamedHash(std::string_view first, std::string_view second) {
  const std::unique_ptr<XXH3_state_t, XXH_errorcode (*)(XXH3_state_t*)> state(XXH3_createState(),
                                                                              XXH3_freeState);
  KVD_CHECK(state != nullptr, "out of memory");
  const auto update =
      XXH3_64bits_update_dispatch != nullptr ? XXH3_64bits_update_dispatch : XXH3_64bits_update;
  XXH3_64bits_reset(state.get());
  for (const std::string_view part : {first, second}) {
    if (!part.empty()) update(state.get(), part.data(), part.size());
  }
  return XXH3_64bits_digest(state.get());
}

}  // namespace

uint64_t Hash64(std::string_view bytes) {
  return XXH3_64bits(bytes.data(), bytes.size());
}

uint64_t Checksum64(std::string_view bytes) {
  if (bytes.size() <= kMaxShortInput || XXH3_64bits_dispatch == nullptr) return Hash64(bytes);
  return XXH3_64bits_dispatch(bytes.data(), bytes.size());
}

uint32_t Checksum32(std::string_view bytes) {
  return static_cast<uint32_t>(Checksum64(bytes));
}

uint32_t Checksum32(std::string_view first, std::string_view second) {
  const size_t size = first.size() + second.size();
  if (size > kMaxShortInput) return static_cast<uint32_t>(StreamedHash(first, second));
  std::array<char, kMaxShortInput> joined;  // NOLINT(*-member-init): only what is filled is read.
  first.copy(joined.data(), first.size());
  second.copy(joined.data() + first.size(), second.size());
  return Checksum32(std::string_view(joined.data(), size));
}

PartitionId PartitionOf(std::string_view key, uint32_t partitions) {
  KVD_CHECK(std::has_single_bit(partitions), "partitions must be a power of two");
  const int bits = std::countr_zero(partitions);
  if (bits == 0) return PartitionId{0};  // A shift by 64 is undefined.
  return PartitionId{static_cast<uint32_t>(Hash64(key) >> (64 - bits))};
}

}  // namespace kvd
