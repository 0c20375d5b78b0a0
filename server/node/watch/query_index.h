// Finds the waiting polls whose query matches a key. That takes one lookup for all single keys, and
// one for each distinct length of prefixes, however many polls wait.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "absl/strings/string_view.h"
#include "common/check.h"
#include "common/lookup_map.h"
#include "common/reserved_keys.h"
#include "server/node/core/request_table.h"
#include "server/node/core/watch.h"

namespace kvd::node {

class QueryIndex {
 public:
  void Add(const WatchQuery& query, Ticket poll) {
    (query.is_prefix ? prefixes_ : keys_)[query.key].insert(poll);
    if (query.is_prefix) ++lengths_[query.key.size()];
  }

  // REQUIRES: the poll was added with this query.
  void Remove(const WatchQuery& query, Ticket poll) {
    Polls& polls = query.is_prefix ? prefixes_ : keys_;
    const auto found = polls.find(query.key);
    KVD_CHECK(found != polls.end() && found->second.contains(poll), "the poll was added");
    found->second.erase(poll);
    if (found->second.empty()) polls.erase(found);
    if (query.is_prefix && --lengths_[query.key.size()] == 0) lengths_.erase(query.key.size());
  }

  // Calls `visit` with the ticket of each poll that matches `key`.
  template <typename Visit>
  void ForEach(std::string_view key, const Visit& visit) const {
    const auto visit_all = [&](const Polls& polls, size_t length) {
      const auto found = polls.find(absl::string_view(key.data(), length));
      if (found == polls.end()) return;
      for (const Ticket poll : found->second) visit(poll);
    };
    if (!keys_.empty()) visit_all(keys_, key.size());
    const size_t shortest = IsMessageKey(key) ? kMessagePrefix.size() : 0;
    for (const auto& [length, count] : lengths_) {
      if (length > key.size()) return;
      if (length >= shortest) visit_all(prefixes_, length);
    }
  }

 private:
  using Polls = LookupMap<std::string, std::set<Ticket>>;

  Polls keys_;
  Polls prefixes_;
  std::map<size_t, size_t> lengths_;  // How many polls have a prefix of each length.
};

}  // namespace kvd::node
