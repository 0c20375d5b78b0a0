#include "tests/bench/versus/stores/redis_cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "common/check.h"
#include "tests/support/eventually.h"

namespace kvd::bench {
namespace {

constexpr size_t kMasters = 3;
constexpr size_t kClusterNodes = 6;

// The text of an answer; empty if there is none.
std::string_view TextOf(const RedisReply& reply) {
  if (reply == nullptr || reply->str == nullptr) return {};
  return {reply->str, static_cast<size_t>(reply->len)};
}

bool Says(const RedisServer& server, const std::string& command, std::string_view what) {
  return TextOf(server.Ask(command)).find(what) != std::string_view::npos;
}

// A line of CLUSTER SLOTS: the slots from the first to the last are this master's.
struct SlotRange {
  int64_t first = 0;
  int64_t last = 0;
  size_t master = 0;
};

}  // namespace

RedisCluster::RedisCluster() {
  for (size_t node = 0; node < kClusterNodes; ++node) {
    const std::string bus_port = std::to_string(bus_ports_.emplace_back().port());
    servers_.push_back(std::make_unique<RedisServer>(
        folder_.path(), fmt::format("c{}", node),
        std::vector<std::string>{"--cluster-enabled", "yes", "--cluster-port", bus_port}));
  }
}

void RedisCluster::Fill(uint64_t records) {
  const auto answers = [](const auto& server) { return Says(*server, "PING", "PONG"); };
  KVD_CHECK(testing::Eventually([&] { return std::ranges::all_of(servers_, answers); }),
            "start Valkey");
  KVD_CHECK(Found() && testing::Eventually([this] { return IsServed(); }),
            "Valkey Cluster answers");
  LearnKeys(records);
  SetFsync(servers_, Fsync::kEverySecond);
  for (const RedisKeys& master : masters_) {
    FillRedis(master.port, master.records.size(),
              [&](uint64_t i) { return RecordPut(master.records[i]); });
  }
  SetFsync(servers_, Fsync::kAlways);
  AwaitReplicas();
}

bool RedisCluster::Found() const {
  std::vector<std::string> command = {"valkey-cli", "--cluster", "create"};
  for (size_t node = 0; node < kClusterNodes; ++node) {
    command.push_back(
        fmt::format("127.0.0.1:{}@{}", servers_[node]->port(), bus_ports_[node].port()));
  }
  command.insert(command.end(), {"--cluster-replicas", "1", "--cluster-yes"});
  const testing::Finished finished = testing::RunToEnd({.command = command});
  if (finished.code != 0) fmt::print(stderr, "valkey-cli: {}{}\n", finished.out, finished.err);
  return finished.code == 0;
}

bool RedisCluster::IsServed() const {
  return std::ranges::all_of(servers_, [](const auto& server) {
    return Says(*server, "CLUSTER INFO", "cluster_state:ok") &&
           (Says(*server, "INFO replication", "state=online") ||
            Says(*server, "INFO replication", "master_link_status:up"));
  });
}

void RedisCluster::LearnKeys(uint64_t records) {
  const RedisReply slots = servers_[0]->Ask("CLUSTER SLOTS");
  KVD_CHECK(slots != nullptr && slots->elements == kMasters, "each master has a range of slots");
  std::vector<SlotRange> ranges;
  for (size_t i = 0; i < slots->elements; ++i) {
    redisReply** const range = slots->element[i]->element;
    const redisReply& master = *range[2];
    masters_.push_back({.port = static_cast<uint16_t>(master.element[1]->integer)});
    ranges.push_back({.first = range[0]->integer, .last = range[1]->integer, .master = i});
  }
  const auto ask = [](redisContext& connection, uint64_t record) {
    redisAppendCommand(&connection, "CLUSTER KEYSLOT %s", KeyAt(PositionOf(record)).c_str());
  };
  SendToRedis(servers_[0]->port(), records, ask, [&](uint64_t record, const redisReply& slot) {
    const auto of = std::ranges::find_if(ranges, [&](const SlotRange& range) {
      return range.first <= slot.integer && slot.integer <= range.last;
    });
    KVD_CHECK(of != ranges.end(), "every slot has a master");
    masters_[of->master].records.push_back(static_cast<uint32_t>(record));
  });
}

LoadResult RedisCluster::Run(Fsync fsync, const Work& work, int pipeline) const {
  SetFsync(servers_, fsync);
  LoadResult result = RunRedisLoad({.work = work, .pipeline = pipeline}, masters_);
  SetFsync(servers_, Fsync::kAlways);
  AwaitReplicas();
  return result;
}

// The write that is waited for is behind all others, and its fsync is theirs, too.
void RedisCluster::AwaitReplicas() const {
  for (const RedisKeys& master : masters_) {
    const RedisConnection connection = ConnectRedis(master.port);
    KVD_CHECK(connection != nullptr, "connect to Valkey");
    redisAppendCommand(connection.get(), "SET %s %s", KeyOf(master.records.front()).c_str(),
                       std::string(kValueBytes, 'v').c_str());
    redisAppendCommand(connection.get(), "WAIT 1 30000");
    KVD_CHECK(NextReply(*connection) != nullptr, "write to Valkey");
    const RedisReply replicas = NextReply(*connection);
    KVD_CHECK(replicas != nullptr && replicas->integer == 1, "the replica has what was written");
  }
}

}  // namespace kvd::bench
