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
// A node asks to join an existing cluster, and never founds one, if it is told to (`cluster.id` in
// the file, --join) or if it is shown a topology of which it is no member. If it was founding a
// cluster itself, it first gives that up on disk. It then calls one member after another until a
// topology names it, and binds itself to that cluster. Members report to their node which nodes ask
// to join. The answer of the cluster comes back by SetJoinAnswer().
//
// A member that starts again announces itself too, until a member that knows its card has answered.
// The others thus learn its new address, and it learns whether it was removed.
//
// Pure: what must be on disk before it is said goes out as a request and comes back as On...().
// Until then Founding says nothing that depends on it.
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

// Names one Hello that awaits its answer.
using HelloId = Id<struct HelloIdTag, uint64_t>;

// What Founding asks to be done, in order.
struct FoundingEffects {
  struct Hello {
    std::string name;     // Of the called node, or its address where the name is not known.
    std::string address;  // Its peer_address.
    HelloRequest request;
  };
  struct Answer {
    HelloId id;
    HelloResponse response;
  };

  std::vector<Hello> hellos;
  std::vector<Answer> answers;
  std::optional<Binding> bind;    // Make durable, then call OnBound().
  std::optional<Topology> store;  // Make durable, then call OnStored().
  std::vector<LogLine> log;

  // Member: who asked to join, and members that called with another card than the topology has, in
  // order. Repeated as the calls are.
  std::vector<NodeCard> announced;

  // Member: another one showed a later topology of the cluster. This node is a member of it, or was
  // removed. Nothing is done about it here.
  std::optional<Topology> newer;
};

class Founding {
 public:
  using Peer = topology::Peer;

  struct Options {
    NodeCard self;
    Incarnation incarnation;
    ClusterTerms terms;
    std::vector<Peer> peers;           // The other nodes listed in the file.
    std::vector<std::string> join;     // --join: peer addresses to ask; then never found.
    std::optional<Uuid> cluster_id;    // `cluster.id` of the file: join this one, never found.
    Binding binding;                   // As read from the data directory.
    std::optional<Topology> topology;  // Likewise; then there is nothing left to found.
    Uuid fresh_cluster_id;             // Drawn by the caller; used if this node founds.
    std::string unreached = {};        // Why other nodes may not get to this one; empty: they do.
    Duration hello_every = std::chrono::milliseconds(100);     // All, while a cluster is founded.
    Duration ask_every = std::chrono::milliseconds(200);       // One of a cluster that exists.
    Duration announce_every = std::chrono::milliseconds(500);  // All, after a restart.
  };

  explicit Founding(Options options);

  // Calls the nodes that still have to be called. Call at NextWakeAt().
  void Advance(Instant now);

  // A node calls this one. Every Hello is answered exactly once, now or after OnBound().
  void OnHello(HelloId id, const HelloRequest& request);

  // `name` answered a Hello. An answer that never comes is not reported: the calls repeat.
  void OnHelloAnswer(const std::string& name, const HelloResponse& response);

  void OnBound();
  void OnStored();

  // The cluster decided a newer topology, which this node is to hold: it is stored, and in force
  // here from OnStored() on. An older one is ignored. REQUIRES: there is a topology.
  void Supersede(const Topology& newer);

  // Likewise, and it is on this node's disk already, by the hand of who does all of the above for
  // this node: from now on it is in force here, too.
  void TakeOver(Topology topology) { topology_ = std::move(topology); }

  // Calls a member that nobody hears: it may have missed that this node has moved, and all that was
  // decided since. REQUIRES: there is a topology.
  void Seek(const Member& member);

  // What `node`, which asks to join, is told from now on, for a minute unless it is said again;
  // nullopt: nothing is in its way.
  void SetJoinAnswer(const Uuid& node, std::optional<Refusal> refusal);

  // Moves out what is to be done.
  [[nodiscard]] FoundingEffects TakeEffects();

  // The topology, once it is on this node's disk; nullptr before.
  [[nodiscard]] const Topology* topology() const { return topology_ ? &*topology_ : nullptr; }
  [[nodiscard]] const Binding& binding() const { return binding_; }

  // What is waited for, as a sentence for people; empty when done.
  [[nodiscard]] std::string WaitingFor() const;

  // Whether a listed node has answered a Hello of this process.
  [[nodiscard]] bool HasHeard(const std::string& name) const { return heard_.contains(name); }

  // When Advance() has something to do; Instant::max() when done.
  [[nodiscard]] Instant NextWakeAt() const;

 private:
  [[nodiscard]] bool IsFounder() const;
  [[nodiscard]] bool HandsOn() const;
  [[nodiscard]] Envelope MakeEnvelope(const Uuid& to) const;
  [[nodiscard]] std::vector<Addressee> Addressees() const;
  [[nodiscard]] HelloRequest MakeHello(const Addressee& to) const;
  void SendHello(const Addressee& to);

  // Being called.
  [[nodiscard]] HelloResponse MakeAnswer(const HelloRequest& request) const;
  [[nodiscard]] std::optional<Refusal> Refuse(const HelloRequest& request) const;
  [[nodiscard]] std::optional<Refusal> RefuseFounder(const HelloRequest& request) const;
  [[nodiscard]] std::optional<Refusal> RefuseTerms(const HelloRequest& request) const;
  [[nodiscard]] std::optional<Refusal> RefuseOldFounder(const NodeCard& card) const;
  [[nodiscard]] std::optional<Refusal> RefuseRemoved(const HelloRequest& request) const;
  void Announce(const HelloRequest& request);

  // Founding.
  void Bind(const Binding& binding);
  void FoundIfComplete();
  void Store(Topology topology);
  void AnnounceIfMisplaced();

  // Joining.
  void ConsiderTopology(const std::string& record, const std::string& from,
                        const std::optional<Refusal>& refused);
  void AskToJoin(Topology topology, const std::string& from, const std::optional<Refusal>& refused);
  [[nodiscard]] std::string WhatIsInTheWay(const Topology& topology,
                                           const std::optional<Refusal>& refused) const;
  [[nodiscard]] bool IsBoundElsewhere(const Topology& topology) const;

  // Being a member again.
  void OnAnswerToMember(const std::string& from, const HelloResponse& response);
  void ConsiderSuccessor(const HelloResponse& response);

  void Say(LogLevel level, std::string message);
  void SetObstacle(const std::string& peer, std::string obstacle);

  const Options options_;
  std::vector<Peer> known_;  // Of the file and of --join.
  Binding binding_;
  std::optional<Binding> binding_underway_;
  std::optional<Topology> joining_;  // To be stored once the binding to its cluster is durable.
  std::optional<Topology> storing_;
  std::optional<Topology> to_store_;  // Newer than that.
  std::optional<Topology> topology_;

  std::map<std::string, NodeCard> bound_;         // Founder: who answered that it is bound to us.
  std::map<std::string, std::string> obstacles_;  // Per peer, why it does not help; reported once.
  std::vector<std::pair<HelloId, HelloRequest>> waiting_for_bind_;
  std::set<std::string> informed_;  // Peers that hold the topology.

  bool asks_ = false;             // To join a cluster that exists.
  std::optional<Topology> seen_;  // Of that cluster, without this node.
  std::set<std::string> heard_;   // Who has answered.
  size_t next_ = 0;               // Whom to ask, counted up.
  bool announcing_ = false;       // A member, until another one knows its card.
  JoinRefusals join_refusals_;

  Instant now_{};
  Instant hello_at_ = Instant::min();
  FoundingEffects effects_;
};

}  // namespace kvd::topology
