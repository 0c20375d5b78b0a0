#include "server/resp/collections/page_cache.h"

#include <string>
#include <utility>

#include "common/bytes.h"

namespace kvd::resp {
namespace {

// It begins with the key's length, so it is no prefix of another key's pages.
std::string PrefixOfPages(std::string_view key) {
  return ByteWriter().String(key).Take();
}

std::string NameOfPage(std::string_view key, PartNumber number) {
  return ByteWriter(PrefixOfPages(key)).U64(number).Take();
}

}  // namespace

// Leaves are decoded at each use. That is quick, and many more of them fit.
std::optional<StoredPage> PageCache::Find(std::string_view key, const PageLink& link) {
  const std::string name = NameOfPage(key, link.number);
  std::optional<StoredPage> found = Load(name);
  if (found->part == nullptr || !HasStampOf(link, *found->part)) return std::nullopt;
  if (found->page == nullptr) {
    found = DecodePage(found->part);
    if (found && link.level > 0) Store(name, *found);
  }
  if (found && found->link != link) found.reset();
  return found;
}

bool PageCache::Has(std::string_view key, const PageLink& link) {
  const PartBytes part = Load(NameOfPage(key, link.number)).part;
  return part != nullptr && HasStampOf(link, *part);
}

void PageCache::Put(std::string_view key, PartNumber number, PartBytes part) {
  Store(NameOfPage(key, number), {{}, nullptr, std::move(part)});
}

void PageCache::Forget(std::string_view key) {
  entries_.RemovePrefix(PrefixOfPages(key));
}

StoredPage PageCache::Load(std::string_view name) {
  const StoredPage* entry = entries_.Find(name);
  return entry != nullptr ? *entry : StoredPage();
}

void PageCache::Store(std::string_view name, StoredPage entry) {
  constexpr size_t kBytesOfAllocations = 160;
  if (entry.part == nullptr) return entries_.Remove(name);
  const size_t children = entry.page != nullptr ? entry.page->children.capacity() : 0;
  const size_t bytes = kBytesOfAllocations + entry.part->capacity() + children * sizeof(Subtree);
  entries_.Put(name, std::move(entry), bytes, capacity_);
}

}  // namespace kvd::resp
