// The list of the scripts that the cluster stores, and of who has loaded each. It keeps them within
// the budget of a ScriptCache, and evicts by the same rules.
//
// Pure. Threading: a value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "server/resp/scripts/script_cache.h"

namespace kvd::resp {

class ScriptCatalog {
 public:
  // A smaller script counts as this much, because each change writes the whole catalog.
  static constexpr size_t kLeastBytes = size_t{16} << 10U;
  static constexpr size_t kMaxEntries = ScriptCache::kMaxBytes / kLeastBytes;

  // nullopt if `bytes` is malformed.
  [[nodiscard]] static std::optional<ScriptCatalog> Decode(std::string_view bytes);
  [[nodiscard]] std::string Encode() const;

  // Also evicts until the encoding fits `max_value_bytes`. Adding again makes it the newest.
  void Add(std::string_view owner, const ScriptText& script, uint64_t max_value_bytes);

  // Drops the scripts that have no other owner.
  void Flush(std::string_view owner);
  void FlushAll();

  [[nodiscard]] bool Has(const std::string& sha1) const { return owners_.contains(sha1); }
  [[nodiscard]] std::set<std::string> ScriptsNotIn(const ScriptCatalog& other) const;

  // Whether `owner` has added the script, and less than half of its budget since.
  [[nodiscard]] bool IsRecent(std::string_view owner, const std::string& sha1) const;

  [[nodiscard]] bool empty() const { return oldest_first_.empty(); }

  // How often FlushAll() has dropped something.
  [[nodiscard]] uint64_t flushes() const { return flushes_; }

 private:
  struct Entry {
    uint64_t owner = 0;  // The hash of its name.
    uint32_t bytes = 0;  // As the budget counts them.
    std::string sha1;
  };

  void Append(Entry entry);
  void DropOldest(uint64_t owner);

  uint64_t flushes_ = 0;
  std::list<Entry> oldest_first_;

  // These follow from the entries.
  std::map<std::string, std::set<uint64_t>> owners_;  // By SHA-1.
  std::map<uint64_t, uint64_t> shares_;               // The bytes of each owner.
  uint64_t bytes_ = 0;
};

}  // namespace kvd::resp
