// The storage side of the snapshots that a node is sending and receiving. One node reads a snapshot
// chunk by chunk. Another node writes the chunks, and installs the snapshot when Raft tells it to.
// A partition receives at most one snapshot at a time; a new stream replaces the previous one.
//
// It has no thread, clock or disk of its own. The daemon runs it on RocksDB, and the simulator on
// stores in memory.
//
// Threading: confined to the applier thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/status.h"
#include "common/types.h"
#include "server/partition/snapshot.h"
#include "server/partition/state_machines.h"
#include "server/raft/messages.h"

namespace kvd::partition {

// Identifies one attempt to send a snapshot. Chosen by the sender.
using StreamId = Id<struct StreamIdTag, uint64_t>;

class Transfers {
 public:
  explicit Transfers(StateMachines& machines) : machines_(machines) {}

  struct Chunk {
    std::string bytes;
    // Set only in the last chunk. Identifies the snapshot that has now been read completely.
    std::optional<raft::SnapshotPoint> complete = {};
  };

  // Returns the reader of a stream. The first call opens it.
  [[nodiscard]] StatusOr<std::shared_ptr<SnapshotReader>> ReaderOf(StreamId stream,
                                                                   PartitionId partition);

  // Returns the next chunk, of about `max_bytes`. Threading: any thread.
  [[nodiscard]] static StatusOr<Chunk> Read(SnapshotReader& reader, uint64_t max_bytes);

  void Close(StreamId stream);

  // Writes the chunk `sequence` from `peer`. The first chunk of an unknown stream starts a new
  // attempt, and its other chunks are NOT_FOUND. OUT_OF_RANGE if an earlier chunk is missing, which
  // may still come. Any other error ends the attempt.
  [[nodiscard]] Status Write(NodeId peer, StreamId stream, PartitionId partition, uint32_t sequence,
                             std::string_view chunk);

  // Installs the received snapshot and returns its number of keys. NOT_FOUND if that snapshot is
  // incomplete or is not `point`. Becomes durable as described at StateMachines::SwitchTo().
  [[nodiscard]] StatusOr<uint64_t> Install(PartitionId partition, const raft::SnapshotPoint& point);

  // For a removed replica: cancels the partition's incoming and outgoing snapshots, and drops its
  // data (StateMachines::Drop()).
  [[nodiscard]] Status Drop(PartitionId partition);

 private:
  struct Outgoing {
    PartitionId partition;
    std::shared_ptr<SnapshotReader> reader;
  };
  struct Incoming {
    NodeId peer;
    StreamId stream;
    SnapshotWriter writer;
    uint32_t next_sequence = 0;
  };

  StateMachines& machines_;
  std::map<StreamId, Outgoing> outgoing_;
  std::map<PartitionId, Incoming> incoming_;
};

}  // namespace kvd::partition
