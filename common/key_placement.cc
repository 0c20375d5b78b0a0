#include "common/key_placement.h"

#include "common/hash.h"

namespace kvd {
namespace {

constexpr Index kBaseKnowsTags = Index{1} << 63U;

}  // namespace

std::optional<std::string_view> KeyTagOf(std::string_view key) {
  const size_t open = key.find('{');
  if (open == std::string_view::npos) return std::nullopt;
  const size_t close = key.find('}', open);
  if (close == std::string_view::npos || close == open + 1) return std::nullopt;
  return key.substr(open + 1, close - open - 1);
}

std::optional<std::string_view> KeyPlacement::TagOf(std::string_view key) const {
  return tags ? KeyTagOf(key) : std::nullopt;
}

PartitionId KeyPlacement::PartitionOf(std::string_view key) const {
  return kvd::PartitionOf(TagOf(key).value_or(key), partitions);
}

std::optional<PartitionId> KeyPlacement::PartitionOfPrefix(std::string_view prefix) const {
  if (!TagOf(prefix)) return std::nullopt;
  return PartitionOf(prefix);
}

Index KeyPlacement::BaseFromIndex(std::string_view key, Index index) const {
  return TagOf(key) ? index | kBaseKnowsTags : index;
}

Index KeyPlacement::IndexFromBase(std::string_view key, Index base) const {
  const bool knows_tags = (base & kBaseKnowsTags) != 0;
  return knows_tags || !TagOf(key) ? base & ~kBaseKnowsTags : 0;
}

}  // namespace kvd
