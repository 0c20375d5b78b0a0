// Reads the log from disk for followers that lag. The groups take turns, and share one window for
// each peer. With Raft's own windows alone, hundreds of groups would overflow the link's queue.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/counts.h"
#include "server/node/core/effects.h"
#include "server/node/replicas/replicas.h"

namespace kvd::node {

class LogSender {
 public:
  // `window_bytes` is for the whole node.
  LogSender(uint64_t window_bytes, const Context& context, Effects& effects,
            std::optional<Replicas>& replicas)
      : window_bytes_(window_bytes), context_(context), effects_(effects), replicas_(replicas) {}

  // REQUIRES: the job's partition has a local replica.
  void Want(const FetchJob& job);

  // Passes the entries to Raft, which sends them.
  void OnFetched(PartitionId partition, ReplicaId follower,
                 StatusOr<std::vector<storage::LogEntry>> read);

  // Starts the reads for which the windows have room.
  [[nodiscard]] bool is_idle() const { return peers_.empty(); }
  void Settle();

  [[nodiscard]] uint64_t fullest_window_bytes() const { return fullest_window_bytes_; }
  void AddTo(Counts& counts) const { counts.catch_up_sent_bytes = sent_bytes_; }

 private:
  struct Batch {
    PartitionId partition;
    ReplicaId follower;
    uint64_t bytes = 0;
    std::optional<Index> last = {};  // nullopt while it is being read.
    Instant sent_at = {};
  };
  struct Peer {
    std::deque<FetchJob> waiting;
    std::vector<Batch> batches;
  };

  [[nodiscard]] Batch* FindUnread(PartitionId partition, ReplicaId follower);
  [[nodiscard]] bool IsInFlight(const Batch& batch) const;
  void LogFailure(PartitionId partition, const Status& status);
  [[nodiscard]] uint64_t FillWindow(Peer& peer);  // Returns the bytes in flight.

  const uint64_t window_bytes_;
  const Context& context_;
  Effects& effects_;
  std::optional<Replicas>& replicas_;  // nullopt until the cluster is founded.
  std::map<NodeId, Peer> peers_;
  uint64_t last_batch_bytes_ = 0;      // A batch exceeds its limit if a single entry does.
  uint64_t fullest_window_bytes_ = 0;  // As of the last Settle().
  uint64_t sent_bytes_ = 0;
  Instant quiet_until_ = Instant::min();  // No further failure is logged until then.
};

}  // namespace kvd::node
