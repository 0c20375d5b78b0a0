#include "tests/bench/versus/stores/redis_load.h"

#include <fmt/format.h>
#include <poll.h>

#include <initializer_list>
#include <span>
#include <string_view>
#include <utility>

#include "common/check.h"
#include "tests/bench/versus/load/turn.h"
#include "tests/bench/versus/stores/redis_server.h"

namespace kvd::bench {
namespace {

// One connection: a batch is outstanding, or nothing.
class RedisCaller {
 public:
  RedisCaller(const RedisLoad& load, const RedisKeys& server, RedisConnection connection,
              Turn& turn)
      : load_(load), server_(server), connection_(std::move(connection)), turn_(turn) {}

  [[nodiscard]] int fd() const { return connection_->fd; }

  void Ask() {
    batch_.clear();
    expected_.clear();
    answered_ = 0;
    failure_.clear();
    asked_at_ = turn_.Tick();
    for (int i = 0; i < load_.pipeline; ++i) {
      load::LoadOperation& operation = batch_.emplace_back(turn_.Next());
      const std::vector<uint32_t>& own = server_.records;
      if (!own.empty()) operation.record = own[turn_.random().Next() % own.size()];
      Begin(operation);
    }
    Flush();
  }

  // Takes what has arrived. True: the batch is answered.
  [[nodiscard]] bool Read() {
    KVD_CHECK(redisBufferRead(connection_.get()) == REDIS_OK, connection_->errstr);
    while (answered_ < expected_.size()) {
      void* reply = nullptr;
      KVD_CHECK(redisGetReplyFromReader(connection_.get(), &reply) == REDIS_OK,
                connection_->errstr);
      if (reply == nullptr) {
        Flush();
        return false;
      }
      OnReply(expected_[answered_++], *RedisReply(static_cast<redisReply*>(reply)));
    }
    turn_.Tick();
    for (const load::LoadOperation& operation : batch_) turn_.Ended(operation, asked_at_, failure_);
    return true;
  }

 private:
  enum class Reply : uint8_t { kWritten, kFollowers, kValue, kKeys, kValues };

  struct Expected {
    Reply reply;
    load::LoadOperation operation{};
  };

  void Begin(const load::LoadOperation& operation) {
    const uint64_t position = PositionOf(operation.record);
    switch (operation.kind) {
      case load::Kind::kRead:
      case load::Kind::kReadModifyWrite:
        return Append({Reply::kValue, operation}, {"GET", KeyAt(position)});
      case load::Kind::kUpdate:
        return Set(position);
      case load::Kind::kInsert:
        Set(position);
        return Append({Reply::kWritten}, {"ZADD", kRedisIndex, ScoreOf(position), KeyAt(position)});
      case load::Kind::kScan:
        return Append({Reply::kKeys, operation}, {"ZRANGEBYSCORE", kRedisIndex, ScoreOf(position),
                                                  ScoreOf(turn_.EndOf(operation)), "LIMIT", "0",
                                                  std::to_string(operation.length)});
    }
  }

  void OnReply(Expected expected, const redisReply& reply) {
    if (reply.type == REDIS_REPLY_ERROR) {
      failure_ = fmt::format("Valkey at port {}: {}", server_.port, reply.str);
      return;
    }
    const load::LoadOperation& operation = expected.operation;
    switch (expected.reply) {
      case Reply::kWritten:
        return;
      case Reply::kFollowers:
        if (reply.integer < 1) failure_ = "no follower confirmed the writes within 5 s";
        return;
      case Reply::kValue:
        if (operation.kind == load::Kind::kReadModifyWrite) Set(PositionOf(operation.record));
        return CheckValue(reply);
      case Reply::kKeys:
        if (turn_.IsComplete(operation, reply.elements)) return GetAll(reply);
        failure_ = kMissingRecord;
        return;
      case Reply::kValues:
        for (const redisReply* value : std::span(reply.element, reply.elements)) CheckValue(*value);
    }
  }

  void CheckValue(const redisReply& reply) {
    if (reply.type != REDIS_REPLY_STRING || reply.len != kValueBytes) failure_ = kMissingRecord;
  }

  void Set(uint64_t position) {
    Append({Reply::kWritten}, {"SET", KeyAt(position), RandomValue(turn_.random())});
    must_wait_ = load_.waits;
  }

  void GetAll(const redisReply& keys) {
    expected_.push_back({Reply::kValues});
    AppendSize('*', 1 + keys.elements);
    AppendWord("MGET");
    for (const redisReply* key : std::span(keys.element, keys.elements)) AppendWord(key->str);
  }

  // Encodes a command. hiredis would allocate for each word.
  void Append(const Expected& expected, std::initializer_list<std::string_view> words) {
    expected_.push_back(expected);
    AppendSize('*', words.size());
    for (const std::string_view word : words) AppendWord(word);
  }

  void AppendWord(std::string_view word) {
    AppendSize('$', word.size());
    unsent_.append(word).append("\r\n");
  }

  void AppendSize(char type, size_t size) {
    const fmt::format_int digits(size);
    unsent_.push_back(type);
    unsent_.append(digits.data(), digits.size()).append("\r\n");
  }

  void Flush() {
    if (unsent_.empty()) return;
    if (std::exchange(must_wait_, false)) Append({Reply::kFollowers}, {"WAIT", "1", "5000"});
    redisAppendFormattedCommand(connection_.get(), unsent_.data(), unsent_.size());
    unsent_.clear();
    for (int done = 0; done == 0;) {
      KVD_CHECK(redisBufferWrite(connection_.get(), &done) == REDIS_OK, connection_->errstr);
    }
  }

  const RedisLoad& load_;
  const RedisKeys& server_;
  RedisConnection connection_;
  Turn& turn_;
  std::vector<load::LoadOperation> batch_;
  std::vector<Expected> expected_;  // One for each command of the batch so far.
  size_t answered_ = 0;
  std::string unsent_;
  bool must_wait_ = false;
  std::string failure_;
  Turn::Time asked_at_;
};

void RunCallers(std::vector<RedisCaller>& callers, const Turn& turn) {
  std::vector<pollfd> sockets;
  for (RedisCaller& caller : callers) {
    caller.Ask();
    sockets.push_back({.fd = caller.fd(), .events = POLLIN, .revents = 0});
  }
  constexpr int kTimeoutMs = 10'000;
  for (size_t outstanding = callers.size(); outstanding > 0;) {
    KVD_CHECK(poll(sockets.data(), sockets.size(), kTimeoutMs) > 0, "Valkey answers within 10 s");
    for (size_t i = 0; i < callers.size(); ++i) {
      if (sockets[i].revents == 0 || !callers[i].Read()) continue;
      if (!turn.is_over()) {
        callers[i].Ask();
      } else {
        sockets[i].fd = -1;
        --outstanding;
      }
    }
  }
}

}  // namespace

std::string ScoreOf(uint64_t position) {
  return std::to_string(position >> 11U);  // The 53 bits that a double has.
}

LoadResult RunRedisLoad(const RedisLoad& load, const std::vector<RedisKeys>& servers) {
  std::vector<RedisConnection> connections;
  for (size_t i = 0; i < static_cast<size_t>(load.connections); ++i) {
    connections.push_back(ConnectRedis(servers[i % servers.size()].port));
    KVD_CHECK(connections.back() != nullptr, "connect to Valkey");
  }
  Turn turn(load.work);
  std::vector<RedisCaller> callers;
  for (size_t i = 0; i < connections.size(); ++i) {
    callers.emplace_back(load, servers[i % servers.size()], std::move(connections[i]), turn);
  }
  RunCallers(callers, turn);
  return turn.Result();
}

}  // namespace kvd::bench
