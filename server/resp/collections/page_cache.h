// The pages that this node has lately read or written. A page is used only if it agrees with its
// link, so it never has to be invalidated.
//
// Pure. Threading: confined to one thread at a time. The port derives a class with a lock.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "server/resp/collections/lru_map.h"
#include "server/resp/collections/page_format.h"

namespace kvd::resp {

class PageCache {
 public:
  virtual ~PageCache() = default;

  [[nodiscard]] std::optional<StoredPage> Find(std::string_view key, const PageLink& link);
  [[nodiscard]] bool Has(std::string_view key, const PageLink& link);

  // Replaces any other version of that page. nullptr removes it.
  void Put(std::string_view key, PartNumber number, PartBytes part);

  // Frees all pages of a key that has lost them. Otherwise they stay until the cache is full.
  virtual void Forget(std::string_view key);

  // Takes effect with the next Put().
  virtual void SetCapacity(size_t bytes) { capacity_ = bytes; }

 protected:
  // An entry without `part` is none. One without `page` is not decoded.
  [[nodiscard]] virtual StoredPage Load(std::string_view name);
  virtual void Store(std::string_view name, StoredPage entry);

 private:
  LruMap<StoredPage, /*kIsOrdered=*/true> entries_;
  size_t capacity_ = 0;
};

}  // namespace kvd::resp
