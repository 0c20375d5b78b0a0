// How pages are stored, each as a part of its collection's key:
//
//   part   format u8 | number u64 | stamp u64 | body
//   body   content u8 | level u8 | the records of a leaf, or for each child: link | separator
//   link   number | stamp u64 | count, or for a split leaf 0 and the size of a piece | bytes
//
// The other numbers of a link, and the length before a separator, are varints. Nothing depends on
// the key's name or version, so tools copy parts as they are.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/bytes.h"
#include "server/resp/collections/page.h"

namespace kvd::resp {

using PartBytes = std::shared_ptr<const std::string>;

// What a leaf has beside its records.
inline constexpr size_t kPageHeadBytes = 19;

// A decoded part. It is never changed.
struct StoredPage {
  PageLink link;
  std::shared_ptr<const Page> page;
  PartBytes part;  // Owns the bytes of `page`.
};

// These check all that commands rely on, and return nullopt if something is malformed.
[[nodiscard]] std::optional<StoredPage> DecodePage(PartBytes part);
[[nodiscard]] std::optional<Subtree> DecodePageBody(std::string_view body);

// Whether `part` has the number and the stamp of `link`.
[[nodiscard]] bool HasStampOf(const PageLink& link, std::string_view part);

// The split `leaf` with this record. nullopt if that is malformed. Without `has_value`, the record
// may end behind its key.
[[nodiscard]] std::optional<StoredPage> DecodeSplitLeaf(const PageLink& leaf, std::string record,
                                                        bool has_value);

// A link outside of a page has its content and level before it.
void WriteLoneLink(const PageLink& link, ByteWriter& out);
[[nodiscard]] std::optional<PageLink> ReadLoneLink(ByteReader& in);

struct PageWrite {
  PartNumber number = 0;
  PartBytes part = nullptr;      // nullptr: it is removed.
  std::string_view before = {};  // Empty for a new page.
};

// Encodes the changed pages of one commit.
struct PageWriter {
  // Adds the changed pages below `tree` to `writes`. REQUIRES: it has its page.
  void WriteBody(const Subtree& tree, ByteWriter& out);

  // Adds its own page too, if that has changed.
  [[nodiscard]] PageLink Write(const Subtree& tree);

  [[nodiscard]] PageLink WriteSplit(PageLink leaf, std::string_view record);

  uint64_t stamp = 0;
  PartNumber next_number = 1;
  uint64_t split_above = UINT64_MAX;  // The size of a record.
  uint64_t piece_bytes = 0;
  std::vector<PageWrite> writes = {};
  bool has_split = false;
};

}  // namespace kvd::resp
