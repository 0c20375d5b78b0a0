#include "client/kvctl/replicate/page_merge.h"

#include <cstddef>

namespace kvd::kvctl {

UnixMillis ExpiryTimeOf(const client::ScanEntry& entry) {
  return entry.expires ? entry.expires->at : 0;
}

bool EntryPair::is_equal() const {
  if (source == nullptr || target == nullptr) return source == target;
  return source->value == target->value && ExpiryTimeOf(*source) == ExpiryTimeOf(*target);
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
    if (pair.is_equal()) {
      ++merged.equal;
    } else {
      merged.unequal.push_back(pair);
    }
  }
}

}  // namespace kvd::kvctl
