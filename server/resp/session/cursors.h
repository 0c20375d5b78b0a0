// The cursors of SCAN. A cursor is a number of at most 14 digits, because Lua prints no more. It
// names a partition and a place within it. A place is a key, which does not fit into the number. It
// is kept for a while, either in the memory of this node, or in the cluster for all nodes.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "common/lookup_map.h"
#include "server/resp/tasks/backend.h"

namespace kvd::resp {

class Cursors {
 public:
  static constexpr size_t kMaxPlaces = 4096;
  static constexpr Duration kStoredFor = std::chrono::hours(1);

  struct Position {
    uint32_t partition = 0;
    std::string start =
        {};  // The next key. Empty: the partition's first, also if the place is lost.
    bool is_foreign = false;  // The place was not in this node's memory.
  };

  // Returns a cursor whose place only this node knows. `drawn` is a random number. The cursor
  // of a partition's first key is the partition's number.
  [[nodiscard]] uint64_t Make(Position position, uint64_t drawn);

  // Calls `stored` with a cursor whose place all nodes know, or with nullopt if the cluster refuses
  // the write.
  static void Store(const Position& position, Backend& backend,
                    absl::AnyInvocable<void(std::optional<uint64_t>)> stored);

  // Calls `found`, perhaps within this call.
  void Find(uint64_t cursor, Backend& backend, absl::AnyInvocable<void(Position)> found) const;

 private:
  LookupMap<uint64_t, std::string> starts_;
  std::deque<uint64_t> oldest_first_;
};

}  // namespace kvd::resp
