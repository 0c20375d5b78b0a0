// A hash, list, set, sorted set, stream or large string, decoded. common/collection_format.h says
// what its elements are, and how it is stored as one value. The root of a collection in pages is
//
//   PagedHead | size of a leaf u32 | next page number u64 | attributes | tops | unswept subtrees
//
// The attributes and the top of each sequence have a u32 length. A top is the body of an inner
// page, and an unswept subtree is a lone link (page_format.h). A hash has a seed, as a set does.
// The top of a stream's consumer groups comes last, if it has any. Such a stream may have no
// entries, and their top is then empty.
//
// Pure. Threading: as for a Sequence. A copy shares the elements.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/collection_format.h"
#include "common/status.h"
#include "server/resp/collections/page_format.h"
#include "server/resp/collections/sequence.h"

namespace kvd::resp {

using CollectionType = collection::Type;

class Collection {
 public:
  static constexpr size_t kMinPageBytes = 64;

  // What stores a collection in pages.
  struct Sealed {
    std::string root;
    std::vector<PageWrite> writes;  // By number.
  };

  // An empty one. `seed` decides the order of a set's members.
  Collection(CollectionType type, uint64_t seed);

  // Fails as collection::DecodeRoot() does, but takes the root of a collection in pages too.
  [[nodiscard]] static StatusOr<Collection> Decode(std::shared_ptr<const std::string> value);

  // REQUIRES: !is_paged().
  [[nodiscard]] std::string Encode() const;

  // `stamp` must differ from all that the key has had. A new record of more than `split_above`
  // becomes a split leaf. REQUIRES: is_paged(), it has items, and no page was missing.
  [[nodiscard]] Sealed Seal(uint64_t stamp, uint64_t split_above = UINT64_MAX) const;

  // See Sequence::UsePages().
  void UsePages(PageSource& source);

  // A copy that shares no stored page: in leaves of `page_bytes`, or one value if that is 0.
  // nullopt if a page is missing. `seed` is for a hash that gets pages.
  [[nodiscard]] std::optional<Collection> Rebuilt(size_t page_bytes, uint64_t seed) const;

  // Removes about `most` pages of the subtrees that earlier commits have trimmed off. Returns
  // whether there were any.
  bool Sweep(size_t most, PageSource& source);

  [[nodiscard]] CollectionType type() const { return type_; }
  [[nodiscard]] size_t size() const { return elements.size(); }
  [[nodiscard]] size_t page_bytes() const { return page_bytes_; }
  [[nodiscard]] size_t piece_bytes() const { return 8 * page_bytes_; }  // Large strings rely on it.
  [[nodiscard]] bool is_paged() const { return page_bytes_ != 0; }
  [[nodiscard]] bool has_stored_pages() const { return next_page_ > 1; }
  [[nodiscard]] PartNumber next_page() const { return next_page_; }

  // Its elements, and the records of its consumer groups.
  [[nodiscard]] size_t items() const { return size() + groups.size(); }

  // Whether its key is to be deleted. Only a stream exists without elements.
  [[nodiscard]] bool is_void() const { return size() == 0 && type_ != CollectionType::kStream; }

  // Its size as one value, in constant time.
  [[nodiscard]] size_t bytes() const;

  // The memory that it takes beside its value, when it was just decoded.
  [[nodiscard]] size_t footprint() const;

  // See Sequence::work().
  [[nodiscard]] size_t work() const { return elements.work() + by_score.work() + groups.work(); }

  std::string attributes;
  Sequence elements;
  Sequence by_score;  // Of a sorted set.
  Sequence groups;    // Of a stream.

 private:
  Collection(collection::Root root, std::shared_ptr<const std::string> origin, size_t page_bytes);

  [[nodiscard]] static std::optional<Collection> DecodePaged(
      const collection::PagedHead& head, const std::shared_ptr<const std::string>& value);
  [[nodiscard]] std::string Head() const;

  CollectionType type_;
  std::shared_ptr<const std::string> origin_;  // Owns the records that were decoded.
  size_t page_bytes_;
  uint64_t stored_pages_ = 0;
  PartNumber next_page_ = 1;
  bool has_large_values_ = false;
  std::vector<PageLink> unswept_;  // Those of level 0 go with the next commits.
};

}  // namespace kvd::resp
