// Makes the reads of a round, and loads their results into its table. It names the versions that
// are in the table or the cache, so only other values are sent.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "server/node/core/operation.h"
#include "server/resp/commands/key_table.h"
#include "server/resp/rounds/reservation.h"
#include "server/resp/rounds/value_cache.h"

namespace kvd::resp {

class KeyReader {
 public:
  KeyReader(KeyTable& table, ValueCache& cache, Reservation& reservation)
      : table_(table), cache_(cache), reservation_(reservation) {}

  // Says what is to be read. `keys` must live until is_done(). After Begin(), the table must hold
  // no keys but those read from then on.
  void Begin(std::span<const std::string_view> keys, Extent extent);
  void Add(std::span<const std::string_view> keys, Extent extent);

  // The next read, and its result, which is no refusal.
  [[nodiscard]] node::Operation Next();
  void Take(node::Result result);

  // Makes Next() name half as many keys. False if it has named only one.
  [[nodiscard]] bool Split();

  [[nodiscard]] bool is_done() const { return wanted_.empty(); }
  [[nodiscard]] bool is_of_one_moment() const { return reads_ <= 1; }

 private:
  [[nodiscard]] std::span<const std::string_view> part() const;
  [[nodiscard]] ValueCache::Entry CopyOf(std::string_view key);
  void Load(size_t place, node::Found found);

  KeyTable& table_;
  ValueCache& cache_;
  Reservation& reservation_;
  std::span<const std::string_view> wanted_;
  bool omits_values_ = false;
  size_t part_size_ = 0;
  std::vector<ValueCache::Entry> copies_;  // Empty, or for each key of the part.
  uint32_t reads_ = 0;
};

}  // namespace kvd::resp
