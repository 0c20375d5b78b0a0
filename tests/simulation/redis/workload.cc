#include "tests/simulation/redis/workload.h"

#include <fmt/format.h>

#include <array>

namespace kvd::simulation {
namespace {

using RedisKind = RedisRequest::Kind;

// The scripts declare no keys. This one learns of an account only when it has read the one before.
RedisRequest SumOfAccounts() {
  return {RedisKind::kSum,
          "EVAL \"local sum = 0 for i = 0, 2 do "
          "local value = redis.call('get', 'account:' .. i) "
          "if not value then break end sum = sum + value end return sum\" 0"};
}

// `name` with copies of itself, so that it exceeds one value.
std::string Lengthened(const std::string& name) {
  std::string all;
  for (size_t i = 0; i < kNamesInBlob; ++i) all += name;
  return all;
}

}  // namespace

// No value has a line break or begins like a header, so lines are enough.
std::optional<RedisReply> RedisReply::Take(std::string& bytes) {
  RedisReply reply;
  size_t at = 0;
  for (int lines = 1; lines > 0; --lines) {
    const size_t end = bytes.find("\r\n", at);
    if (end == std::string::npos) return std::nullopt;
    const std::string line = bytes.substr(at, end - at);
    at = end + 2;
    if (line == "*-1" || line == "$-1") continue;
    if (line.starts_with('*')) {
      lines += std::stoi(line.substr(1));
    } else if (line.starts_with('$')) {
      ++lines;
    } else if (line.starts_with('-')) {
      reply.error = line.substr(1);
    } else {
      reply.values.push_back(line);
    }
  }
  bytes.erase(0, at);
  return reply;
}

std::string QueueTypeOf(std::string_view name) {
  return std::string(name.substr(0, name.find(':')));
}

bool IsJob(std::string_view value) {
  return value.find(":job:") != std::string_view::npos;
}

bool IsBlob(std::string_view value) {
  return value.starts_with("blob#");
}

std::vector<RedisRequest> RedisWorkload::Draw() {
  if (has_large_values_ && random_.Below(3) == 0) return {UseBlob()};
  const uint64_t dice = random_.Below(100);
  if (dice < 25) return {Push()};
  if (dice < 30 && has_irreversible_pops_) return IrreversiblePop();
  if (dice < 45) return {Pop()};
  if (dice < 60) return {BlockingPop()};
  if (dice < 68) return {Move()};
  if (dice < 74) return {{RedisKind::kLook, "LRANGE " + AnyList() + " 0 -1"}};
  if (dice < 83) return {Transfer()};
  if (dice < 92) {
    // The port predicts the keys of a script that it knows, and would read them at once.
    RedisRequest sum = SumOfAccounts();
    sum.line.insert(sum.line.rfind('"'), fmt::format(" -- {}", random_.Below(20)));
    return {sum};
  }
  const std::string name = fmt::format("message:{}", ++last_name_);
  return {{.kind = RedisKind::kPublish, .line = "PUBLISH news " + name, .names = {name}}};
}

std::string RedisWorkload::AnyList() {
  return fmt::format("list:{}", random_.Below(2));
}

std::string RedisWorkload::TwoLists(const std::string& first) {
  return first + " " + (mixes_lists_ ? AnyList() : first);
}

std::string RedisWorkload::AnyTimeout() {
  return std::array{"0", "0.05", "1"}.at(random_.Below(3));
}

RedisRequest RedisWorkload::Push() {
  const std::string list = AnyList();
  const std::array choices = {
      RedisRequest{RedisKind::kPush, "LPUSH", list}, RedisRequest{RedisKind::kPush, "RPUSH", list},
      RedisRequest{RedisKind::kPush, "EVAL \"return redis.call('rpush', unpack(ARGV))\" 0", list},
      RedisRequest{RedisKind::kPush, "ZADD", "zset:0"},
      RedisRequest{RedisKind::kPush, "SADD", "set:0"}};
  RedisRequest push = choices.at(random_.Below(choices.size()));
  push.line += " " + push.key;
  for (uint64_t count = random_.Between(1, largest_push_); count > 0; --count) {
    if (push.key == "zset:0") push.line += fmt::format(" {}.5", random_.Below(10));
    push.names.push_back(fmt::format("{}:job:{:08}", QueueTypeOf(push.key), ++last_name_));
    if (has_large_values_ && push.key == list && count <= 3 && random_.Below(3) == 0) {
      push.names.back() = Lengthened(push.names.back());
    }
    push.line += " " + push.names.back();
  }
  return push;
}

RedisRequest RedisWorkload::Pop() {
  const std::string list = AnyList();
  const auto pop = [](const std::string& line, const std::string& key, uint32_t pops) {
    return RedisRequest{.kind = RedisKind::kPop, .line = line, .key = key, .pops = pops};
  };
  const std::array choices = {pop("LPOP " + list, list, 1),
                              pop("RPOP " + list + " 2", list, 2),
                              pop("LMPOP 2 " + TwoLists(list) + " LEFT", list, 1),
                              pop("ZPOPMIN zset:0", "zset:0", 1),
                              pop("ZMPOP 1 zset:0 MAX COUNT 2", "zset:0", 2),
                              pop("SPOP set:0", "set:0", 1),
                              pop("SPOP set:0 2", "set:0", 2)};
  return choices.at(random_.Below(choices.size()));
}

RedisRequest RedisWorkload::BlockingPop() {
  const std::string list = AnyList();
  const std::string timeout = AnyTimeout();
  const auto pop = [](const std::string& line, const std::string& key, uint32_t pops) {
    return RedisRequest{
        .kind = RedisKind::kPop, .line = line, .key = key, .pops = pops, .blocks = true};
  };
  const std::array choices = {pop("BRPOP " + list + " " + timeout, list, 1),
                              pop("BLPOP " + TwoLists(list) + " " + timeout, list, 1),
                              pop("BLMPOP " + timeout + " 1 " + list + " LEFT COUNT 2", list, 2),
                              pop("BZPOPMAX zset:0 " + timeout, "zset:0", 1)};
  return choices.at(random_.Below(choices.size()));
}

RedisRequest RedisWorkload::Move() {
  const std::string from = AnyList();
  const std::string lists = TwoLists(from);
  if (random_.Below(2) == 0) return {RedisKind::kLook, "RPOPLPUSH " + lists};
  return {.kind = RedisKind::kLook,
          .line = "BLMOVE " + lists + " LEFT RIGHT " + AnyTimeout(),
          .key = from,
          .blocks = true};
}

RedisRequest RedisWorkload::Transfer() {
  return {RedisKind::kOther,
          fmt::format("EVAL \"for i = 0, 2 do redis.call('incrby', 'account:' .. i, "
                      "i == {} and -2 or 1) end\" 0",
                      random_.Below(3))};
}

RedisRequest RedisWorkload::UseBlob() {
  const std::string key = fmt::format("string:{}", random_.Below(2));
  const std::string field = fmt::format("hash:0 {}", random_.Below(3));
  const std::string name = fmt::format("blob#{:011}", ++last_name_);
  const auto write = [&](const std::string& line) {
    return RedisRequest{.line = line + " " + Lengthened(name), .names = {name}};
  };
  const auto script = [&](const std::string& code) {
    return fmt::format("EVAL \"local size = redis.call('strlen', KEYS[1]) {}\" 1 {}", code, key);
  };
  const std::array choices = {
      write("SET " + key),
      write("HSET " + field),
      write(script("for at = 0, size, #ARGV[1] do redis.call('setrange', KEYS[1], "
                   "math.max(0, math.min(at, size - #ARGV[1])), ARGV[1]) end")),
      RedisRequest{.line = script("local end_ = redis.call('getrange', KEYS[1], -480, -1) "
                                  "if size > 0 then redis.call('append', KEYS[1], end_) end")},
      RedisRequest{.line = "COPY string:0 string:1 REPLACE"},
      RedisRequest{.line = random_.Below(4) == 0 ? "DEL " + key : "HDEL " + field},
      RedisRequest{RedisKind::kLook, "MGET string:0 string:1"},
      RedisRequest{RedisKind::kLook, "HVALS hash:0"}};
  return choices.at(random_.Below(choices.size()));
}

std::vector<RedisRequest> RedisWorkload::IrreversiblePop() {
  RedisRequest pop{
      .kind = RedisKind::kPop, .line = "EXEC", .key = AnyList(), .pops = 1, .is_reversible = false};
  if (random_.Below(2) == 0) {
    return {{.line = "MULTI"}, {.line = "LPOP " + pop.key}, {.line = "INCR taken"}, pop};
  }
  pop.line = "EVAL \"return redis.call('rpop', ARGV[1])\" 0 " + pop.key;
  return {pop};
}

RedisRequest RedisWorkload::Subscribe() {
  return {RedisKind::kSubscribe, "SUBSCRIBE news"};
}

std::vector<RedisRequest> RedisWorkload::Inventory() {
  return {{RedisKind::kInventory, "LRANGE list:0 0 -1", "list:0"},
          {RedisKind::kInventory, "LRANGE list:1 0 -1", "list:1"},
          {RedisKind::kInventory, "ZRANGE zset:0 0 -1", "zset:0"},
          {RedisKind::kInventory, "SMEMBERS set:0", "set:0"},
          {RedisKind::kLook, "MGET string:0 string:1"},
          {RedisKind::kLook, "HVALS hash:0"},
          SumOfAccounts()};
}

}  // namespace kvd::simulation
