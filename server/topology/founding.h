// How a node gets its first topology. A cluster is founded by one node, once, and this is durable
// on all founding nodes before any of them relies on it. Nodes that come later ask to join.
//
// The first node by name founds the cluster. It draws a cluster id, binds itself to it on disk, and
// calls every listed node until each has answered that it is bound, on disk, to this id and this
// founder. Only then does it write epoch 1 and pass it on. Every other node asks the listed nodes
// until one of them shows it a topology of which it is a member.
//
//   Blank --bind--> Bound --all answered (founder) / topology received--> Storing --stored--> Done
//
// A node asks to join an existing cluster, and never founds one, if it is configured to (--join,
// `cluster.id`) or if it receives a topology of which it is not a member. It first abandons any
// founding of its own, durably. It then calls one member after another until a topology includes
// it, and binds itself to that cluster. On a member, Founding reports join requests in its effects,
// and gets the cluster's answer through SetJoinAnswer().
//
// A member that restarts calls its peers too, until one answers with this node's current NodeCard.
// The peers thus learn its new address, and it learns whether it was removed.
//
// Pure: disk writes are requested as effects and confirmed by OnBound() and OnStored(). Founding
// sends no message that depends on a write before that write is confirmed.
//
// Threading: confined to the node.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/clock.h"
#include "common/log.h"
#include "server/topology/addressees.h"
#include "server/topology/join_refusals.h"
#include "server/topology/messages.h"
#include "server/topology/topology.h"

namespace kvd::topology {

// Identifies an incoming Hello call until it is answered.
using HelloId = Id<struct HelloIdTag, uint64_t>;

// The actions that Founding requests from its caller, in order.
struct FoundingEffects {
  struct Hello {
    std::string name;     // The called node's name, or its address if the name is unknown.
    std::string address;  // The called node's peer_address.
    HelloRequest request;
  };
  struct Answer {
    HelloId id;
    HelloResponse response;
  };

  std::vector<Hello> hellos;
  std::vector<Answer> answers;
  std::optional<Binding> bind;    // A binding to store durably; then call OnBound().
  std::optional<Topology> store;  // A topology to store durably; then call OnStored().
  std::vector<LogLine> log;

  // The nodes that asked to join, or whose NodeCard differs from the one in the topology, in order
  // of arrival. Set only if this node is a member. A node that calls again is listed again.
  std::vector<NodeCard> announced;

  // A newer topology that a peer has sent, and that lists this node as a member or as removed. Set
  // only if this node already has a topology. Founding itself does not adopt the newer one.
  std::optional<Topology> newer;
};

class Founding {
 public:
  using Peer = topology::Peer;

  struct Options {
    NodeCard self;
    Incarnation incarnation;
    ClusterTerms terms;
    std::vector<Peer> peers;           // The other nodes listed in the cluster file.
    std::vector<std::string> join;     // Peer addresses from --join. If set, never found a cluster.
    std::optional<Uuid> cluster_id;    // From the cluster file. If set, only join this cluster.
    Binding binding;                   // The cluster that this node is bound to, as on disk.
    std::optional<Topology> topology;  // The stored topology, if any. If set, founding is over.
    Uuid fresh_cluster_id;             // Random; used if this node founds the cluster.
    std::string unreached = {};        // Why peers may be unable to reach this node, or empty.
    // How often all peers are called while the cluster is being founded.
    Duration hello_every = std::chrono::milliseconds(100);
    // How often a joining node asks to be admitted. It calls one peer each time.
    Duration ask_every = std::chrono::milliseconds(200);
    // How often a restarted member calls all peers to tell them its NodeCard.
    Duration announce_every = std::chrono::milliseconds(500);
    // Holds an upgrade open, see feature_level().
    uint32_t max_feature_level = kFeatureLevel;
    // Derived from the clock. Used if this node founds the cluster, and `terms` has no first_index.
    Index default_first_index = 0;
  };

  explicit Founding(Options options);

  // Sends the Hello calls that are due. Call at NextWakeAt().
  void Advance(Instant now);

  // Handles an incoming Hello. Every Hello is answered exactly once, now or after OnBound().
  void OnHello(HelloId id, const HelloRequest& request);

  // Handles the answer of `name` to a Hello. Failed calls need no report, because calls repeat.
  void OnHelloAnswer(const std::string& name, const HelloResponse& response);

  void OnBound();
  void OnStored();

  // Requests that `newer` be stored. It takes effect at OnStored(). Ignored unless its epoch is the
  // highest so far. REQUIRES: topology() != nullptr.
  void Supersede(const Topology& newer);

  // Adopts `topology` at once, without a disk write. Use it when another Founding object of this
  // node has already stored that topology.
  void TakeOver(Topology topology) { topology_ = std::move(topology); }

  // Sends a Hello to an unreachable member. It may have been offline when this node changed its
  // address, and would then keep calling the old one. REQUIRES: topology() != nullptr.
  //
  // With `is_large`, it tests the path to any member for large packets. Unlike a frame on the link,
  // a lost Hello blocks nothing, because it has its own connection.
  void Seek(const Member& member, bool is_large = false);

  // For the next minute, refuses join requests of `node` with `refusal`; nullopt cancels that.
  void SetJoinAnswer(const Uuid& node, std::optional<Refusal> refusal);

  [[nodiscard]] FoundingEffects TakeEffects();

  // The topology, once it is on this node's disk; nullptr before.
  [[nodiscard]] const Topology* topology() const { return topology_ ? &*topology_ : nullptr; }
  [[nodiscard]] const Binding& binding() const { return binding_; }

  // The level that this node tells others: that of its release, capped by `max_feature_level`. The
  // cap yields to kLowestLevel and to the cluster's level, so it never shuts the node out.
  [[nodiscard]] uint32_t feature_level() const;

  // Whether the cap is in effect.
  [[nodiscard]] bool HoldsUpgrade() const { return feature_level() < options_.self.feature_level; }

  // Describes for the operator what this node is waiting for; empty once it has a topology.
  [[nodiscard]] std::string WaitingFor() const;

  // Whether this node is no member yet, but has seen a topology of the cluster to join.
  [[nodiscard]] bool AwaitsAdmission() const { return !topology_ && seen_; }

  // Whether the peer `name` has answered a Hello since this process started.
  [[nodiscard]] bool HasHeard(const std::string& name) const { return heard_.contains(name); }

  // When to call Advance() next; Instant::max() if no call is pending.
  [[nodiscard]] Instant NextWakeAt() const;

 private:
  [[nodiscard]] bool IsFounder() const;
  [[nodiscard]] bool HandsOn() const;
  [[nodiscard]] NodeCard MakeCard() const;
  [[nodiscard]] Envelope MakeEnvelope(const Uuid& to) const;
  [[nodiscard]] std::vector<Addressee> Addressees() const;
  [[nodiscard]] HelloRequest MakeHello(const Addressee& to) const;
  void SendHello(const Addressee& to);

  // Answering Hello calls.
  [[nodiscard]] HelloResponse MakeAnswer(const HelloRequest& request) const;
  [[nodiscard]] std::optional<Refusal> Refuse(const HelloRequest& request) const;
  [[nodiscard]] std::optional<Refusal> RefuseFounder(const HelloRequest& request) const;
  [[nodiscard]] std::optional<Refusal> RefuseTerms(const HelloRequest& request) const;
  [[nodiscard]] static std::optional<Refusal> RefuseTooOld(const Envelope& envelope,
                                                           const NodeCard& card);
  [[nodiscard]] std::optional<Refusal> RefuseRemoved(const HelloRequest& request) const;
  void Announce(const HelloRequest& request);

  // Steps of founding a new cluster.
  void Bind(const Binding& binding);
  void FoundIfComplete();
  void Store(Topology topology);
  void AnnounceIfMisplaced();

  // Steps of joining an existing cluster.
  void ConsiderTopology(const std::string& record, const std::string& from,
                        const std::optional<Refusal>& refused);
  void AskToJoin(Topology topology, const std::string& from, const std::optional<Refusal>& refused);
  [[nodiscard]] std::string WhatIsInTheWay(const Topology& topology,
                                           const std::optional<Refusal>& refused) const;
  [[nodiscard]] bool IsBoundElsewhere(const Topology& topology) const;

  // Rejoining after a restart.
  void OnAnswerToMember(const std::string& from, const HelloResponse& response);
  void ConsiderSuccessor(const HelloResponse& response);

  void Say(LogLevel level, std::string message);
  void SetObstacle(const std::string& peer, std::string obstacle);

  const Options options_;
  std::vector<Peer> known_;  // Peers to call, from the cluster file and --join.
  Binding binding_;
  std::optional<Binding> binding_in_flight_;
  std::optional<Topology> joining_;  // A topology to store once the binding to it is durable.
  std::optional<Topology> storing_;
  std::optional<Topology> to_store_;  // A newer topology to store once `storing_` is durable.
  std::optional<Topology> topology_;

  // On the founder: the peers, by name, that have durably agreed to found its cluster.
  std::map<std::string, NodeCard> bound_;
  std::map<std::string, std::string> obstacles_;  // The last logged problem with each peer.
  std::vector<std::pair<HelloId, HelloRequest>> waiting_for_bind_;
  std::set<std::string> informed_;  // Peers known to have this node's topology or a newer one.

  bool asks_ = false;  // This node asks to join an existing cluster.
  // The newest known topology of the cluster to join. This node is not yet a member in it.
  std::optional<Topology> seen_;
  std::set<std::string> heard_;  // Peers that have answered a Hello.
  size_t next_ = 0;              // Round-robin counter for the next peer to ask.
  bool announcing_ = false;      // True until a peer's topology has this node's current card.
  JoinRefusals join_refusals_;

  Instant now_{};
  Instant hello_at_ = Instant::min();
  FoundingEffects effects_;
};

}  // namespace kvd::topology
