// The nodes of a counted B+tree, and what can be done with one or two of them. Leaves hold records.
// An inner page knows the number and the size of the records below each child.
//
// Pure. Threading: values. A page that is shared is not changed.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "common/collection_format.h"
#include "common/parts.h"

namespace kvd::resp {

// What the records of a tree are, see common/collection_format.h. These numbers are stored.
enum class Content : uint8_t {
  kFields = 0,  // In pages, their keys are those of a set.
  kListElements = 1,
  kMembers = 2,
  kScores = 3,
  kEntries = 4,
  kRanking = 5,
  kGroups = 6,
};

// What a parent says of a page. A stored page that agrees is the right one, wherever it comes from.
struct PageLink {
  // About the size of the page itself.
  [[nodiscard]] uint64_t page_bytes() const { return level == 0 ? bytes : 4096; }

  // Whether it is a leaf of one large record, which is stored in pieces and is never changed.
  [[nodiscard]] bool is_split() const { return piece_bytes != 0; }

  // Of a leaf: the number of its parts, which are consecutive.
  [[nodiscard]] uint64_t parts() const { return is_split() ? (bytes - 1) / piece_bytes + 1 : 1; }

  // A piece is stored like a list's leaf with one element.
  [[nodiscard]] PageLink Piece(uint64_t index) const {
    const uint64_t size = std::min(piece_bytes, bytes - index * piece_bytes);
    return {
        Content::kListElements, 0, number + index, stamp, 1, collection::kRecordHeadBytes + size};
  }

  friend bool operator==(const PageLink&, const PageLink&) = default;

  Content content = Content::kFields;
  uint8_t level = 0;      // 0: a leaf.
  PartNumber number = 0;  // 0: it is not stored yet.
  uint64_t stamp = 0;     // Drawn by the commit that has last changed it.
  uint64_t count = 0;     // Of the records in it or below it.
  uint64_t bytes = 0;
  uint64_t piece_bytes = 0;
};

struct Page;

struct Subtree {
  PageLink link;

  // Above all keys before the subtree, and not above its own. That of a first child has no meaning.
  std::string_view separator = {};
  std::shared_ptr<Page> page = nullptr;  // nullptr: it is as it is stored.
};

// Owns none of its bytes. Only the top of a tree may be empty.
struct Page {
  std::vector<std::string_view> records = {};
  std::vector<Subtree> children = {};
  std::string_view stored = {};  // The part from which it was decoded, before any change.
};

// Where a tree grows. A split at one of its ends leaves a full page behind.
enum class Growth : uint8_t { kFront, kWithin, kBack };

// The shortest prefix of `key` that is above `before`.
[[nodiscard]] std::string_view SeparatorBetween(std::string_view before, std::string_view key);

// How much of a leaf's size `children` take. An inner page may be twice as large as a leaf.
[[nodiscard]] size_t FillOf(const std::vector<Subtree>& children);

// Whether the separators of `top` are short enough for a root, which must fit one value. If not, it
// gets a parent with no other child, and so becomes a page of its own.
[[nodiscard]] bool FitsRoot(const Page& top, size_t page_bytes);

// REQUIRES for the rest: the subtrees have their `page`, and do not share it.
[[nodiscard]] size_t FillOf(const Subtree& tree);
[[nodiscard]] bool NeedsSplit(const Subtree& tree, size_t page_bytes);

// Sets the count and bytes of the link.
void Recount(Subtree& tree);

// Splits that child until none of its pieces needs it.
void SplitChild(Page& parent, size_t index, size_t page_bytes, Growth growth);

// A new page whose only child is `tree`, which may be shared.
[[nodiscard]] Subtree ParentOf(Subtree tree);

// Appends the page that follows `left`, and has this separator.
void AppendPage(Subtree& left, const Page& right, std::string_view separator);

// A tree of full pages.
[[nodiscard]] Subtree BuildTree(Content content, std::vector<std::string_view> records,
                                size_t page_bytes);

template <typename Item>
[[nodiscard]] auto IteratorAt(std::vector<Item>& items, size_t index) {
  return items.begin() + static_cast<ptrdiff_t>(index);
}

}  // namespace kvd::resp
