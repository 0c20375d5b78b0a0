// Prints how many heartbeats an idle node sends in clusters of 3 to 1000 nodes, and how soon all
// nodes suspect a frozen one. Each node runs the real Pacer and FailureDetector, and the real
// placement decides which nodes share groups. Time is virtual, so the output is always the same.
#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <utility>
#include <vector>

#include "common/check.h"
#include "server/heartbeat/failure_detector.h"
#include "server/heartbeat/pacer.h"
#include "server/ring/placement.h"

namespace kvd::heartbeat {
namespace {

constexpr Duration kBeatEvery = std::chrono::milliseconds(100);
constexpr Duration kStep = std::chrono::milliseconds(10);

// Frames take no time, and all nodes beat together.
class IdleCluster {
 public:
  IdleCluster(uint32_t nodes, uint32_t partitions) {
    std::vector<ring::RingMember> members;
    for (uint32_t id = 1; id <= nodes; ++id) {
      members.push_back({.id = NodeId{id}, .zone = {}});
      AddNode(NodeId{id}, nodes);
    }
    const ring::Ring ring = ring::Place(members, partitions, /*replication=*/3);
    for (uint32_t p = 0; p < partitions; ++p) {
      const auto replicas = ring.Replicas(PartitionId{p});
      for (const NodeId follower : replicas.subspan(1)) {
        At(replicas.front()).leads[follower.value] = true;
      }
    }
  }

  // The frames that each node sends meanwhile.
  std::vector<uint64_t> Pass(Duration duration) {
    for (const Instant until = now_ + duration; now_ < until;) Step();
    std::vector<uint64_t> sent;
    for (Node& node : nodes_) sent.push_back(std::exchange(node.sent, 0));
    return sent;
  }

  // How long it takes until all other nodes suspect it.
  Duration Freeze(NodeId id) {
    frozen_ = id;
    const Instant since = now_;
    while (suspicions_ + 1 < nodes_.size()) Step();
    return now_ - since;
  }

 private:
  struct Node {
    NodeId id;
    FailureDetector detector{FailureDetector::Options{}};
    Pacer pacer{detector};
    std::vector<bool> leads;  // By id: that node follows this one in some group.
    uint64_t sent = 0;
  };

  Node& At(NodeId id) { return nodes_[id.value - 1]; }

  void AddNode(NodeId id, uint32_t nodes) {
    Node& node = nodes_.emplace_back();
    node.id = id;
    node.leads.resize(nodes + 1);
    std::vector<NodeId> peers;
    for (uint32_t peer = 1; peer <= nodes; ++peer) {
      if (peer != id.value) peers.push_back(NodeId{peer});
    }
    for (const NodeId peer : peers) node.detector.Add(peer, now_);
    node.pacer.SetPeers(id, peers, nodes > kFewMembers);
  }

  void Step() {
    now_ += kStep;
    const bool is_beat = now_.time_since_epoch() % kBeatEvery == Duration::zero();
    for (Node& node : nodes_) {
      if (node.id == frozen_) continue;
      for (const HealthChange& change : node.detector.Advance(now_)) {
        KVD_CHECK(change.peer == frozen_, "no healthy node is suspected");
        ++suspicions_;
      }
      if (!is_beat && now_ < node.pacer.NextUrgentAt()) continue;
      for (const Pacer::Due& due : node.pacer.TakeDue(is_beat, now_)) {
        Send(node, At(due.peer), due.grant);
      }
    }
  }

  void Send(Node& from, Node& to, Duration grant) const {
    ++from.sent;
    to.detector.Heard(from.id, now_);
    to.pacer.OnGrant(from.id, grant, now_);
    for (const NodeId missed : from.pacer.missed()) to.pacer.OnMissed(missed, now_);
    if (!from.leads[to.id.value]) return;
    from.pacer.OnSharedGroup(to.id, now_);
    to.pacer.OnSharedGroup(from.id, now_);
  }

  std::deque<Node> nodes_;
  Instant now_{};
  NodeId frozen_;
  size_t suspicions_ = 0;
};

void ReportGrowth(uint32_t nodes, uint32_t partitions) {
  constexpr uint64_t kSeconds = 200;  // Twice the longest pause.
  IdleCluster cluster(nodes, partitions);
  (void)cluster.Pass(std::chrono::seconds(5));
  const std::vector<uint64_t> sent = cluster.Pass(std::chrono::seconds(kSeconds));
  uint64_t sum = 0;
  for (const uint64_t frames : sent) sum += frames;
  fmt::print("{:>5}  {:>10}  {:>4}  {:>7}  {:>14}  {:>9}\n", nodes, partitions,
             sum / nodes / kSeconds, std::ranges::max(sent) / kSeconds,
             (nodes - 1) * (std::chrono::seconds(1) / kBeatEvery),
             Milliseconds(cluster.Freeze(NodeId{2})));
}

}  // namespace
}  // namespace kvd::heartbeat

int main() {
  using kvd::heartbeat::ReportGrowth;
  fmt::print(
      "                   heartbeats per node and second  suspected\n"
      "nodes  partitions  mean  busiest  without pauses   after ms\n");
  for (const uint32_t nodes : {3U, 9U, 16U, 64U, 256U, 1000U}) ReportGrowth(nodes, 256);
  ReportGrowth(64, 1024);
  ReportGrowth(256, 4096);
  ReportGrowth(1000, 16384);
  return 0;
}
