// Remembers how much of its log every other member was heard to have on disk, since this process
// started. A member that returns with less has forgotten what it acknowledged, and how it voted.
// Its disk was put back to an earlier moment, or is a copy, or lost what it had reported as
// written.
//
// After a restart, what counts is how much the log held when the new incarnation began. What was
// written since then proves nothing. Within an incarnation a log never gets shorter, unless the
// whole machine is put back, its memory included.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "common/uuid.h"
#include "server/node/core/membership.h"
#include "server/storage/log.h"
#include "server/topology/messages.h"
#include "server/topology/topology.h"

namespace kvd::node {

class HeardLogs {
 public:
  // `node` says under `incarnation` how far its log reaches. Something is returned, and nothing
  // changes, if that is less than it said before. REQUIRES: calls in the order in which it said so.
  [[nodiscard]] std::optional<ForgottenLog> Hear(const Uuid& node, const Incarnation& incarnation,
                                                 const storage::LogReach& log);

  // The last batch that `node` was heard to hold; 0: it was not heard.
  [[nodiscard]] uint64_t Find(const Uuid& node) const;

  // Who is no member is forgotten.
  void KeepOnly(const topology::Topology& topology);

 private:
  struct Heard {
    Incarnation incarnation;
    uint64_t synced = 0;
  };

  std::map<Uuid, Heard> heard_;
};

}  // namespace kvd::node
