// Holds in memory the values of one generation (store.h) of a partition, one row per key. A row is
// dirty from its write until TakeDirty() passes it on to be written to disk. It is then clean, and
// stays cached until it is evicted. A row can also record that its key is absent. An evicted row
// may leave its metadata behind (head_table.h). That is outdated while the key has a new row.
//
// A key and its value are one block of memory, which a value of the same size overwrites in place.
// Nothing depends on the order of the hash table, so simulations can be repeated.
//
// Threading: const calls may run concurrently. All other calls need exclusive access.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/hash/hash.h"
#include "common/cpu_cache.h"
#include "server/storage/head_table.h"
#include "server/storage/store.h"

namespace kvd::storage {

// The header of a row. The bytes of the key and of the value follow the header in memory,
// and then the id of the parts, if the key has any.
class TableRow {
 public:
  [[nodiscard]] std::string_view key() const { return {bytes(), key_bytes_}; }

  // The metadata and the value stored in this row; nullopt if the row records an absent key.
  [[nodiscard]] std::optional<StoredHead> head() const;
  [[nodiscard]] std::optional<StoredValue> value() const;

  // Whether the backing store has some value of the key, once it has all that was handed on.
  [[nodiscard]] bool is_stored() const { return is_stored_; }
  void MarkHandedOn() { is_stored_ = is_present_; }

  // Enough for a small row.
  void Prefetch() const { LoadIntoCpuCache<192>(this); }

  // Makes eviction skip this row once. A needless store would take it from other CPUs' caches.
  void MarkRead() const {
    if (!was_read_.load(std::memory_order_relaxed))
      was_read_.store(true, std::memory_order_relaxed);
  }

 private:
  friend class ValueTable;

  [[nodiscard]] const char* bytes() const { return reinterpret_cast<const char*>(this + 1); }
  [[nodiscard]] char* bytes() { return reinterpret_cast<char*>(this + 1); }
  [[nodiscard]] size_t value_size() const {
    return value_bytes_ - (has_parts_ ? sizeof(PartsId) : 0);
  }
  [[nodiscard]] PartsId parts() const;

  Version version_ = 0;
  UnixMillis expires_at_ = 0;
  uint32_t key_bytes_ = 0;
  uint32_t value_bytes_ = 0;  // With the id of the parts.
  uint32_t position_ = 0;     // The index of this row in ValueTable::rows_.
  bool is_present_ = false;
  bool is_stored_ = false;
  bool has_parts_ = false;
  mutable std::atomic<bool> was_read_ = false;
};

// Approximate memory use, summed over several tables.
struct TableBytes {
  uint64_t clean = 0;
  uint64_t dirty = 0;
  uint64_t heads = 0;

  [[nodiscard]] uint64_t cached() const { return clean + heads; }
};

class ValueTable {
 public:
  struct FreeRow {
    void operator()(TableRow* row) const { ::operator delete(row); }
  };
  using OwnedRow = std::unique_ptr<TableRow, FreeRow>;

  // Limits a table's clean rows, because all reads wait while a table is resized or emptied.
  static constexpr size_t kMaxCleanRows = 50'000;

  // The table accounts for the memory of its rows in `total`.
  ValueTable(TableBytes& total, uint64_t hash_seed) : total_(total), heads_(hash_seed) {}

  // The row of `key`, valid until the table changes; nullptr if the key is not in the table.
  [[nodiscard]] const TableRow* Find(std::string_view key) const;

  // The metadata of `key`, or that it is absent; nullopt if the table does not know.
  [[nodiscard]] std::optional<std::optional<StoredHead>> FindHead(std::string_view key) const;

  // Stores `value` as a dirty row. Here and in Remember(), a null `value` records an absent key.
  // `is_overwrite` says that the key is known to exist.
  void Write(std::string_view key, const StoredValue* value, bool is_overwrite = false);

  // Adds a clean row, unless the key has a row.
  void Remember(std::string_view key, const StoredValue* value);

  // Makes the dirty rows clean, and returns them. They are valid until the table changes.
  [[nodiscard]] std::span<const OwnedRow> TakeDirty();

  // Evicts a clean row by the CLOCK algorithm. Returns false without evicting if the hand has
  // passed the last row. The next call then starts at the first row.
  bool EvictNext(bool may_keep_head = false);
  void EvictDownTo(size_t clean_rows);

  // Evicts the large, unread rows among the `bytes` that became clean last. Keeps no heads.
  void EvictNewLargeRows(uint64_t bytes);
  void ForgetHeads();

  // Starts to load what Find() reads first into the CPU's cache.
  void Prefetch(std::string_view key) const { index_.prefetch(key); }

  [[nodiscard]] std::span<const OwnedRow> rows() const { return rows_; }
  [[nodiscard]] std::span<const OwnedRow> dirty() const { return std::span(rows_).subspan(clean_); }
  [[nodiscard]] uint64_t dirty_bytes() const { return dirty_bytes_; }
  [[nodiscard]] bool empty() const { return rows_.empty(); }

 private:
  struct ByKey {
    using is_transparent = void;
    static std::string_view Of(std::string_view key) { return key; }
    static std::string_view Of(const TableRow* row) {
      row->Prefetch();
      return row->key();
    }
    size_t operator()(const auto& one) const {
      return absl::HashOf(absl::string_view(Of(one).data(), Of(one).size()));
    }
    bool operator()(const auto& a, const auto& b) const { return Of(a) == Of(b); }
  };

  [[nodiscard]] static uint64_t MemoryOf(const TableRow& row);
  static void Fill(TableRow& row, const StoredValue* value);
  TableRow& AddDirty(std::string_view key, const StoredValue* value);
  void MakeDirty(TableRow& row);
  void Remove(TableRow& row);
  void MoveTo(TableRow& row, size_t position);

  TableBytes& total_;
  HeadTable heads_;
  absl::flat_hash_set<TableRow*, ByKey, ByKey> index_;
  std::vector<OwnedRow> rows_;  // Clean rows first, then dirty rows.
  size_t clean_ = 0;
  size_t hand_ = 0;
  uint64_t dirty_bytes_ = 0;
};

}  // namespace kvd::storage
