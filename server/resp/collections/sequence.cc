#include "server/resp/collections/sequence.h"

#include <algorithm>
#include <array>
#include <utility>

namespace kvd::resp {
namespace {

// Of a stored page that is changed or removed.
constexpr size_t kWorkOfPage = 256;

// A queue is read at an end, and soon again next to it.
constexpr uint64_t kReadAheadAtEnds = 32U << 10U;

// Stands for a key in a missing page. It is long enough for every type.
constexpr std::array<char, 2 * collection::kNumberBytes> kGuessedKey = {};

Page& Unshared(std::shared_ptr<Page>& page) {
  if (page.use_count() > 1) page = std::make_shared<Page>(*page);
  return *page;
}

// Calls `visit` with the index of each child that has some of `ranks`, and with these ranks in it.
template <typename Visitor>
void ForChildrenIn(const Page& page, Ranks ranks, const Visitor& visit) {
  size_t begin = 0;
  for (size_t index = 0; index < page.children.size() && begin < ranks.end; ++index) {
    const size_t end = begin + page.children[index].link.count;
    if (end > ranks.begin) {
      visit(index, Ranks{std::max(ranks.begin, begin) - begin, std::min(ranks.end, end) - begin});
    }
    begin = end;
  }
}

struct PlaceInChild {
  size_t index;
  size_t rank;
};

// Between two children, the separator decides.
PlaceInChild PlaceToInsert(const Subtree& tree, size_t rank, std::string_view key) {
  const std::vector<Subtree>& children = tree.page->children;
  if (rank == tree.link.count) return {children.size() - 1, children.back().link.count};
  size_t index = 0;
  while (rank >= children[index].link.count) rank -= children[index++].link.count;
  if (rank > 0 || index == 0 || key >= children[index].separator) return {index, rank};
  return {index - 1, children[index - 1].link.count};
}

void PrefetchAround(std::span<const Subtree> children, size_t index, uint64_t bytes,
                    PageSource& source) {
  for (size_t distance = 1; distance < children.size(); ++distance) {
    for (const size_t near : {index + distance, index - distance}) {
      if (near >= children.size() || children[near].page != nullptr) continue;
      const PageLink& link = children[near].link;
      if (link.page_bytes() > bytes || link.is_split()) return;
      bytes -= link.page_bytes();
      source.Prefetch(link);
    }
  }
}

}  // namespace

Sequence::Sequence(Subtree top, size_t page_bytes)
    : top_(std::move(top)), page_bytes_(page_bytes), first_top_(top_.page) {}

Sequence Sequence::WithoutLargeValues() const {
  Sequence copy = *this;
  copy.omits_large_values_ = true;
  return copy;
}

const Page* Sequence::Open(const Page& parent, size_t index, uint64_t read_ahead) const {
  const Subtree& child = parent.children[index];
  if (child.page != nullptr) return child.page.get();
  if (const Page* stored = source_->Find(child.link)) return stored;
  if (child.link.level > 0) read_ahead = 0;
  PrefetchAround(parent.children, index, std::max(read_ahead, source_->read_ahead()), *source_);
  return nullptr;
}

Page* Sequence::Own(Page& parent, size_t index) {
  std::shared_ptr<Page>& page = parent.children[index].page;
  if (page != nullptr) return &Unshared(page);
  if (const Page* stored = Open(parent, index)) {
    page = std::make_shared<Page>(*stored);
    parent.children[index].link.piece_bytes = 0;  // Only in a forged tree was it set.
    work_ += kWorkOfPage;
  }
  return page.get();
}

void Sequence::Visit(Ranks ranks, OnRecords take) const {
  ranks.end = std::min(ranks.end, size());
  if (ranks.begin >= ranks.end) return;
  const bool is_at_one_end = (ranks.begin == 0) != (ranks.end == size());
  VisitPage(*top_.page, ranks, is_at_one_end ? kReadAheadAtEnds : 0, take);
}

void Sequence::VisitPage(const Page& page, Ranks ranks, uint64_t read_ahead, OnRecords take) const {
  if (page.children.empty())
    return take(std::span(page.records).subspan(ranks.begin, ranks.size()));
  ForChildrenIn(page, ranks, [&](size_t index, Ranks part) {
    const PageLink& link = page.children[index].link;
    const bool is_joined = link.is_split() && !omits_large_values_;
    if (const Page* child = is_joined ? source_->FindWhole(link) : Open(page, index, read_ahead))
      VisitPage(*child, part, read_ahead, take);
  });
}

Element Sequence::At(size_t rank) const {
  Element element{{kGuessedKey.data(), kGuessedKey.size()}};
  Visit({rank, rank + 1}, [&](auto records) { element = collection::ElementOf(records.front()); });
  return element;
}

std::vector<Element> Sequence::Read(Ranks ranks) const {
  std::vector<Element> elements;
  elements.reserve(std::min(ranks.size(), size()));
  Visit(ranks, [&](auto records) {
    for (const std::string_view record : records) elements.push_back(collection::ElementOf(record));
  });
  return elements;
}

void Sequence::AppendTo(std::string& out) const {
  Visit({0, size()}, [&](auto records) {
    for (const std::string_view record : records) out += record;
  });
}

size_t Sequence::BytesWithin(const Subtree& tree, Ranks ranks) const {
  if (ranks.size() == tree.link.count) return tree.link.bytes;
  if (tree.link.level == 0 || ranks.size() == 0) return 0;
  const Page* page = tree.page != nullptr ? tree.page.get() : source_->Find(tree.link);
  if (page == nullptr) return 0;
  size_t within = 0;
  ForChildrenIn(*page, ranks, [&](size_t index, Ranks part) {
    within += BytesWithin(page->children[index], part);
  });
  return within;
}

Sequence::Location Sequence::Locate(std::string_view key) const {
  const Page* page = top_.page.get();
  const PageLink* link = &top_.link;
  size_t rank = 0;
  while (!page->children.empty()) {
    const auto later = std::span(page->children).subspan(1);
    const size_t index =
        std::ranges::upper_bound(later, key, {}, &Subtree::separator) - later.begin();
    for (const Subtree& child : std::span(page->children).first(index)) rank += child.link.count;
    link = &page->children[index].link;
    page = Open(*page, index);
    if (page == nullptr) return {rank};
  }
  const auto key_of = [](std::string_view record) { return collection::ElementOf(record).key; };
  const auto found = std::ranges::lower_bound(page->records, key, {}, key_of);
  rank += found - page->records.begin();
  if (found == page->records.end() || key_of(*found) != key) return {rank};
  const size_t omitted = link->is_split() ? link->bytes - found->size() : 0;
  return {rank, collection::ElementOf(*found).value, omitted};
}

std::optional<std::string_view> Sequence::Find(std::string_view key) const {
  const auto [rank, value, omitted] = Locate(key);
  return omitted > 0 ? At(rank).value : value;
}

std::optional<size_t> Sequence::SizeOfValue(std::string_view key) const {
  const auto [rank, value, omitted] = Locate(key);
  return value ? std::optional(value->size() + omitted) : std::nullopt;
}

bool Sequence::Put(const Element& element) {
  const auto [rank, value, omitted] = Locate(element.key);
  if (value == element.value && omitted == 0) return false;
  if (value) Erase({rank, rank + 1});
  Insert(rank, element);
  return !value;
}

bool Sequence::Remove(std::string_view key) {
  const auto [rank, value, omitted] = Locate(key);
  if (value) Erase({rank, rank + 1});
  return value.has_value();
}

std::string_view Sequence::NewRecord(const Element& element) {
  if (inserted_ == nullptr) inserted_ = std::make_shared<std::forward_list<std::string>>();
  const std::string_view record = inserted_->emplace_front(collection::RecordOf(element));
  work_ += sizeof(std::string) + sizeof(std::string_view) + record.size();
  largest_ = std::max(largest_, record.size());
  return record;
}

void Sequence::Replace(size_t rank, const Element& element) {
  Unshared(top_.page);
  ReplaceIn(top_, rank, NewRecord(element));
}

void Sequence::ReplaceIn(Subtree& tree, size_t rank, std::string_view record) {
  Page& page = *tree.page;
  if (rank < page.records.size()) page.records[rank] = record;
  ForChildrenIn(page, {rank, rank + 1}, [&](size_t index, Ranks part) {
    if (Own(page, index) != nullptr) ReplaceIn(page.children[index], part.begin, record);
  });
  Recount(tree);
}

void Sequence::Insert(size_t rank, const Element& element) {
  const std::string_view record = NewRecord(element);
  const Growth growth = rank >= size() ? Growth::kBack
                        : rank == 0    ? Growth::kFront
                                       : Growth::kWithin;
  const Insertion insertion{collection::ElementOf(record).key, record, growth};
  Unshared(top_.page);
  if (!InsertInto(top_, std::min(rank, size()), insertion)) return;
  while (NeedsSplit(top_, page_bytes_)) {
    top_ = ParentOf(std::move(top_));
    SplitChild(*top_.page, 0, page_bytes_, growth);
  }
  if (!FitsRoot(*top_.page, page_bytes_)) top_ = ParentOf(std::move(top_));
}

// Returns whether the page of `tree` itself has grown.
bool Sequence::InsertInto(Subtree& tree, size_t rank, const Insertion& insertion) {
  Page* page = tree.page.get();
  bool has_grown = page != nullptr;
  if (page != nullptr && tree.link.level == 0) {
    page->records.insert(IteratorAt(page->records, rank), insertion.record);
  } else if (page != nullptr && !AddLeafAtEnd(*page, insertion)) {
    const size_t children = page->children.size();
    const PlaceInChild place = PlaceToInsert(tree, rank, insertion.key);
    if (page->children[place.index].link.is_split()) {
      AddLeafBeside(*page, place.index, /*is_behind=*/place.rank > 0, insertion);
    } else if (Own(*page, place.index);
               InsertInto(page->children[place.index], place.rank, insertion)) {
      SplitChild(*page, place.index, page_bytes_, insertion.growth);
    }
    has_grown = page->children.size() > children;
  }
  ++tree.link.count;
  tree.link.bytes += insertion.record.size();
  return has_grown;
}

// A push beside a full leaf neither reads nor writes that leaf.
bool Sequence::AddLeafAtEnd(Page& parent, const Insertion& insertion) const {
  std::vector<Subtree>& leaves = parent.children;
  const bool is_back = insertion.growth == Growth::kBack;
  const PageLink& end = (is_back ? leaves.back() : leaves.front()).link;
  const bool is_push = end.content == Content::kListElements
                           ? insertion.growth != Growth::kWithin
                           : end.content == Content::kEntries && is_back;
  if (!is_push || end.level > 0 || end.bytes + insertion.record.size() <= page_bytes_) return false;
  Subtree leaf = BuildTree(end.content, {insertion.record}, page_bytes_);
  leaf.separator = insertion.key;
  leaves.insert(is_back ? leaves.end() : leaves.begin(), std::move(leaf));
  return true;
}

// The child at `index` is a split leaf.
void Sequence::AddLeafBeside(Page& parent, size_t index, bool is_behind,
                             const Insertion& insertion) const {
  Subtree& split = parent.children[index];
  const Page* page = split.link.content != Content::kListElements ? Open(parent, index) : nullptr;
  const std::string_view key = page != nullptr ? collection::ElementOf(page->records[0]).key : "";
  Subtree leaf = BuildTree(split.link.content, {insertion.record}, page_bytes_);
  leaf.separator = is_behind ? SeparatorBetween(key, insertion.key)
                             : std::exchange(split.separator, SeparatorBetween(insertion.key, key));
  parent.children.insert(IteratorAt(parent.children, index + (is_behind ? 1 : 0)), std::move(leaf));
}

void Sequence::Erase(Ranks ranks) {
  ranks.end = std::min(ranks.end, size());
  if (ranks.begin >= ranks.end) return;
  Unshared(top_.page);
  EraseFrom(top_, ranks);
  LowerTop();
}

void Sequence::EraseFrom(Subtree& tree, Ranks ranks) {
  if (tree.page == nullptr) {
    tree.link.count -= ranks.size();
    return;
  }
  if (tree.link.level == 0) {
    std::vector<std::string_view>& records = tree.page->records;
    records.erase(IteratorAt(records, ranks.begin), IteratorAt(records, ranks.end));
    work_ += ranks.size() * sizeof(std::string_view);
  } else {
    EraseFromChildren(*tree.page, ranks);
  }
  Recount(tree);
}

// Only the children at the two ends of `ranks` are opened.
void Sequence::EraseFromChildren(Page& parent, Ranks ranks) {
  std::vector<Subtree>& children = parent.children;
  size_t first = children.size();
  Ranks gone;
  ForChildrenIn(parent, ranks, [&](size_t index, Ranks part) {
    first = std::min(first, index);
    if (part.size() == children[index].link.count) {
      Drop(children[index]);
      gone = {index - gone.size(), index + 1};
    } else {
      Own(parent, index);
      EraseFrom(children[index], part);
    }
  });
  children.erase(IteratorAt(children, gone.begin), IteratorAt(children, gone.end));
  MergeIfSparse(parent, first + 1);
  MergeIfSparse(parent, first);
}

void Sequence::MergeIfSparse(Page& parent, size_t index) {
  const std::vector<Subtree>& children = parent.children;
  if (index >= children.size() || children[index].page == nullptr) return;
  if (FillOf(children[index]) > page_bytes_ / 3) return;
  if (index + 1 < children.size() && MergeWithNext(parent, index)) return;
  if (index > 0) MergeWithNext(parent, index - 1);
}

// The merged page keeps some room, or the next insertion would split it again.
bool Sequence::MergeWithNext(Page& parent, size_t index) {
  const size_t room = page_bytes_ * 3 / 4;
  Subtree& left = parent.children[index];
  const Subtree& right = parent.children[index + 1];
  const bool are_leaves = left.link.level == 0;
  if (are_leaves && left.link.bytes + right.link.bytes > room) return false;
  const Page* first = Open(parent, index);
  const Page* second = Open(parent, index + 1);
  if (first == nullptr || second == nullptr) return false;
  const size_t fill = FillOf(first->children) + FillOf(second->children);
  if (!are_leaves && fill + right.separator.size() / 2 > room) return false;
  Own(parent, index);
  AppendPage(left, *second, right.separator);
  NoteDropped({.number = right.link.number});
  parent.children.erase(IteratorAt(parent.children, index + 1));
  return true;
}

// A single leaf stays below the top, because a root holds no records.
void Sequence::LowerTop() {
  if (size() == 0) top_.link.level = 0;
  while (top_.link.level > 1 && top_.page->children.size() == 1) {
    const Page* only = Open(*top_.page, 0);
    if (only == nullptr || !FitsRoot(*only, page_bytes_)) return;
    Own(*top_.page, 0);
    Subtree child = std::move(top_.page->children.front());
    NoteDropped({.number = std::exchange(child.link.number, 0)});
    child.page->stored = {};
    top_ = std::move(child);
  }
}

void Sequence::Drop(const Subtree& tree) {
  if (tree.page == nullptr) return NoteDropped(tree.link);
  NoteDropped({.number = tree.link.number});
  for (const Subtree& child : tree.page->children) Drop(child);
}

void Sequence::NoteDropped(const PageLink& link) {
  if (link.number == 0) return;
  if (dropped_ == nullptr || dropped_->size() != dropped_count_) {
    const std::span<const PageLink> own = dropped();
    dropped_ = std::make_shared<std::vector<PageLink>>(own.begin(), own.end());
  }
  dropped_->push_back(link);
  ++dropped_count_;
  work_ += kWorkOfPage;
}

std::span<const PageLink> Sequence::dropped() const {
  if (dropped_ == nullptr) return {};
  return {dropped_->data(), dropped_count_};
}

}  // namespace kvd::resp
