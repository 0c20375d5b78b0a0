#include "tests/bench/versus/stores/redis.h"

#include <fmt/format.h>

#include "common/check.h"
#include "tests/bench/versus/stores/redis_load.h"
#include "tests/support/eventually.h"

namespace kvd::bench {
namespace {

constexpr size_t kNodes = 3;

}  // namespace

RedisTrio::RedisTrio() {
  for (size_t node = 0; node < kNodes; ++node) {
    std::vector<std::string> role;
    if (node > 0) role = {"--replicaof", "127.0.0.1", std::to_string(servers_[0]->port())};
    servers_.push_back(
        std::make_unique<RedisServer>(folder_.path(), fmt::format("r{}", node), role));
  }
}

bool RedisTrio::AwaitFollowers() const {
  return testing::Eventually([this] {
    const RedisConnection connection = ConnectRedis(servers_[0]->port());
    if (connection == nullptr) return false;
    redisAppendCommand(connection.get(), "SET ready yes");
    redisAppendCommand(connection.get(), "WAIT 2 1000");
    if (NextReply(*connection) == nullptr) return false;
    const RedisReply followers = NextReply(*connection);
    return followers != nullptr && followers->type == REDIS_REPLY_INTEGER &&
           followers->integer == kNodes - 1;
  });
}

void RedisTrio::Fill(uint64_t records, Indexed indexed) const {
  KVD_CHECK(AwaitFollowers(), "Valkey and its followers answer");
  SetFsync(servers_, Fsync::kEverySecond);
  FillRedis(servers_[0]->port(), records, RecordPut);
  if (indexed == Indexed::kYes) {
    SendToRedis(servers_[0]->port(), records, [](redisContext& connection, uint64_t record) {
      const uint64_t position = PositionOf(record);
      redisAppendCommand(&connection, "ZADD %s %s %s", kRedisIndex, ScoreOf(position).c_str(),
                         KeyAt(position).c_str());
    });
  }
  KVD_CHECK(AwaitFollowers(), "Valkey's followers have all keys");
  SetFsync(servers_, Fsync::kAlways);
}

LoadResult RedisTrio::Run(const Work& work, int connections, int pipeline) const {
  return RunRedisLoad(
      {.work = work, .connections = connections, .pipeline = pipeline, .waits = true},
      {{.port = servers_[0]->port()}});
}

}  // namespace kvd::bench
