#include "client/kvctl/keys/space_tally.h"

#include <algorithm>
#include <iterator>

#include "common/reserved_keys.h"

namespace kvd::kvctl {

void SpaceTally::Add(std::string_view key, uint64_t bytes) {
  while (!open_.empty() && !key.starts_with(open_.back().name)) ClosePrefix();
  OpenPrefixes(key);
  const auto add = [bytes](SpaceUse& sum) {
    sum.bytes += bytes;
    ++sum.keys;
  };
  std::ranges::for_each(open_, add);
  add(report_.total);
  Rank({std::string(key), bytes, 1}, report_.keys);
}

SpaceReport SpaceTally::Finish() {
  while (!open_.empty()) ClosePrefix();
  return std::move(report_);
}

void SpaceTally::OpenPrefixes(std::string_view key) {
  size_t end = std::max(options_.common_bytes, key.size() - NameInDatabase(key).size());
  for (size_t level = 0; level <= options_.depth; ++level) {
    const size_t known = open_.empty() ? options_.common_bytes : open_.back().name.size();
    if (end > known) open_.push_back({.name = std::string(key.substr(0, end))});
    const size_t separator = key.find_first_of(options_.separators, end);
    if (separator == std::string_view::npos) return;
    end = separator + 1;
  }
}

void SpaceTally::ClosePrefix() {
  Rank(std::move(open_.back()), report_.prefixes);
  open_.pop_back();
}

void SpaceTally::Rank(SpaceUse use, SpaceReport::Ranking& ranking) const {
  ranking.insert(std::move(use));
  if (ranking.size() > options_.limit) ranking.erase(std::prev(ranking.end()));
}

}  // namespace kvd::kvctl
