// A hash map for pure modules. It cannot be iterated, because the order of a hash table differs
// between runs, which would make simulations nondeterministic. A reference to a value stays valid
// until the value is erased.
//
// Pure. Threading: a value.
#pragma once

#include <algorithm>
#include <vector>

#include "absl/container/node_hash_map.h"

namespace kvd {

template <typename Key, typename Value>
class LookupMap : private absl::node_hash_map<Key, Value> {
  using Base = absl::node_hash_map<Key, Value>;

 public:
  using Base::at;
  using Base::contains;
  using Base::empty;
  using Base::end;
  using Base::erase;
  using Base::extract;
  using Base::find;
  using Base::size;
  using Base::try_emplace;
  using Base::operator[];

  [[nodiscard]] std::vector<Key> SortedKeys() const {
    std::vector<Key> keys;
    keys.reserve(size());
    for (const auto& each : static_cast<const Base&>(*this)) keys.push_back(each.first);
    std::ranges::sort(keys);
    return keys;
  }
};

}  // namespace kvd
