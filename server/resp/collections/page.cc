#include "server/resp/collections/page.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace kvd::resp {
namespace {

size_t FillOfItem(std::string_view record) {
  return record.size();
}

size_t FillOfItem(const Subtree& child) {
  constexpr size_t kUsualLinkBytes = 16;
  return (kUsualLinkBytes + child.separator.size()) / 2;
}

std::string_view SeparatorAt(const std::vector<std::string_view>& records, size_t index) {
  if (index == 0) return {};
  return SeparatorBetween(collection::ElementOf(records[index - 1]).key,
                          collection::ElementOf(records[index]).key);
}

std::string_view SeparatorAt(const std::vector<Subtree>& children, size_t index) {
  return children[index].separator;
}

// A new subtree of the records or children from `begin` to `end`.
template <auto kItems>
Subtree PieceOf(const Subtree& whole, size_t begin, size_t end) {
  auto& items = *whole.page.*kItems;
  Subtree piece{
      {whole.link.content, whole.link.level}, SeparatorAt(items, begin), std::make_shared<Page>()};
  (*piece.page.*kItems).assign(IteratorAt(items, begin), IteratorAt(items, end));
  Recount(piece);
  return piece;
}

// The end of the items from `begin` on that fit `fill`, or of the `least` first ones.
template <typename Item>
size_t EndOfPiece(const std::vector<Item>& items, size_t begin, size_t fill, size_t least) {
  size_t end = begin;
  for (size_t taken = 0; end < items.size(); ++end) {
    taken += FillOfItem(items[end]);
    if (taken > fill && end >= begin + least) break;
  }
  return end;
}

// With two children in each inner page, long separators cannot make a tree deep.
size_t LeastItemsOf(const Subtree& tree) {
  return tree.link.level == 0 ? 1 : 2;
}

template <auto kItems>
Subtree SplitOffRight(Subtree& left, Growth growth) {
  auto& items = *left.page.*kItems;
  const size_t least = LeastItemsOf(left);
  size_t cut = growth == Growth::kFront ? 1 : items.size() - 1;
  if (growth == Growth::kWithin) {
    cut = std::min(EndOfPiece(items, 0, FillOf(left) / 2, least), items.size() - least);
  }
  Subtree right = PieceOf<kItems>(left, cut, items.size());
  items.resize(cut);
  Recount(left);
  return right;
}

template <auto kItems>
Subtree SplitIntoFullPages(const Subtree& whole, size_t page_bytes) {
  const auto& items = *whole.page.*kItems;
  Subtree parent = ParentOf(whole);
  parent.page->children.clear();
  for (size_t begin = 0; begin < items.size();) {
    const size_t end = EndOfPiece(items, begin, page_bytes, LeastItemsOf(whole));
    parent.page->children.push_back(PieceOf<kItems>(whole, begin, end));
    begin = end;
  }
  return parent;
}

}  // namespace

std::string_view SeparatorBetween(std::string_view before, std::string_view key) {
  return key.substr(0, std::ranges::mismatch(before, key).in2 - key.begin() + 1);
}

size_t FillOf(const std::vector<Subtree>& children) {
  size_t fill = 0;
  for (const Subtree& child : children) fill += FillOfItem(child);
  return fill;
}

bool FitsRoot(const Page& top, size_t page_bytes) {
  constexpr size_t kMaxLeaves = 8;  // Two such tops are half of Paging::kLeavesPerValue.
  size_t bytes = 0;
  for (size_t at = 1; at < top.children.size(); ++at) bytes += top.children[at].separator.size();
  return bytes <= kMaxLeaves * page_bytes;
}

size_t FillOf(const Subtree& tree) {
  return tree.link.level == 0 ? tree.link.bytes : FillOf(tree.page->children);
}

bool NeedsSplit(const Subtree& tree, size_t page_bytes) {
  const size_t items = tree.page->records.size() + tree.page->children.size();
  return items >= 2 * LeastItemsOf(tree) && FillOf(tree) > page_bytes;
}

void Recount(Subtree& tree) {
  uint64_t count = tree.page->records.size();
  uint64_t bytes = 0;
  for (const std::string_view record : tree.page->records) bytes += record.size();
  for (const Subtree& child : tree.page->children) {
    count += child.link.count;
    bytes += child.link.bytes;
  }
  tree.link.count = count;
  tree.link.bytes = bytes;
}

void SplitChild(Page& parent, size_t index, size_t page_bytes, Growth growth) {
  Subtree& left = parent.children[index];
  if (!NeedsSplit(left, page_bytes)) return;
  Subtree right = left.link.level == 0 ? SplitOffRight<&Page::records>(left, growth)
                                       : SplitOffRight<&Page::children>(left, growth);
  if (FillOf(right) > FillOf(left)) {  // The stored page is patched into the larger piece.
    std::swap(left.link.number, right.link.number);
    std::swap(left.page->stored, right.page->stored);
  }
  parent.children.insert(IteratorAt(parent.children, index + 1), std::move(right));
  SplitChild(parent, index + 1, page_bytes, Growth::kWithin);
  SplitChild(parent, index, page_bytes, Growth::kWithin);
}

Subtree ParentOf(Subtree tree) {
  Subtree parent{.link = {tree.link.content, static_cast<uint8_t>(tree.link.level + 1)},
                 .page = std::make_shared<Page>()};
  parent.page->children.push_back(std::move(tree));
  Recount(parent);
  return parent;
}

void AppendPage(Subtree& left, const Page& right, std::string_view separator) {
  Page& page = *left.page;
  const size_t seam = page.children.size();
  std::ranges::copy(right.records, std::back_inserter(page.records));
  std::ranges::copy(right.children, std::back_inserter(page.children));
  if (left.link.level > 0) page.children[seam].separator = separator;
  Recount(left);
}

Subtree BuildTree(Content content, std::vector<std::string_view> records, size_t page_bytes) {
  Subtree top{.link = {content}, .page = std::make_shared<Page>(Page{std::move(records)})};
  Recount(top);
  if (NeedsSplit(top, page_bytes)) top = SplitIntoFullPages<&Page::records>(top, page_bytes);
  while (NeedsSplit(top, page_bytes)) top = SplitIntoFullPages<&Page::children>(top, page_bytes);
  if (!FitsRoot(*top.page, page_bytes)) top = ParentOf(std::move(top));
  return top;
}

}  // namespace kvd::resp
