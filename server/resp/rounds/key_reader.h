// Makes the reads of a round, and loads their results into its table. It names the versions that
// are in the table or the cache, so only other values are sent. It also keeps the reservation.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "server/node/core/operation.h"
#include "server/resp/commands/key_table.h"
#include "server/resp/rounds/value_cache.h"

namespace kvd::resp {

class KeyReader {
 public:
  KeyReader(KeyTable& table, ValueCache& cache) : table_(table), cache_(cache) {}

  // Says what is to be read. `keys` must live until is_done(). After Begin(), the table must hold
  // no keys but those read from then on.
  void Begin(std::span<const std::string_view> keys, Extent extent);
  void Add(std::span<const std::string_view> keys, Extent extent);

  // The next read, and its result, which is no refusal.
  [[nodiscard]] node::Operation Next();
  void Take(node::Result result);

  // Makes Next() name half as many keys. False if it has named only one.
  [[nodiscard]] bool Split();

  // All further reads reserve their keys.
  void Reserve() { reserves_ = true; }

  // Further reservations and renewals are firm, see node::Hold.
  void MakeFirm() { is_firm_ = true; }

  // The reads that renew and that end the reservation; nullopt if there is none.
  [[nodiscard]] std::optional<node::AtomicRead> Renewal() const;
  [[nodiscard]] std::optional<node::AtomicRead> Release() const;

  // The read of Release() was sent. Further reads reserve nothing.
  void OnReleased();

  // A commit has ended the reservation of so many keys.
  void OnCommitted(size_t keys);

  [[nodiscard]] bool is_done() const { return wanted_.empty(); }
  [[nodiscard]] bool is_of_one_moment() const { return reads_ <= 1; }
  [[nodiscard]] bool reserves() const { return reserves_; }
  [[nodiscard]] bool is_firm() const { return is_firm_; }
  [[nodiscard]] node::Age reservation() const { return reservation_; }
  [[nodiscard]] bool has_met_writers() const { return has_met_writers_; }

 private:
  [[nodiscard]] std::span<const std::string_view> part() const;
  [[nodiscard]] ValueCache::Entry CopyOf(std::string_view key);
  void Load(size_t place, node::Found found);

  KeyTable& table_;
  ValueCache& cache_;
  std::span<const std::string_view> wanted_;
  bool omits_values_ = false;
  size_t part_size_ = 0;
  std::vector<ValueCache::Entry> copies_;  // Empty, or for each key of the part.
  uint32_t reads_ = 0;
  bool reserves_ = false;
  bool is_firm_ = false;
  bool has_met_writers_ = false;
  node::Age reservation_;
  std::vector<std::string_view> reserved_;
};

}  // namespace kvd::resp
