// The work on the store that this shard has asked for and not got back: entries to apply, chunks of
// snapshots to write, and reads. Tells how much memory the entries take, and which jobs are oldest.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/inlined_vector.h"
#include "common/types.h"
#include "server/node/core/effects.h"

namespace kvd::node {

class DiskBacklog {
 public:
  // The jobs that have one result each, and the number that names them.
  enum class Kind : uint8_t {
    kRead,        // Of keys, parts, pages or events, by its ticket.
    kChunkRead,   // By its stream.
    kChunkWrite,  // By its stream.
  };

  // The pending jobs of the earliest generation that has any. It changes when one of them ends.
  struct Oldest {
    uint64_t generation = 0;
    size_t jobs = 0;        // 0: nothing is pending.
    PartitionId partition;  // Of one of them.

    friend bool operator==(const Oldest&, const Oldest&) = default;
  };

  // Records the jobs of `effects`, which are about to be carried out.
  void Add(const Effects& effects);

  void OnDone(Kind kind, uint64_t number);

  // The partition's entries up to `through` are applied, or never will be.
  void OnApplied(PartitionId partition, Index through);

  // Later jobs are younger than all present ones.
  void BeginGeneration() { ++generation_; }

  [[nodiscard]] Oldest OldestWrites() const;
  [[nodiscard]] Oldest OldestReads() const;

  [[nodiscard]] bool empty() const { return unapplied_bytes_ == 0 && jobs_.empty(); }
  [[nodiscard]] uint64_t unapplied_bytes() const { return unapplied_bytes_; }

 private:
  struct Apply {
    Index through = 0;
    uint64_t bytes = 0;
    uint64_t generation = 0;
  };
  struct Job {
    PartitionId partition;
    uint64_t generation = 0;
  };

  void Add(const partition::ApplyJob& job);
  void Add(Kind kind, uint64_t number, PartitionId partition);

  std::vector<absl::InlinedVector<Apply, 2>>
      applies_;  // By group id, each in the order of its log.
  absl::btree_multimap<std::pair<Kind, uint64_t>, Job> jobs_;
  uint64_t unapplied_bytes_ = 0;
  uint64_t generation_ = 0;
};

}  // namespace kvd::node
