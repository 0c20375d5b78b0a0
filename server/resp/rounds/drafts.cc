#include "server/resp/rounds/drafts.h"

#include <algorithm>
#include <functional>
#include <string>

#include "common/check.h"
#include "server/partition/edit.h"

namespace kvd::resp {
namespace {

partition::Edit EditOfTree(const node::KeyWrite& item) {
  auto edit = partition::DecodeEdit(item.value);
  KVD_CHECK(edit.has_value(), "the item of a tree has an edit");
  return *std::move(edit);
}

uint64_t ChangedBytesOf(const KeyTable::Tree& tree) {
  uint64_t bytes = 0;
  for (const PageWrite& page : tree.writes) bytes += page.part ? page.part->size() : 0;
  return bytes;
}

// Makes `edit` take its pages from `draft`.
std::string EncodeWithDraft(partition::Edit edit, Index draft) {
  using Kind = partition::PartChange::Kind;
  edit.draft = draft;
  if (edit.base == partition::Edit::Base::kNone) {
    edit.base = partition::Edit::Base::kDraft;
    edit.parts.clear();
  }
  for (partition::PartChange& change : edit.parts) {
    if (change.kind != Kind::kRemove) change = {change.number, Kind::kStaged};
  }
  return EncodeEdit(edit);
}

// Those that save most come first.
std::vector<Drafts::Choice> CandidatesForDrafts(std::span<const node::KeyWrite> items,
                                                std::span<const KeyTable::Tree> trees) {
  std::vector<Drafts::Choice> candidates;
  size_t item = 0;
  for (size_t tree = 0; tree < trees.size(); ++tree) {
    while (items[item].key != trees[tree].key) ++item;
    partition::Edit edit = EditOfTree(items[item]);
    const uint64_t page_bytes = ChangedBytesOf(trees[tree]);
    if (page_bytes == 0) continue;
    const size_t left = EncodeWithDraft(std::move(edit), /*draft=*/1).size();
    candidates.push_back({item, tree, page_bytes, items[item].value.size() - left});
  }
  std::ranges::stable_sort(candidates, std::greater<>(), &Drafts::Choice::saved_bytes);
  return candidates;
}

}  // namespace

std::optional<std::vector<Drafts::Choice>> Drafts::Choose(std::span<const node::KeyWrite> items,
                                                          std::span<const KeyTable::Tree> trees,
                                                          uint64_t max_bytes) {
  // What patches make is limited too. This leaves room for the roots.
  constexpr uint64_t kMaxPageBytes =
      partition::Mutation::kMaxPatchedBytes - partition::Mutation::kMaxBytes;
  uint64_t bytes = 0;
  uint64_t page_bytes = 0;
  for (const node::KeyWrite& item : items) bytes += item.bytes();
  for (const KeyTable::Tree& tree : trees) page_bytes += ChangedBytesOf(tree);
  const auto fits = [&] { return bytes <= max_bytes && page_bytes <= kMaxPageBytes; };
  std::vector<Choice> chosen;
  if (fits()) return chosen;
  for (const Choice& choice : CandidatesForDrafts(items, trees)) {
    chosen.push_back(choice);
    bytes -= choice.saved_bytes;
    page_bytes -= choice.page_bytes;
    if (fits()) return chosen;
  }
  return std::nullopt;
}

bool Drafts::HaveEnded(const Refusal& refusal) {
  const auto field = refusal.metadata.find("field");
  return field != refusal.metadata.end() && field->second == "draft";
}

Refusal Drafts::Interrupted() {
  return {.reason = Reason::kOverloaded,
          .message =
              "a large collection could not be sent ahead in time (timeouts.request); not written"};
}

void Drafts::Add(size_t item, std::vector<PageWrite> pages) {
  std::erase_if(pages, [](const PageWrite& page) { return page.part == nullptr; });
  unfinished_.push_back({item, std::move(pages)});
}

std::optional<node::KeyWrite> Drafts::Next() {
  if (unfinished_.empty()) return std::nullopt;
  Unfinished& draft = unfinished_.back();
  partition::Edit piece{.draft = draft.id};
  if (draft.id != 0) piece.base = partition::Edit::Base::kDraft;
  for (uint64_t bytes = 0; draft.sent < draft.pages.size(); ++draft.sent) {
    const PageWrite& page = draft.pages[draft.sent];
    bytes += partition::PartChange::kOverheadBytes + page.part->size();
    if (bytes > max_bytes_ / 2 && !piece.parts.empty()) break;
    piece.parts.push_back({page.number, partition::PartChange::Kind::kPut, *page.part});
  }
  return node::KeyWrite{items_[draft.item].key, node::KeyWrite::Action::kDraft, EncodeEdit(piece)};
}

void Drafts::OnWritten(Version version) {
  Unfinished& draft = unfinished_.back();
  node::KeyWrite& item = items_[draft.item];
  if (draft.id == 0) {
    draft.id = version;
    const partition::Edit empty{.base = partition::Edit::Base::kDraft, .draft = version};
    discards_.push_back({item.key, node::KeyWrite::Action::kDraft, EncodeEdit(empty)});
  }
  if (draft.sent < draft.pages.size()) return;
  item.value = EncodeWithDraft(EditOfTree(item), draft.id);
  unfinished_.pop_back();
}

}  // namespace kvd::resp
