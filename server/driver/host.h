// Carries out the effects of a node in the order that correctness requires. The daemon's runtime,
// the simulator and the unit tests each implement Host, and differ only in when the work is done.
//
// Pure. Threading: that of the host.
#pragma once

#include <cstdint>
#include <string>

#include "common/log.h"
#include "server/driver/log_batch.h"
#include "server/driver/transport.h"
#include "server/node/core/effects.h"

namespace kvd::driver {

// No method blocks. Results come back to the node through Deliver() (report.h).
class Host {
 public:
  virtual ~Host() = default;

  virtual void Log(const LogLine& line) = 0;

  // Queue work for the log writer (log_batch.h), for a shard's DiskWorker, and for the reader of
  // scans.
  virtual void Write(LogJob job) = 0;
  virtual void Work(uint32_t shard, node::DiskJobs&& jobs) = 0;
  virtual void Scan(node::ScanJob job) = 0;
  virtual void Scan(node::EventsJob job) = 0;

  // Queues a call of CheckReplica() (reads.h).
  virtual void Check(node::CheckJob job) = 0;

  // Queues a call of Node::OnShardMessage().
  virtual void SendToShard(uint32_t shard, node::ShardMessage message) = 0;

  // Called when the matching field of node::Effects is set; see there for the meaning of each.
  virtual void OnCondemned(const std::string& why) = 0;
  virtual void OnRemoved() = 0;
  virtual void OnRenew() = 0;
  virtual void OnStepAnswer(const node::StepAnswer& /*answer*/) {}
};

// Moves the effects of a round of `shard` to `host` and `transport`. If the shard has found that
// the disk lost writes (Effects::condemned), only the log lines are written, and OnCondemned() is
// called.
void CarryOut(uint32_t shard, node::Effects& effects, Host& host, Transport& transport);

}  // namespace kvd::driver
