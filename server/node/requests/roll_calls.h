// Confirms this node's ownership for reads, with one question to a peer for all groups together.
//
// The peer answers with a digest of its replicas that follow this node (follower_digests.h). If
// that is the expected one, it counts like a reply to a Raft heartbeat in each group. A read that a
// roll call does not confirm has its group asked instead (read_confirmations.h).
//
// Reads that arrive during a call share the next one. A call asks only the nearest majority. If its
// answer is late, the other voters are asked too, and so they are by all calls for a while.
//
// Pure. Threading: confined to the node.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "common/clock.h"
#include "server/node/core/context.h"
#include "server/node/core/messages.h"
#include "server/node/core/request_table.h"
#include "server/node/peers/peer_outbox.h"
#include "server/node/peers/peers.h"
#include "server/node/replicas/follower_digests.h"
#include "server/node/replicas/replicas.h"

namespace kvd::node {

class RollCalls {
 public:
  // The longest that new reads wait for a call in flight: roughly one round trip under load.
  static constexpr Duration kGatherFor = std::chrono::milliseconds(2);
  static constexpr Duration kLateAfter = std::chrono::milliseconds(10);

  // If `is_confirmed`, the read may be served at the commit index of each of its partitions that
  // this node leads now.
  struct Verdict {
    Ticket read;
    bool is_confirmed = false;
  };

  // Calls are numbered from above `last_number`, so that no answer to an earlier process counts.
  RollCalls(const Context& context, PeerOutbox& outbox, const std::optional<Peers>& peers,
            const std::optional<Replicas>& replicas, FollowerDigests& digests,
            RequestTable& requests, uint64_t last_number)
      : context_(context),
        outbox_(outbox),
        peers_(peers),
        replicas_(replicas),
        digests_(digests),
        requests_(requests),
        next_number_(context.shard.NumberAbove(last_number)) {}

  // Each read gets one Verdict.
  void Add(Ticket read) { next_.push_back(read); }

  void OnMessage(NodeId peer, const RollCall& message);

  // Answers, asks and decides. REQUIRES: the replicas have not changed since Replicas::Collect().
  [[nodiscard]] std::vector<Verdict> Settle();
  [[nodiscard]] bool HasWork() const { return has_news_ || NextWakeAt() <= context_.now; }
  [[nodiscard]] Instant NextWakeAt() const;

 private:
  using Messages = std::vector<std::pair<NodeId, RollCall>>;

  struct Call {
    std::vector<Ticket> reads;
    Instant due;  // When it is late; once all voters are asked, when it is given up.
    bool asks_all = false;
    std::vector<NodeId> asked = {};
    Messages answers = {};
    bool has_news = false;
  };

  void Begin(std::vector<Verdict>& verdicts);
  void Ask(uint64_t number, Call& call);
  void AskVoters(uint64_t number, Call& call, const raft::Replica& leader);
  [[nodiscard]] bool Decide(Call& call, std::vector<Verdict>& verdicts);
  void Pause();
  [[nodiscard]] bool IsAnswered(const Call& call) const;

  [[nodiscard]] std::span<const PartitionId> PartitionsOf(Ticket read) const;
  [[nodiscard]] const raft::Replica* FindLeader(PartitionId partition) const;

  const Context& context_;
  PeerOutbox& outbox_;
  const std::optional<Peers>& peers_;
  const std::optional<Replicas>& replicas_;
  FollowerDigests& digests_;
  RequestTable& requests_;

  std::vector<Ticket> next_;
  std::map<uint64_t, Call> calls_;
  Messages questions_;
  bool has_news_ = false;
  uint64_t next_number_;
  Instant begin_at_ = Instant::min();
  Instant ask_all_until_ = Instant::min();
  Instant paused_until_ = Instant::min();  // A call has failed, and so would the next.
};

}  // namespace kvd::node
