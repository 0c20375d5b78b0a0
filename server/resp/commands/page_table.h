// The pages that an attempt of a round uses. It takes them from the cache, and keeps them until the
// attempt ends. A page that it lacks is noted, and makes the pass void.
//
// Pure. Threading: confined to one thread at a time.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "server/resp/collections/page_cache.h"
#include "server/resp/collections/page_source.h"

namespace kvd::resp {

class PageTable {
 public:
  using Stamps = absl::flat_hash_map<PartNumber, uint64_t>;

  struct Wanted {
    PageLink link;
    bool is_needed = false;  // If not, it is read ahead into the cache.
  };

  struct Damage {
    std::string_view key;
    PartNumber page = 0;
  };

  class OfKey final : public PageSource {
   public:
    OfKey(PageTable& table, std::string_view key) : table_(table), key_(key) {}

    const Page* Find(const PageLink& link) override;
    const Page* FindWhole(const PageLink& leaf) override { return FindSplit(leaf, true); }
    [[nodiscard]] bool IsDamaged(const PageLink& link) const override;
    void Prefetch(const PageLink& link) override;
    [[nodiscard]] uint64_t read_ahead() const override;

    // Adds a page that was read. Without its `page`, it is damaged.
    void Load(StoredPage stored);

    // Adds the pages that were asked for, unless `stamps` has them. One that is not held gets 0.
    void AddStampsTo(Stamps& stamps) const;

    void BeginPass();
    void ForgetUnused();

    [[nodiscard]] const std::map<PartNumber, Wanted>& wanted() const { return wanted_; }

   private:
    struct Entry {
      [[nodiscard]] uint64_t bytes() const { return stored.part ? stored.part->size() : 0; }

      StoredPage stored;
      uint32_t used_in = 0;  // The last pass that has asked for it.
    };

    const Page* FindSplit(const PageLink& leaf, bool with_value);

    // The pieces that hold the first `bytes` of its record; nullopt if one is missing.
    [[nodiscard]] std::optional<std::string> Join(const PageLink& leaf, uint64_t bytes);
    void BeginUse(Entry& entry, const PageLink& link);
    void Replace(Entry& entry, StoredPage stored);

    PageTable& table_;
    const std::string_view key_;
    absl::flat_hash_map<PartNumber, Entry> entries_;
    std::map<PartNumber, Wanted> wanted_;
    std::map<std::pair<PartNumber, bool>, StoredPage> split_;  // Of this pass, see FindSplit().
  };

  explicit PageTable(PageCache& cache) : cache_(cache) {}

  // `key` must outlive the table.
  [[nodiscard]] OfKey& Of(std::string_view key) {
    return keys_.try_emplace(key, *this, key).first->second;
  }

  // Drops all notes.
  void BeginPass();

  // Frees the pages that only earlier passes have used.
  void ForgetUnused();

  // A damaged page that was asked for since the last call.
  [[nodiscard]] std::optional<Damage> TakeDamage() { return std::exchange(damage_, {}); }

  [[nodiscard]] bool lacks_pages() const { return lacking_bytes_ > 0 || is_cut_short(); }

  // The first pass that uses many pages gets no further ones, so that it can move to another
  // thread.
  [[nodiscard]] bool is_cut_short() const { return cut_pass_ == pass_; }

  [[nodiscard]] std::map<std::string_view, OfKey>& keys() { return keys_; }

  // The size of the pages that this pass has asked for, and of all. Both include the noted ones.
  [[nodiscard]] uint64_t used_bytes() const { return used_bytes_ + lacking_bytes_; }
  [[nodiscard]] uint64_t footprint() const { return held_bytes_ + lacking_bytes_; }

 private:
  PageCache& cache_;
  std::map<std::string_view, OfKey> keys_;
  uint32_t pass_ = 1;
  uint32_t cut_pass_ = 0;
  uint64_t held_bytes_ = 0;

  // Of the present pass.
  uint64_t used_bytes_ = 0;
  uint64_t lacking_bytes_ = 0;
  uint64_t ahead_bytes_ = 0;
  std::optional<Damage> damage_;
};

}  // namespace kvd::resp
