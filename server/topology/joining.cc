// How a node joins an existing cluster, or rejoins it after a restart.

#include <fmt/format.h>

#include <utility>

#include "server/topology/decision.h"
#include "server/topology/founding.h"

namespace kvd::topology {
namespace {

// Whether to show the operator a `refusal` that a peer sent together with its topology. A refusal
// that only says that the cluster ids differ is not shown. One about differing cluster files is.
bool SaysMore(const Refusal& refusal) {
  return refusal.reason != Reason::kWrongCluster || refusal.metadata.contains("field");
}

// Whether a call was refused only for its capped feature level. The cap yields to `topology`, which
// came with the refusal, so the operator has nothing to do.
bool IsDueToCap(const Refusal& refusal, const NodeCard& self, const Topology& topology) {
  return refusal.reason == Reason::kNodeTooOld && self.feature_level >= topology.feature_level;
}

}  // namespace

void Founding::ConsiderTopology(const std::string& record, const std::string& from,
                                const std::optional<Refusal>& refused) {
  if (topology_ || storing_ || binding_in_flight_) return;
  auto topology = DecodeTopology(record);
  if (!topology.ok()) {
    return SetObstacle(from, fmt::format("{} sent a topology that cannot be used: {}", from,
                                         Message(topology.status())));
  }
  if (const Status agree = CheckTerms(options_.terms, *topology); !agree.ok()) {
    return SetObstacle(from, Message(agree));
  }
  if (options_.cluster_id && topology->cluster_id != *options_.cluster_id) {
    return SetObstacle(
        from, fmt::format("{} belongs to cluster {}, but cluster.id is {}", from,
                          topology->cluster_id.ToString(), options_.cluster_id->ToString()));
  }
  if (IsBoundElsewhere(*topology)) {
    return SetObstacle(
        from, fmt::format("{} belongs to cluster {}, this node is bound to {}; if that one was "
                          "never founded, empty the data directory",
                          from, topology->cluster_id.ToString(), binding_.cluster_id.ToString()));
  }
  if (topology->Find(options_.self.uuid) == nullptr) {
    return AskToJoin(*std::move(topology), from, refused);
  }
  if (binding_.cluster_id == topology->cluster_id) return Store(*std::move(topology));
  joining_ = *std::move(topology);
  Bind({.cluster_id = joining_->cluster_id, .founder = {}});
}

// Whether this node has promised to help found a cluster other than that of `topology`, and must
// keep the promise because the founder may rely on it. The promise no longer counts if the founder
// is this node itself, or is a member of `topology`.
bool Founding::IsBoundElsewhere(const Topology& topology) const {
  if (binding_.cluster_id.is_nil() || binding_.cluster_id == topology.cluster_id) return false;
  return binding_.founder != options_.self.uuid && topology.Find(binding_.founder) == nullptr;
}

void Founding::AskToJoin(Topology topology, const std::string& from,
                         const std::optional<Refusal>& refused) {
  if (seen_ && seen_->cluster_id != topology.cluster_id) {
    return SetObstacle(
        from, fmt::format("{} belongs to cluster {}, another one, {}, is asked already; set "
                          "cluster.id in the cluster file to say which",
                          from, topology.cluster_id.ToString(), seen_->cluster_id.ToString()));
  }
  asks_ = true;
  const bool is_new = !seen_;
  if (is_new || seen_->epoch < topology.epoch) seen_ = std::move(topology);
  if (is_new) {
    Say(LogLevel::kInfo,
        fmt::format("cluster {} ({}) exists without {}: asking it to take this node in",
                    seen_->cluster_name, seen_->cluster_id.ToString(), options_.self.name));
    hello_at_ = Instant::min();
  }
  const bool is_elsewhere = !binding_.cluster_id.is_nil();
  if (is_elsewhere && binding_.cluster_id != seen_->cluster_id) Bind({});
  const std::string obstacle = WhatIsInTheWay(*seen_, refused);
  if (!obstacle.empty()) return SetObstacle(from, obstacle);
  obstacles_.erase(from);
}

std::string Founding::WhatIsInTheWay(const Topology& topology,
                                     const std::optional<Refusal>& refused) const {
  if (refused && !IsDueToCap(*refused, options_.self, topology) && SaysMore(*refused)) {
    return refused->message;
  }
  const Member* namesake = topology.FindName(options_.self.name);
  if (namesake == nullptr) return "";
  return Explain({.why = Rejection::Why::kNameInUse, .node = namesake->id}, topology).message;
}

// Handles an answer from a cluster with another id, which may be this node's cluster after disaster
// recovery. If its topology is newer and lists this node as removed, passes it to the caller.
void Founding::ConsiderSuccessor(const HelloResponse& response) {
  auto topology = DecodeTopology(response.topology);
  if (!topology.ok() || topology->FindRemoved(options_.self.uuid) == nullptr) return;
  if (topology->epoch > topology_->epoch) effects_.newer = *std::move(topology);
}

void Founding::OnAnswerToMember(const std::string& from, const HelloResponse& response) {
  if (response.envelope.cluster_id != topology_->cluster_id) {
    if (response.refused) SetObstacle(from, response.refused->message);
    return ConsiderSuccessor(response);
  }
  if (response.envelope.epoch < topology_->epoch) return;
  informed_.insert(from);
  if (!announcing_ && response.envelope.epoch == topology_->epoch) return;
  auto topology = DecodeTopology(response.topology);
  if (!topology.ok() || topology->cluster_id != topology_->cluster_id) {
    return SetObstacle(
        from, fmt::format("{} sent a topology that cannot be used: {}", from,
                          topology.ok() ? "it is of another cluster" : Message(topology.status())));
  }
  const Member* self = topology->Find(options_.self.uuid);
  if (self != nullptr && response.refused &&
      !IsDueToCap(*response.refused, options_.self, *topology)) {
    SetObstacle(from, response.refused->message);
  }
  // Keep announcing until a member's topology has this node's current card.
  announcing_ = announcing_ && self != nullptr && (response.refused || self->card != MakeCard());
  const bool concerns = self != nullptr || topology->FindRemoved(options_.self.uuid) != nullptr;
  if (concerns && topology->epoch > topology_->epoch) effects_.newer = *std::move(topology);
}

}  // namespace kvd::topology
