// Finds the events that an append has written, for a watcher that catches up. The entry of the
// append does not name their keys, but they have its index as their version, and the versions of a
// log's events rise with their positions. The exception is an event that was later written by its
// key, for example by a touch. The entry of such a write names the key, which tells it apart.
//
// Pure. Threading: any thread that may wait for the disk.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "common/status.h"
#include "common/types.h"
#include "server/storage/log.h"
#include "server/storage/range_reader.h"
#include "server/storage/store.h"

namespace kvd::partition {

// Reads one event log in one snapshot.
class AppendedEvents {
 public:
  // The references must outlive this object.
  AppendedEvents(std::string name, PartitionId partition,
                 const storage::PartitionSnapshot& snapshot, const storage::Log& log);

  // Visits the stored events whose version is `index`, in order. OUT_OF_RANGE if the Raft log has
  // lost an entry that is needed. REQUIRES: `index` is higher than in the last call.
  [[nodiscard]] Status Visit(Index index,
                             const std::function<void(const storage::RangeRecord&)>& visit);

 private:
  struct Event {
    uint64_t position = 0;
    Version version = 0;
  };

  // Visits the events from `first` to `last` until `visit` returns false.
  [[nodiscard]] Status Read(
      uint64_t first, uint64_t last,
      const std::function<bool(const Event&, const storage::RangeRecord&)>& visit) const;

  // Returns a position below which no event was appended at `index` or later.
  [[nodiscard]] StatusOr<uint64_t> FindStart(Index index) const;
  [[nodiscard]] StatusOr<bool> WasWrittenByKey(const Event& event) const;

  const std::string name_;
  const PartitionId partition_;
  const storage::PartitionSnapshot& snapshot_;
  const storage::Log& log_;
  std::optional<uint64_t> next_;  // Where the next call begins to read, once that is known.
};

}  // namespace kvd::partition
