// Tracks which replicas exist on this node, which are being created or removed, and which must
// never return. A replica is created by one record in the log, and starts when that is durable.
// Removal first writes a tombstone to the log and then drops the data. Until both are done, no
// other replica of the group is created. So a crash at any point leaves a replica or a tombstone,
// and never an empty replica under an id that has voted.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>

#include "common/lookup_map.h"
#include "common/types.h"
#include "server/node/core/messages.h"
#include "server/raft/replica.h"

namespace kvd::node {

class ReplicaRegistry {
 public:
  // Register what was found at startup: a replica, or a tombstone for all ids up to `removed`.
  void Found(PartitionId partition, ReplicaId replica) { places_[partition].here = replica; }
  void FoundTombstone(PartitionId partition, ReplicaId removed) {
    places_[partition].removed = removed;
  }

  // The response to a message for a replica that does not run here. Returns nullopt while a replica
  // of the group is being created or removed.
  [[nodiscard]] std::optional<NotHere> AnswerFor(GroupId group, ReplicaId replica) const;

  // Starts creating a replica, and returns the write to make durable. Returns nullopt if the id has
  // a tombstone, or if a replica of the group exists or is being created or removed.
  [[nodiscard]] std::optional<raft::Write> Begin(const Create& create);

  // Starts removing the local replica, and returns the tombstone write. REQUIRES: it exists.
  [[nodiscard]] raft::Write End(PartitionId partition);

  // What a durable log write has completed. If `created` is set, start the new replica. If
  // `removed` is set, delete the replica's data, then call OnDropped(). If neither is set, it was
  // an ordinary write of a running replica.
  struct Durable {
    std::optional<Create> created = {};
    bool removed = false;
  };
  [[nodiscard]] Durable OnDurable(GroupId group, uint64_t number);
  void OnDropped(PartitionId partition);

 private:
  // A replica numbers its log writes, and OnDurable() reports the last durable one. The write of a
  // tombstone gets this number, so that it cannot be confused with a write of the removed replica.
  static constexpr uint64_t kLastWrite = std::numeric_limits<uint64_t>::max();

  struct Place {
    ReplicaId here;
    ReplicaId removed;
    std::optional<Create> coming = {};
    bool going = false;
  };

  LookupMap<PartitionId, Place> places_;
};

}  // namespace kvd::node
