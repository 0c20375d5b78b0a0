// Redis as Debian has it, one that is written to and two that follow it, every write fsynced
// (appendfsync always), on loopback, in a folder of its own.
//
// Threading: confined to the program's main thread.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "tests/bench/versus/load/load.h"
#include "tests/bench/versus/stores/redis_server.h"
#include "tests/support/files.h"

namespace kvd::bench {

class RedisTrio {
 public:
  RedisTrio();

  // Writes the records, and waits until both followers have them. Aborts if that fails.
  enum class Indexed { kNo, kYes };  // In kRedisIndex, for scans.
  void Fill(uint64_t records, Indexed indexed) const;

  // Batches of `pipeline` operations. Those with writes end with a WAIT until one follower has
  // them: the nearest Redis has to "on a majority".
  [[nodiscard]] LoadResult Run(const Work& work, int connections, int pipeline) const;

  [[nodiscard]] std::vector<pid_t> pids() const { return PidsOf(servers_); }

 private:
  // False: they do not both follow.
  [[nodiscard]] bool AwaitFollowers() const;

  testing::TempFolder folder_;
  std::vector<std::unique_ptr<RedisServer>> servers_;
};

}  // namespace kvd::bench
