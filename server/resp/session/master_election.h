// Decides which node a Sentinel names as the master, and when it announces a switch.
//
// Every node serves every key, so two masters cost only speed, and no consensus is needed. Nodes
// report an address and an epoch in their heartbeats. Of those that a node hears, the master is the
// one with the highest epoch, and then with the first name. A node that finds itself the master
// takes an epoch above all that it has seen, so a node that returns does not take over.
//
// Under a preference for owners, the master follows them: the node that owns most partitions takes
// over if it has more than twice the master's. Nodes with similar shares thus do not take turns.
//
// Some libraries follow the last announcement of any Sentinel. So a node takes an epoch or
// announces only while it hears a majority, and has had the time to learn that it is not the one
// cut off.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "common/clock.h"
#include "config/host_port.h"
#include "server/node/core/view.h"

namespace kvd::resp {

class MasterElection {
 public:
  // Links fail, and come back, one after the other.
  static constexpr Duration kWaitAfterLoss = std::chrono::seconds(1);
  static constexpr Duration kWaitAfterReturn = std::chrono::seconds(3);

  // nullopt: not known. A client is then told the address at which it has reached this node.
  using Address = std::optional<config::HostPort>;

  struct Self {
    Address address = {};
    Address sentinel_only_address = {};
    bool is_serving = false;  // As a Sentinel.
    bool shares_master = false;
  };

  struct Candidate {
    Address address = {};
    uint64_t epoch = 0;
    uint32_t owned = 0;  // Partitions.
    Address sentinel_only_address = {};
    Address master = {};  // Whom it names.
  };
  using Candidates = std::map<std::string, Candidate>;  // By the node's name.

  // Returns the addresses that clients are now to leave for master(). Call a few times a second.
  [[nodiscard]] std::set<Address> Observe(const node::ClusterView& view, const Self& self,
                                          Instant now);

  [[nodiscard]] const Candidate& master() const { return master_; }
  [[nodiscard]] const Candidates& peers() const { return peers_; }  // The other nodes that are up.
  [[nodiscard]] node::SentinelReport report() const;

  // Whether the last Observe() has given up on a silent node, master or not. A node that drains
  // closes its connections by itself.
  [[nodiscard]] bool has_lost_peer() const { return has_lost_peer_; }

  // Whether this node shares a master with others and hears none, so clients should ask elsewhere.
  [[nodiscard]] bool is_isolated() const { return is_isolated_; }

  // Whether Sentinels name this node as a replica, and none that it hears names it as the master.
  [[nodiscard]] bool is_replica() const;

  // Both counts include this node.
  [[nodiscard]] size_t heard() const { return heard_; }
  [[nodiscard]] size_t members() const { return members_; }
  [[nodiscard]] const Candidate& own() const { return own_; }

 private:
  void NoteLinks(const node::ClusterView& view, Instant now);
  void NotePeers(const node::ClusterView& view);
  [[nodiscard]] Candidate Elect(const node::ClusterView& view, bool may_claim);
  [[nodiscard]] std::set<Address> TakeAbandoned();

  Candidate own_;
  Candidate master_;
  Candidates peers_;
  uint64_t highest_peer_epoch_ = 0;
  size_t members_ = 0;
  size_t heard_ = 0;  // Members, with this one.
  bool is_isolated_ = false;
  bool has_lost_peer_ = false;
  bool was_serving_ = false;
  std::optional<Instant> stable_at_;  // nullopt without a majority.

  // As of, and since, the last chance to announce.
  Candidates former_peers_;
  std::set<Address> former_masters_;
};

}  // namespace kvd::resp
