// Tracks which partitions threads other than the applier may read, and which copy (generation) of
// their data. The applier shuts a partition before it deletes its data or installs a snapshot.
//
// Threading: Open() and Shut() on the applier thread. All else on any thread, without a lock.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

#include "common/types.h"
#include "server/storage/partition_slots.h"
#include "server/storage/store.h"

namespace kvd::storage {

class ReadGate {
 public:
  // A reader takes a pass before it reads. What it has read counts if the pass is still valid then.
  struct Pass {
    Generation generation = 0;
    uint64_t opening = 0;  // Tells Open() calls apart, which may have the same generation.
  };

  // Allows reads of `partition`, from the data of `generation`.
  void Open(PartitionId partition, Generation generation) {
    Slot& slot = slots_.FindOrAdd(partition);
    slot.opening = kShut;
    slot.generation = generation;
    slot.opening = ++openings_;
  }

  // Call before the partition's data is replaced or deleted. Invalidates its passes.
  void Shut(PartitionId partition) {
    if (Slot* slot = slots_.Find(partition)) slot->opening = kShut;
  }

  // nullopt if the partition is shut.
  [[nodiscard]] std::optional<Pass> Enter(PartitionId partition) const {
    const Slot* slot = slots_.Find(partition);
    if (slot == nullptr) return std::nullopt;
    // The opening is read first, so a pass that gets the generation of a later one is invalid.
    const uint64_t opening = slot->opening;
    if (opening == kShut) return std::nullopt;
    return Pass{slot->generation, opening};
  }

  [[nodiscard]] bool IsValid(PartitionId partition, const Pass& pass) const {
    const Slot* slot = slots_.Find(partition);
    return slot != nullptr && slot->opening == pass.opening;
  }

 private:
  static constexpr uint64_t kShut = 0;

  struct Slot {
    std::atomic<uint64_t> opening = kShut;
    std::atomic<Generation> generation = 0;
  };

  PartitionSlots<Slot> slots_;
  uint64_t openings_ = 0;
};

}  // namespace kvd::storage
