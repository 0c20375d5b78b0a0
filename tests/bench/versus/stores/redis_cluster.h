// Redis Cluster as Debian has it: three masters that share the keys and a replica of each, on
// loopback, in a folder of its own.
//
// What it promises is less than kvd does: a master acknowledges a write that its replica need not
// have yet, so one that was acknowledged, and read, is lost when the replica takes over; and with
// an fsync every second, also when the machine stops.
//
// Threading: confined to the program's main thread.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "tests/bench/versus/load/load.h"
#include "tests/bench/versus/stores/redis_load.h"
#include "tests/bench/versus/stores/redis_server.h"
#include "tests/support/files.h"
#include "tests/support/reserved_port.h"

namespace kvd::bench {

class RedisCluster {
 public:
  // Starts six servers that are no cluster yet.
  RedisCluster();

  // Makes them one with redis-cli, waits until every slot is served and every replica follows, and
  // writes the records. Aborts if that fails.
  void Fill(uint64_t records);

  // Each key is asked of its master. Returns when the replicas have everything and all of it is
  // fsynced, which the latencies do not include: who is measured next has the machine to itself.
  // REQUIRES: Fill() was called.
  [[nodiscard]] LoadResult Run(Fsync fsync, const Work& work, int pipeline) const;

  [[nodiscard]] std::vector<pid_t> pids() const { return PidsOf(servers_); }

 private:
  [[nodiscard]] bool Found() const;
  [[nodiscard]] bool IsServed() const;
  void LearnKeys(uint64_t records);
  void AwaitReplicas() const;

  testing::TempFolder folder_;
  std::vector<testing::ReservedPort> bus_ports_;
  std::vector<std::unique_ptr<RedisServer>> servers_;
  std::vector<RedisKeys> masters_;
};

}  // namespace kvd::bench
