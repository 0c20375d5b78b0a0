// Commands on hashes, but for those that add (numbers.cc). Each reads the whole hash.

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "common/random.h"
#include "server/resp/commands/command.h"
#include "server/resp/commands/errors.h"
#include "server/resp/commands/scan_options.h"

namespace kvd::resp {
namespace {

Reply Copied(std::string_view bytes, Workspace& keys) {
  keys.Spend(sizeof(Reply) + bytes.size());
  return keys.has_failed() ? Reply() : Reply::Bulk(std::string(bytes));
}

Reply FieldOf(const Hash& hash, std::string_view field, Workspace& keys) {
  const auto found = hash.find(field);
  return found == hash.end() ? Reply::Null() : Copied(found->second, keys);
}

template <bool kCountsFields>
Reply HSet(const Words& words, Workspace& keys) {
  if (words.size() % 2 != 0) return WrongArity(kCountsFields ? "hset" : "hmset");
  Hash hash = keys.FindHash(words[1]);
  const size_t before = hash.size();
  for (size_t at = 2; at < words.size(); at += 2) hash[words[at]] = words[at + 1];
  keys.PutHash(words[1], hash);
  return kCountsFields ? Reply::Integer(hash.size() - before) : Reply::Ok();
}

Reply HSetNx(const Words& words, Workspace& keys) {
  Hash hash = keys.FindHash(words[1]);
  const bool is_new = hash.try_emplace(words[2], words[3]).second;
  if (is_new) keys.PutHash(words[1], hash);
  return Reply::Integer(is_new);
}

Reply HDel(const Words& words, Workspace& keys) {
  Hash hash = keys.FindHash(words[1]);
  size_t deleted = 0;
  for (const std::string_view field : std::span(words).subspan(2)) deleted += hash.erase(field);
  if (deleted > 0) keys.PutHash(words[1], hash);
  return Reply::Integer(deleted);
}

Reply HGet(const Words& words, Workspace& keys) {
  return FieldOf(keys.FindHash(words[1]), words[2], keys);
}

Reply HMGet(const Words& words, Workspace& keys) {
  const Hash hash = keys.FindHash(words[1]);
  Reply values = Reply::Array();
  for (const std::string& field : std::span(words).subspan(2)) {
    values.items.push_back(FieldOf(hash, field, keys));
  }
  return values;
}

template <bool kWithFields, bool kWithValues>
Reply HList(const Words& words, Workspace& keys) {
  Reply all = kWithFields && kWithValues ? Reply::Map() : Reply::Array();
  for (const auto& [field, value] : keys.FindHash(words[1])) {
    if (kWithFields) all.items.push_back(Copied(field, keys));
    if (kWithValues) all.items.push_back(Copied(value, keys));
  }
  return all;
}

Reply HLen(const Words& words, Workspace& keys) {
  return Reply::Integer(keys.FindHash(words[1]).size());
}

Reply HExists(const Words& words, Workspace& keys) {
  return Reply::Integer(keys.FindHash(words[1]).contains(words[2]));
}

Reply HStrLen(const Words& words, Workspace& keys) {
  return Reply::Integer(HGet(words, keys).text.size());
}

// One page has the whole hash.
Reply HScan(const Words& words, Workspace& keys) {
  keys.Spend(Glob::kMaxPlaces * 256);  // For compiling the pattern.
  const auto read = ScanOptions::Read(std::span(words).subspan(2), /*of_hash=*/true);
  if (const auto* error = std::get_if<Reply>(&read)) return *error;
  const auto& options = std::get<ScanOptions>(read);
  Reply found = Reply::Array();
  for (const auto& [field, value] : keys.FindHash(words[1])) {
    if (!options.match.Matches(field)) continue;
    found.items.push_back(Copied(field, keys));
    if (!options.omits_values) found.items.push_back(Copied(value, keys));
  }
  return ScanReply(0, std::move(found));
}

// A negative count allows a field to be drawn again.
Reply HRandField(const Words& words, Workspace& keys) {
  constexpr int64_t kMostDraws = int64_t{1} << 40U;
  const auto count = words.size() == 2 ? 1 : ToInteger(words[2]);
  if (!count) return NotAnInteger();
  if (*count < -kMostDraws) return Reply::Error("ERR value is out of range");
  const bool with_values = words.size() == 4 && Is(words[3], "withvalues");
  if (words.size() > 3 && !with_values) return SyntaxError();
  const Hash hash = keys.FindHash(words[1]);
  std::vector<std::pair<std::string_view, std::string_view>> pool(hash.begin(), hash.end());
  Random random(keys.around().seed + keys.work());
  Reply drawn = with_values ? Reply::Pairs() : Reply::Array();
  for (int64_t left = std::abs(*count); left > 0 && !pool.empty() && !keys.has_failed(); --left) {
    std::swap(pool[random.Below(pool.size())], pool.back());
    drawn.items.push_back(Copied(pool.back().first, keys));
    if (with_values) drawn.items.push_back(Copied(pool.back().second, keys));
    if (*count > 0) pool.pop_back();
  }
  if (words.size() > 2) return drawn;
  return drawn.items.empty() ? Reply::Null() : drawn.items.front();
}

constexpr std::array kHashCommands = {
    Command{"hset", -4, kOneKey, kRewrites, HSet<true>},
    Command{"hmset", -4, kOneKey, kRewrites, HSet<false>},
    Command{"hsetnx", 4, kOneKey, kRewrites, HSetNx},
    Command{"hdel", -3, kOneKey, kRewrites, HDel},
    Command{"hget", 3, kOneKey, kReads, HGet},
    Command{"hmget", -3, kOneKey, kReads, HMGet},
    Command{"hgetall", 2, kOneKey, kReads, HList<true, true>},
    Command{"hkeys", 2, kOneKey, kReads, HList<true, false>},
    Command{"hvals", 2, kOneKey, kReads, HList<false, true>},
    Command{"hlen", 2, kOneKey, kReads, HLen},
    Command{"hexists", 3, kOneKey, kReads, HExists},
    Command{"hstrlen", 3, kOneKey, kReads, HStrLen},
    Command{"hscan", -3, kOneKey, kReads, HScan},
    Command{"hrandfield", -2, kOneKey, kReads, HRandField},
};

}  // namespace

std::span<const Command> HashCommands() {
  return kHashCommands;
}

}  // namespace kvd::resp
