// The scripts that this node has in memory, by their SHA-1.
//
// Everybody can run every script. It stays while one of the identities that have added it, its
// owners, keeps it. An owner that exceeds its share loses its own oldest scripts. If many owners
// fill the cache together, the one with the most bytes does.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "common/lookup_map.h"
#include "server/resp/commands/command.h"

namespace kvd::resp {

// In lower-case hexadecimal digits.
[[nodiscard]] std::string Sha1Of(std::string_view bytes);

inline constexpr size_t kSha1Digits = 40;

class ScriptCache {
 public:
  static constexpr size_t kMaxBytesPerOwner = size_t{16} << 20U;
  static constexpr size_t kMaxBytes = 4 * kMaxBytesPerOwner;

  ScriptCache() = default;
  ScriptCache(ScriptCache&&) = default;
  ScriptCache& operator=(ScriptCache&&) = default;

  // Returns the script's SHA-1. REQUIRES: it is far smaller than a share.
  std::string Add(const std::string& owner, std::string_view source);
  void Add(const std::string& owner, const SharedScript& script);

  // Drops the scripts that have no other owner.
  void Flush(const std::string& owner);

  // Drops these scripts, whoever owns them.
  void Drop(const std::set<std::string>& sha1s);

  // nullptr if there is no such script.
  [[nodiscard]] SharedScript Find(std::string_view sha1) const;

  [[nodiscard]] size_t size() const { return scripts_.size(); }

 private:
  struct Share {
    std::deque<SharedScript> oldest_first;  // Never empty.
    size_t bytes = 0;
  };
  using Shares = std::map<std::string, Share>;

  struct Entry {
    SharedScript script;
    absl::InlinedVector<const Share*, 1> owners;
  };

  void DropOldest(Shares::iterator of);

  LookupMap<std::string_view, Entry> scripts_;  // The key points into the entry's script.
  Shares shares_;
  size_t bytes_ = 0;  // A script counts once for each owner.
};

}  // namespace kvd::resp
