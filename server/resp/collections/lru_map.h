// A map that drops its least recently used entries to stay within a number of bytes. An ordered
// one is slower, and has RemovePrefix().
//
// Pure. Threading: confined to its owner.
#pragma once

#include <cstddef>
#include <list>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "absl/container/btree_map.h"
#include "common/lookup_map.h"

namespace kvd::resp {

template <typename T, bool kIsOrdered = false>
class LruMap {
 public:
  // nullptr if there is no such entry. Valid until the next Put().
  [[nodiscard]] const T* Find(std::string_view key) {
    if (entries_.empty()) return nullptr;
    const auto found = by_key_.find(key);
    if (found == by_key_.end()) return nullptr;
    entries_.splice(entries_.end(), entries_, found->second);
    return &found->second->value;
  }

  // `bytes` is the memory that `value` owns.
  void Put(std::string_view key, T value, size_t bytes, size_t capacity) {
    Remove(key);
    const auto entry = entries_.insert(
        entries_.end(), {std::string(key), std::move(value), sizeof(Entry) + key.size() + bytes});
    by_key_[entry->key] = entry;
    bytes_ += entry->bytes;
    while (bytes_ > capacity) Erase(entries_.begin());
  }

  void Remove(std::string_view key) {
    if (const auto old = by_key_.find(key); old != by_key_.end()) Erase(old->second);
  }

  void RemovePrefix(std::string_view prefix) {
    while (true) {
      const auto first = by_key_.lower_bound(prefix);
      if (first == by_key_.end() || !first->first.starts_with(prefix)) return;
      Erase(first->second);
    }
  }

 private:
  struct Entry {
    std::string key;
    T value;
    size_t bytes;
  };
  using Place = typename std::list<Entry>::iterator;

  void Erase(Place entry) {
    bytes_ -= entry->bytes;
    by_key_.erase(entry->key);
    entries_.erase(entry);
  }

  std::list<Entry> entries_;  // The least recently used is first.
  std::conditional_t<kIsOrdered, absl::btree_map<std::string_view, Place>,
                     LookupMap<std::string_view, Place>>
      by_key_;
  size_t bytes_ = 0;
};

}  // namespace kvd::resp
