// A redis-server as Debian has it, on loopback, its writes in an append-only file; and connections
// to it.
//
// Threading: confined to the program's main thread.
#pragma once

#include <hiredis/hiredis.h>
#include <sys/types.h>

#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "client/client.h"
#include "tests/support/process.h"
#include "tests/support/reserved_port.h"

namespace kvd::bench {

struct FreeRedis {
  void operator()(redisContext* connection) const { redisFree(connection); }
  void operator()(redisReply* reply) const { freeReplyObject(reply); }
};
using RedisConnection = std::unique_ptr<redisContext, FreeRedis>;
using RedisReply = std::unique_ptr<redisReply, FreeRedis>;

// Null: nobody answers there.
[[nodiscard]] RedisConnection ConnectRedis(uint16_t port);

// The answer to the oldest command that was sent and is not answered. Null: the connection broke.
[[nodiscard]] RedisReply NextReply(redisContext& connection);

// Sends the commands 0 to `count` - 1, a thousand at a time. Aborts if one fails.
void SendToRedis(uint16_t port, uint64_t count,
                 const std::function<void(redisContext&, uint64_t)>& append,
                 const std::function<void(uint64_t, const redisReply&)>& on_reply = {});

// Likewise, of SETs.
void FillRedis(uint16_t port, uint64_t count,
               const std::function<client::BatchItem(uint64_t)>& put_of);

class RedisServer {
 public:
  // Fsyncs every write (appendfsync always) unless `more` options, --NAME VALUE, say otherwise.
  // Its data and its log are `folder`/`name` and `folder`/`name`.log.
  RedisServer(const std::filesystem::path& folder, const std::string& name,
              const std::vector<std::string>& more);

  // The answer to a command without blanks in its arguments, on a connection of its own. Null:
  // nobody answers.
  [[nodiscard]] RedisReply Ask(const std::string& command) const;

  [[nodiscard]] uint16_t port() const { return port_.port(); }
  [[nodiscard]] pid_t pid() const { return process_->pid(); }

 private:
  testing::ReservedPort port_;
  std::unique_ptr<testing::Process> process_;
};

// When a write is fsynced: before it is acknowledged, or some time in the next second.
enum class Fsync { kAlways, kEverySecond };
void SetFsync(const std::vector<std::unique_ptr<RedisServer>>& servers, Fsync fsync);

// Of all of them.
[[nodiscard]] std::vector<pid_t> PidsOf(const std::vector<std::unique_ptr<RedisServer>>& servers);

}  // namespace kvd::bench
