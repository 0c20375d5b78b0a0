#include "server/resp/collections/collection.h"

#include <utility>

namespace kvd::resp {

Collection::Collection(CollectionType type, uint64_t seed) : type_(type) {
  if (type == CollectionType::kSet || type == CollectionType::kSortedSet) {
    attributes = collection::NumberKey(seed);
  } else if (type == CollectionType::kStream) {
    attributes = collection::StreamAttributes().Encode();
  }
}

Collection::Collection(const collection::Root& root, std::shared_ptr<const std::string> origin)
    : attributes(root.attributes),
      elements(root.records),
      by_score(root.records_by_score),
      type_(root.type),
      origin_(std::move(origin)) {}

StatusOr<Collection> Collection::Decode(std::shared_ptr<const std::string> value) {
  KVD_ASSIGN_OR_RETURN(const collection::Root root, collection::DecodeRoot(*value));
  return Collection(root, std::move(value));
}

std::string Collection::Head() const {
  return collection::EncodeHead(type_, attributes, size());
}

std::string Collection::Encode() const {
  std::string value = Head();
  value.reserve(bytes());
  elements.AppendTo(value);
  by_score.AppendTo(value);
  return value;
}

size_t Collection::bytes() const {
  return Head().size() + elements.bytes() + by_score.bytes();
}

size_t Collection::footprint() const {
  return sizeof *this + (elements.size() + by_score.size()) * sizeof(std::string_view);
}

}  // namespace kvd::resp
