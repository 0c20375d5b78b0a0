// Serves the reads and trims of event logs. Any node does so, by subrequests to the log's owner: it
// gets the counter, then scans the events up to that counter, and for a trim deletes them.
//
// The order of the two reads matters. An event is written together with the counter that includes
// it, so an event up to the counter that the scan lacks is lost, and is not merely late.
//
// Pure. Threading: confined to the node.
#pragma once

#include <cstdint>

#include "common/key_range.h"
#include "server/node/requests/executor.h"
#include "server/node/requests/shard_parts.h"

namespace kvd::node {

class EventLogs final : public Executor {
 public:
  // One trim is one entry of the Raft log, and must not keep the applier busy for long.
  static constexpr uint32_t kMaxTrimmed = 2000;

  explicit EventLogs(const ShardParts& shard) : shard_(shard) {}

  void Execute(Ticket ticket, Request& request) override;

 private:
  // Calls `done` with the result, unless that is a refusal, which then answers the request.
  template <typename Done>
  void Send(Ticket ticket, Operation operation, Done done);
  template <typename Done>
  void SendScan(Ticket ticket, const ScanRequest& scan, Done done);

  void OnCounter(Ticket ticket, const Result& counter);

  void BeginRead(Ticket ticket, const EventLogRead& read, uint64_t last);
  void ReadFrom(Ticket ticket, KeyRange range, uint64_t last);
  void OnEvents(Ticket ticket, ScanPage scanned, uint64_t last);

  void BeginTrim(Ticket ticket, const EventLogTrim& trim, uint64_t last);
  void Delete(Ticket ticket, ScanPage scanned);

  const ShardParts& shard_;
};

}  // namespace kvd::node
