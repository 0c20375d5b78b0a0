// The load that Redis gets, whatever its shape: connections that each send a batch of commands, and
// the next one when all of it is answered (a closed loop), from one thread. A command's latency is
// that of its batch.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/bench/versus/load/load.h"

namespace kvd::bench {

inline constexpr int kRedisConnections = 50;

// The sorted set of all keys, by position. An insert adds to it. A scan reads keys from it, and
// then their values.
inline constexpr const char* kRedisIndex = "index";
[[nodiscard]] std::string ScoreOf(uint64_t position);

struct RedisLoad {
  Work work;
  int connections = kRedisConnections;  // Over the servers in turn.
  int pipeline = 1;                     // Operations in a batch.
  bool waits = false;  // A batch with writes ends with a WAIT until one follower has them.
};

struct RedisKeys {
  uint16_t port = 0;
  // The server has only these, and is asked for one as often as for another. Empty: it has all.
  std::vector<uint32_t> records{};
};

// A batch of which anything is refused, missing or not confirmed counts as failed. A server that
// does not answer for ten seconds ends the program.
[[nodiscard]] LoadResult RunRedisLoad(const RedisLoad& load, const std::vector<RedisKeys>& servers);

}  // namespace kvd::bench
