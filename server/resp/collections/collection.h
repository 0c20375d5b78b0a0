// A hash, list, set, sorted set or stream, decoded. common/collection_format.h says what its
// elements are.
//
// Pure. Threading: as for a Sequence. A copy takes constant time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "common/collection_format.h"
#include "common/status.h"
#include "server/resp/collections/sequence.h"

namespace kvd::resp {

using CollectionType = collection::Type;

class Collection {
 public:
  // An empty one. `seed` decides the order of a set's members.
  Collection(CollectionType type, uint64_t seed);

  // Fails as collection::DecodeRoot() does.
  [[nodiscard]] static StatusOr<Collection> Decode(std::shared_ptr<const std::string> value);

  [[nodiscard]] std::string Encode() const;

  [[nodiscard]] CollectionType type() const { return type_; }
  [[nodiscard]] size_t size() const { return elements.size(); }

  // Whether its key is to be deleted. Only a stream exists without elements.
  [[nodiscard]] bool is_void() const { return size() == 0 && type_ != CollectionType::kStream; }

  // The size of Encode(), in constant time.
  [[nodiscard]] size_t bytes() const;

  // The memory that it takes beside its value, when it was just decoded.
  [[nodiscard]] size_t footprint() const;

  // See Sequence::work().
  [[nodiscard]] size_t work() const { return elements.work() + by_score.work(); }

  std::string attributes;
  Sequence elements;
  Sequence by_score;  // Of a sorted set.

 private:
  Collection(const collection::Root& root, std::shared_ptr<const std::string> origin);

  [[nodiscard]] std::string Head() const;

  CollectionType type_;
  std::shared_ptr<const std::string> origin_;  // Owns the records that were decoded.
};

}  // namespace kvd::resp
