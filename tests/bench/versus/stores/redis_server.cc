#include "tests/bench/versus/stores/redis_server.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/check.h"

namespace kvd::bench {

RedisConnection ConnectRedis(uint16_t port) {
  RedisConnection connection(redisConnect("127.0.0.1", port));
  if (connection == nullptr || connection->err != 0) return nullptr;
  return connection;
}

RedisReply NextReply(redisContext& connection) {
  void* reply = nullptr;
  if (redisGetReply(&connection, &reply) != REDIS_OK) return nullptr;
  return RedisReply(static_cast<redisReply*>(reply));
}

void SendToRedis(uint16_t port, uint64_t count,
                 const std::function<void(redisContext&, uint64_t)>& append,
                 const std::function<void(uint64_t, const redisReply&)>& on_reply) {
  constexpr uint64_t kAtATime = 1000;
  const RedisConnection connection = ConnectRedis(port);
  KVD_CHECK(connection != nullptr, "connect to Valkey");
  for (uint64_t first = 0; first < count; first += kAtATime) {
    const uint64_t end = std::min(first + kAtATime, count);
    for (uint64_t i = first; i < end; ++i) append(*connection, i);
    for (uint64_t i = first; i < end; ++i) {
      const RedisReply reply = NextReply(*connection);
      KVD_CHECK(reply != nullptr, connection->errstr);
      KVD_CHECK(reply->type != REDIS_REPLY_ERROR, reply->str);
      if (on_reply) on_reply(i, *reply);
    }
  }
}

void FillRedis(uint16_t port, uint64_t count,
               const std::function<client::BatchItem(uint64_t)>& put_of) {
  SendToRedis(port, count, [&](redisContext& connection, uint64_t number) {
    const client::BatchItem item = put_of(number);
    redisAppendCommand(&connection, "SET %s %b", item.key.c_str(), item.value->data(),
                       item.value->size());
  });
}

RedisServer::RedisServer(const std::filesystem::path& folder, const std::string& name,
                         const std::vector<std::string>& more) {
  const std::string dir = folder / name;
  std::filesystem::create_directories(dir);
  std::vector<std::string> command = {
      "valkey-server", "--port", std::to_string(port()), "--bind", "127.0.0.1", "--dir", dir,
      "--appendonly",  "yes",    "--appendfsync",        "always", "--save",    ""};
  command.insert(command.end(), more.begin(), more.end());
  process_ = std::make_unique<testing::Process>(
      testing::Process::Options{.command = std::move(command), .log_file = dir + ".log"});
}

RedisReply RedisServer::Ask(const std::string& command) const {
  const RedisConnection connection = ConnectRedis(port());
  if (connection == nullptr) return nullptr;
  redisAppendCommand(connection.get(), command.c_str());
  return NextReply(*connection);
}

void SetFsync(const std::vector<std::unique_ptr<RedisServer>>& servers, Fsync fsync) {
  const std::string command =
      fmt::format("CONFIG SET appendfsync {}", fsync == Fsync::kAlways ? "always" : "everysec");
  for (const auto& server : servers) {
    const RedisReply reply = server->Ask(command);
    KVD_CHECK(reply != nullptr && reply->type == REDIS_REPLY_STATUS, command);
  }
}

std::vector<pid_t> PidsOf(const std::vector<std::unique_ptr<RedisServer>>& servers) {
  std::vector<pid_t> pids;
  for (const auto& server : servers) pids.push_back(server->pid());
  return pids;
}

}  // namespace kvd::bench
