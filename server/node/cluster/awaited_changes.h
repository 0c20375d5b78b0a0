// Changes that operators asked for and that cannot begin before a new node calls in: one that
// joins, or one that takes the place of another. Operators ask again and again until they see the
// change begin, so a change that nobody asks for any more is forgotten after a while.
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

// The node that has to call in before the change can begin; nullptr: none.
[[nodiscard]] const std::string* NewcomerOf(const Change& change);

class AwaitedChanges {
 public:
  // Forgets changes whose node is a member, and those that nobody asked for lately. Call it before
  // the methods below.
  void Forget(const topology::Topology& topology, Instant now);

  // An operator asks for the change, for the first time or again: the job that waits, or a refusal
  // if it was withdrawn a moment ago. REQUIRES: NewcomerOf().
  [[nodiscard]] Result Await(const StartChange& start, Instant now);

  // An operator withdraws the change that waits for `node`.
  [[nodiscard]] Result Withdraw(const std::string& node, Instant now);

  // The change that begins now that a node which is no member has called in; nullopt: none replaces
  // another node by it.
  [[nodiscard]] std::optional<topology::StartReplace> ReplacementBy(
      const topology::NodeCard& card, const topology::Topology& topology) const;

  // Adds the jobs that wait.
  void List(Jobs& jobs) const;

 private:
  struct Awaited {
    StartChange start;
    Instant since;  // When it was asked for last, or withdrawn.
    bool withdrawn = false;
  };

  [[nodiscard]] static JobView View(const Awaited& awaited);

  std::map<std::string, Awaited> awaited_;  // By the name of the node that has to call in.
};

}  // namespace kvd::node
