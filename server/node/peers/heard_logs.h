// Remembers how much of its log each other member has reported as durable since this process
// started. A member that returns with a shorter log has lost its acknowledged entries and votes.
// Its disk was rolled back, is a copy, or lost synced writes.
//
// When a member has restarted, the check uses the length that its log had at startup, because later
// writes could hide the loss. While a process runs, its log gets shorter only if the whole machine
// is rolled back, including its memory.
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
  // Records the log length that `node` reports. If the log is shorter than reported earlier,
  // returns the evidence and records nothing. REQUIRES: calls follow the order of the reports.
  [[nodiscard]] std::optional<ForgottenLog> Hear(const Uuid& node, const Incarnation& incarnation,
                                                 const storage::LogReach& log);

  // The number of the last log batch that `node` reported as durable; 0: no report.
  [[nodiscard]] uint64_t Find(const Uuid& node) const;

  void KeepOnly(const topology::Topology& topology);

 private:
  struct Heard {
    Incarnation incarnation;
    uint64_t synced = 0;
  };

  std::map<Uuid, Heard> heard_;
};

}  // namespace kvd::node
