#include "server/storage/head_table.h"

#include <xxhash.h>

namespace kvd::storage {
namespace {

template <unsigned kBits>
constexpr uint64_t kLowBits = (uint64_t{1} << kBits) - 1;

}  // namespace

std::optional<StoredHead> HeadTable::Find(std::string_view key) const {
  if (entries_.empty()) return std::nullopt;
  const XXH128_hash_t hash = XXH3_128bits_withSeed(key.data(), key.size(), seed_);
  const auto found = entries_.find(hash.low64);
  if (found == entries_.end() || found->second.more_hash != (hash.high64 & kLowBits<16>)) return {};
  return found->second.head();
}

void HeadTable::Set(std::string_view key, const std::optional<StoredHead>& head, bool may_grow) {
  const bool is_large = head && head->bytes >= kMinValueBytes;
  if (entries_.empty() && !(is_large && may_grow)) return;
  const XXH128_hash_t hash = XXH3_128bits_withSeed(key.data(), key.size(), seed_);
  if (is_large && (may_grow || entries_.contains(hash.low64))) {
    const Entry entry{.more_hash = hash.high64 & kLowBits<16>,
                      .version = head->version & kLowBits<48>,
                      .expires_at = head->expires_at & kLowBits<42>,
                      .bytes = head->bytes & kLowBits<22>};
    if (entry.head() == *head) {
      entries_.insert_or_assign(hash.low64, entry);
      return;
    }
  }
  entries_.erase(hash.low64);
}

}  // namespace kvd::storage
