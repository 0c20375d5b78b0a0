// Decides whether a part of this node is stalled: its log, its applier, or a reader. A stalled node
// is unfit to lead (leadership.h), is not ready, and tells its peers the cause.
//
// The log is stalled if a write is too old. The applier and the readers have queues, which are long
// under load. They are stalled if none of their oldest jobs ends for too long. A disk that is only
// as slow as the others is not stalled, because a handover would gain nothing.
//
// Pure. Threading: confined to the node.
#pragma once

#include <chrono>
#include <optional>
#include <string_view>

#include "common/clock.h"
#include "common/types.h"
#include "server/node/core/context.h"
#include "server/node/core/effects.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/peers/peers.h"
#include "server/node/replicas/disk_backlog.h"
#include "server/node/replicas/replicas.h"

namespace kvd::node {

class StallDetector {
 public:
  // See the fields of NodeOptions with "stall" in their names.
  struct Options {
    Duration log_stalled_after{};
    Duration data_stalled_after{};
    Duration pause{};
  };

  StallDetector(Options options, const Context& context, PeerOutbox& outbox, Effects& effects,
                const std::optional<Peers>& peers, const std::optional<Replicas>& replicas,
                DiskBacklog& backlog)
      : options_(options),
        context_(context),
        outbox_(outbox),
        effects_(effects),
        peers_(peers),
        replicas_(replicas),
        backlog_(backlog) {}

  // Call once per heartbeat interval while work is pending. REQUIRES: the cluster is founded.
  void Examine();

  void OnStallOfOtherShard(Stall cause) { Prolong(cause); }

  // Whether a part is stalled, or was within the pause.
  [[nodiscard]] bool IsStalled(Instant now) const { return now < stalled_until_; }

  // Whether the applier of this shard is stalled at present.
  [[nodiscard]] bool is_applier_stalled() const { return applier_.is_stalled; }

  // The cause of a stall that peers and operators should know of; empty if there is none. A single
  // slow write to the log is not reported.
  [[nodiscard]] std::string_view ReportedCause(Instant now) const;

  // The longest time for which the applier or the readers have made no progress lately.
  [[nodiscard]] Duration DataDelay(Instant now) const {
    return now < delay_until_ ? longest_delay_ : Duration();
  }

 private:
  struct Queue {
    DiskBacklog::Oldest oldest = {};  // At the last examination.
    Duration waited{};                // Since `oldest` last changed.
    bool is_stalled = false;
  };

  [[nodiscard]] bool IsLogStalled() const;
  void Examine(Queue& queue, const DiskBacklog::Oldest& oldest, Duration passed, Stall cause);
  [[nodiscard]] Duration AllowedFor(PartitionId partition) const;
  void Note(Stall cause);
  void Prolong(Stall cause);

  const Options options_;
  const Context& context_;
  PeerOutbox& outbox_;
  Effects& effects_;
  const std::optional<Peers>& peers_;        // nullopt until the cluster is founded.
  const std::optional<Replicas>& replicas_;  // nullopt until the cluster is founded.
  DiskBacklog& backlog_;
  Queue applier_;
  Queue readers_;
  Instant examined_at_ = context_.now;
  Duration longest_delay_{};
  Instant delay_until_ = Instant::min();
  Stall cause_ = Stall::kLog;  // The latest one.
  Instant stalled_since_ = Instant::min();
  Instant stalled_until_ = Instant::min();
  bool is_reported_ = false;
};

}  // namespace kvd::node
