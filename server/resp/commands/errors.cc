#include "server/resp/commands/errors.h"

#include <fmt/format.h>

#include <array>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "server/resp/commands/glob.h"

namespace kvd::resp {
namespace {

// What kvd lacks, and its commands between spaces.
constexpr std::array<std::pair<std::string_view, std::string_view>, 9> kLacking = {{
    {"lists",
     " blmove blmpop blpop brpop brpoplpush lindex linsert llen lmove lmpop lpop lpos lpush lpushx "
     "lrange lrem lset ltrim rpop rpoplpush rpush rpushx sort sort_ro "},
    {"sets",
     " sadd scard sdiff sdiffstore sinter sintercard sinterstore sismember smembers smismember "
     "smove spop srandmember srem sscan sunion sunionstore "},
    {"sorted sets",
     " bzmpop bzpopmax bzpopmin zadd zcard zcount zdiff zdiffstore zincrby zinter zintercard "
     "zinterstore zlexcount zmpop zmscore zpopmax zpopmin zrandmember zrange zrangebylex "
     "zrangebyscore zrangestore zrank zrem zremrangebylex zremrangebyrank zremrangebyscore "
     "zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan zscore zunion zunionstore "},
    {"streams",
     " xack xadd xautoclaim xclaim xdel xgroup xinfo xlen xpending xrange xread xreadgroup "
     "xrevrange xtrim "},
    {"pub/sub",
     " psubscribe publish pubsub punsubscribe spublish ssubscribe subscribe sunsubscribe "
     "unsubscribe "},
    {"geospatial indexes", " geoadd geodist geohash geopos georadius geosearch geosearchstore "},
    {"HyperLogLog", " pfadd pfcount pfmerge "},
    {"expiry of single fields", " hexpire hexpireat hgetex hpersist hpexpire hpttl hsetex httl "},
    {"cluster mode: connect to any node as to a single server", " asking cluster readonly "},
}};

}  // namespace

Reply SyntaxError() {
  return Reply::Error("ERR syntax error");
}

Reply NotAnInteger() {
  return Reply::Error("ERR value is not an integer or out of range");
}

Reply WrongArity(std::string_view command) {
  return Reply::Error(fmt::format("ERR wrong number of arguments for '{}' command", command));
}

Reply WrongDatabase() {
  return Reply::Error(
      "ERR this client has asked for a database that does not exist, so it may not flush database "
      "0; set database 0 in its configuration, or send SELECT 0");
}

Reply ExecAborted(const std::string& why) {
  return Reply::Error("EXECABORT Transaction discarded because of" + why);
}

Reply PatternTooLong() {
  return Reply::Error(fmt::format(
      "ERR the pattern is too long: {} bytes may follow its first wildcard", Glob::kMaxPlaces));
}

Reply UnknownCommand(std::string_view name, bool is_in_multi) {
  if (is_in_multi && (Is(name, "save") || Is(name, "shutdown"))) {
    return Reply::Error("ERR Command not allowed inside a transaction");  // As in Redis.
  }
  const std::string listed = absl::AsciiStrToLower(fmt::format(" {} ", name));
  for (const auto& [what, commands] : kLacking) {
    if (commands.find(listed) == std::string_view::npos) continue;
    return Reply::Error(fmt::format("ERR unknown command {}: kvd has no {}", Cited(name), what));
  }
  return Reply::Error(
      fmt::format("ERR unknown command {}; COMMAND LIST names those of kvd", Cited(name)));
}

bool FitsArity(const Words& words, int arity) {
  return arity < 0 ? std::ssize(words) >= -arity : std::ssize(words) == arity;
}

}  // namespace kvd::resp
