// Decides whether a collection is one value or has pages.
//
// Pure. Threading: a value.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "server/resp/collections/collection.h"

namespace kvd::resp {

struct Paging {
  // A root must fit one value, with two inner pages and what a trim has cut from others.
  static constexpr uint64_t kLeavesPerValue = 32;

  [[nodiscard]] bool gives_pages() const {
    return is_allowed && max_value_bytes >= kLeavesPerValue * Collection::kMinPageBytes;
  }

  [[nodiscard]] bool takes_large_values() const {
    return gives_pages() && max_large_bytes > max_value_bytes;
  }

  // Whether resp.max_value_bytes refuses strings and elements that would fit one value.
  [[nodiscard]] bool has_lower_limit() const { return max_large_bytes < max_value_bytes; }

  [[nodiscard]] uint64_t leaf_bytes() const {
    return std::min(page_bytes, max_value_bytes / kLeavesPerValue);
  }

  // The size of the leaves that it should have; 0: it should be one value.
  [[nodiscard]] size_t PageBytesFor(const Collection& of) const {
    if (of.type() == CollectionType::kString) return of.page_bytes();
    const uint64_t leaf = leaf_bytes();
    const uint64_t threshold =
        of.type() == CollectionType::kHash ? std::min(hashes_above, max_value_bytes) : 4 * leaf;
    if (of.is_paged()) return of.items() == 0 || of.bytes() < threshold / 2 ? 0 : of.page_bytes();
    // A single element gains nothing, and a short queue of large jobs often has just one.
    return gives_pages() && of.bytes() > (of.items() > 1 ? threshold : max_value_bytes) ? leaf : 0;
  }

  bool is_allowed = false;  // Whether keys may get parts.
  uint64_t page_bytes = 0;
  uint64_t hashes_above = 0;
  uint64_t max_value_bytes = 0;
  uint64_t max_large_bytes = 0;  // resp.max_value_bytes
};

}  // namespace kvd::resp
