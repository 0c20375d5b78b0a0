#include "server/resp/rounds/changed_pages.h"

#include <cstdint>

namespace kvd::resp {
namespace {

// Less than cuts a pass short, see PageTable.
constexpr uint64_t kMostChangedBytes = uint64_t{2} << 20U;

const Collection* StoredTreeIn(KeyTable::Slot& slot) {
  Value& value = slot.stored;
  const bool is_tree = slot.has_parts && value.is_set() && value.is_paged() && value.Decode().ok();
  return is_tree ? value.collection() : nullptr;
}

}  // namespace

void ChangedPages::Remember(std::string_view key, KeyTable& table) {
  const Collection* stored = StoredTreeIn(table.At(key));
  if (stored == nullptr) return;
  Tree& tree = trees_.try_emplace(key, Tree{.first_new = stored->next_page()}).first->second;
  table.pages()->Of(key).AddStampsTo(tree.stamps);
}

bool ChangedPages::AskFor(KeyTable& table, PageCache& cache) const {
  table.BeginPass();
  for (const auto& [key, tree] : trees_) {
    KeyTable::Slot& slot = table.At(key);
    const Collection* stored = StoredTreeIn(slot);
    if (stored == nullptr) continue;
    PageSource& source = table.PagesOf(slot, cache);
    for (const Sequence* sequence : {&stored->elements, &stored->by_score, &stored->groups}) {
      if (sequence->size() > 0) tree.AskBelow(*sequence->top().page, source, *table.pages());
    }
  }
  return table.pages() == nullptr || table.pages()->used_bytes() < kMostChangedBytes;
}

void ChangedPages::Tree::AskBelow(const Page& parent, PageSource& source,
                                  const PageTable& pages) const {
  for (const Subtree& child : parent.children) {
    if (pages.used_bytes() >= kMostChangedBytes) return;
    const auto known = stamps.find(child.link.number);
    const bool has_changed =
        known != stamps.end() ? known->second != child.link.stamp : child.link.number >= first_new;
    if (!has_changed) continue;
    if (const Page* page = source.Find(child.link)) AskBelow(*page, source, pages);
  }
}

}  // namespace kvd::resp
