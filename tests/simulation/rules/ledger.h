// What a cluster may never take back, seen from outside: which topologies it has had, and which
// cluster a node is bound to. Compared with what each process shows when it starts and while it
// runs.
//
//   S1   the epoch that a node knows never falls, across restarts too
//   S15  epochs are consecutive, have one content each, and are the system group's to decide:
//        nobody holds one that is not committed and applied there
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "common/features.h"
#include "common/uuid.h"
#include "server/node/core/view.h"
#include "server/partition/command.h"
#include "server/partition/state_machines.h"
#include "server/topology/messages.h"
#include "tests/simulation/rules/consensus.h"
#include "tests/simulation/world/network.h"
#include "tests/simulation/world/world.h"

namespace kvd::simulation {

class Ledger {
 public:
  Ledger(World& world, Consensus& consensus) : world_(world), consensus_(consensus) {}

  // `host`, the node `self`, answered a Hello, saying that it is bound to `binding`.
  void SaidBound(HostId host, const Uuid& self, const topology::Binding& binding);

  // `host`, called `name`, starts with this on its disk.
  void Started(HostId host, const std::string& name, const topology::Binding& binding);

  // The disk of `host` was emptied: it is somebody else.
  void Wiped(HostId host);

  // A replica of the system group applied this.
  void Applied(const partition::ApplyJob& job, const partition::Applied& applied);

  // `host` shows this cluster.
  void Shows(HostId host, const node::ClusterView& view, const std::string& topology_bytes);

  // The newest topology that was decided; nullopt: the one of the founding, or none.
  [[nodiscard]] const std::optional<topology::Topology>& newest() const { return newest_; }

  // Whether the newest topology permits `feature`.
  [[nodiscard]] bool Permits(Feature feature) const {
    const std::optional<topology::Topology>& topology = newest_ ? newest_ : founded_;
    return topology && topology->Permits(feature);
  }

  // How often the desired number of replicas has changed.
  [[nodiscard]] uint32_t replication_changes() const { return replication_changes_; }

  // As the cluster was founded. Until then everything is in partition 0, where nothing is written.
  [[nodiscard]] KeyPlacement key_placement() const {
    return founded_ ? founded_->key_placement() : KeyPlacement{};
  }

  [[nodiscard]] bool is_founded() const { return founded_.has_value(); }

 private:
  [[nodiscard]] bool MayBecome(const topology::Binding& said, const topology::Binding& now) const;
  void Decided(const std::string& record);

  World& world_;
  Consensus& consensus_;
  std::optional<Uuid> cluster_id_;
  std::map<Epoch, std::string> topologies_;  // As bytes: that of the founding, and decided ones.
  std::optional<topology::Topology> founded_;
  std::optional<topology::Topology> newest_;
  uint32_t replication_changes_ = 0;
  std::map<HostId, Epoch> epochs_;
  std::map<HostId, topology::Binding> bound_;
};

}  // namespace kvd::simulation
