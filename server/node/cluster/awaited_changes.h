// Requested joins and replacements that cannot start before their new node contacts the cluster.
// Clients repeat such a request until they see the change start, so a change that is no longer
// requested is forgotten after a while.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "common/clock.h"
#include "server/node/core/messages.h"
#include "server/topology/command.h"
#include "server/topology/topology.h"

namespace kvd::node {

// The name of the node that must contact the cluster before `change` can start; nullptr: none.
[[nodiscard]] const std::string* NewcomerOf(const Change& change);

class AwaitedChanges {
 public:
  // Forgets the changes whose node has become a member, and those not requested recently. Call it
  // before the methods below.
  void Forget(const topology::Topology& topology, Instant now);

  // Registers or refreshes a change. Returns the waiting job, or a refusal if the change was just
  // withdrawn. REQUIRES: NewcomerOf(start.change) != nullptr.
  [[nodiscard]] Result Await(const StartChange& start, Instant now);

  // Withdraws the change that waits for `node`.
  [[nodiscard]] Result Withdraw(const std::string& node, Instant now);

  // Returns the replacement that waits for the new node `card`; nullopt: there is none.
  [[nodiscard]] std::optional<topology::StartReplace> ReplacementBy(
      const topology::NodeCard& card, const topology::Topology& topology) const;

  void List(Jobs& jobs) const;

 private:
  struct Awaited {
    StartChange start;
    Instant since;  // When the change was last requested, or withdrawn.
    bool withdrawn = false;
  };

  [[nodiscard]] static JobView View(const Awaited& awaited);

  std::map<std::string, Awaited> awaited_;  // By the name of the new node.
};

}  // namespace kvd::node
