#include "client/kvctl/replicate/page_merge.h"

#include <cstddef>

namespace kvd::kvctl {
namespace {

void AddPair(const EntryPair& pair, MergedPages& merged) {
  if (!pair.is_equal()) return merged.unequal.push_back(pair);
  if (pair.source != nullptr && pair.source->has_parts) return merged.undecided.push_back(pair);
  ++merged.equal;
}

}  // namespace

UnixMillis ExpiryTimeOf(const client::ScanEntry& entry) {
  return entry.expires ? entry.expires->at : 0;
}

EntryPair PairOf(const std::optional<client::ScanEntry>& source,
                 const std::optional<client::ScanEntry>& target) {
  return {source ? &*source : nullptr, target ? &*target : nullptr};
}

bool EntryPair::has_equal_values() const {
  return source->value == target->value && source->has_parts == target->has_parts &&
         source->root == target->root;
}

bool EntryPair::is_equal() const {
  if (source == nullptr || target == nullptr) return source == target;
  return has_equal_values() && ExpiryTimeOf(*source) == ExpiryTimeOf(*target);
}

MergedPages MergePages(const EntryPage& source, const EntryPage& target) {
  MergedPages merged;
  for (const EntryPage* page : {&source, &target}) {
    if (!page->is_last && (!merged.behind || page->entries.back().key < *merged.behind)) {
      merged.behind = page->entries.back().key;
    }
  }
  const auto entry_at = [&](const EntryPage& page, size_t index) -> const client::ScanEntry* {
    if (index == page.entries.size()) return nullptr;
    const client::ScanEntry& entry = page.entries[index];
    return merged.behind && entry.key > *merged.behind ? nullptr : &entry;
  };
  for (size_t in_source = 0, in_target = 0;;) {
    EntryPair pair{entry_at(source, in_source), entry_at(target, in_target)};
    if (pair.source == nullptr && pair.target == nullptr) return merged;
    if (pair.source != nullptr && pair.target != nullptr && pair.source->key != pair.target->key) {
      (pair.source->key < pair.target->key ? pair.target : pair.source) = nullptr;
    }
    if (pair.source != nullptr) ++in_source;
    if (pair.target != nullptr) ++in_target;
    AddPair(pair, merged);
  }
}

}  // namespace kvd::kvctl
