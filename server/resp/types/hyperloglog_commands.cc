// PFADD, PFCOUNT and PFMERGE. Unlike in Redis, PFCOUNT only reads: it stores no cached count.

#include <fmt/format.h>

#include <array>
#include <span>
#include <string>

#include "server/resp/commands/command.h"
#include "server/resp/commands/string_value.h"
#include "server/resp/types/hyperloglog.h"

namespace kvd::resp {
namespace {

// Absent keys count as empty.
HyperLogLog UnionOfCounters(std::span<const std::string> names, Workspace& keys) {
  constexpr uint64_t kWorkOnRegisters = 2048;  // Even a short counter is expanded.
  keys.Spend(kWorkOnRegisters);
  HyperLogLog counter;
  for (const std::string& name : names) {
    const auto value = ReadString(name, keys);
    if (!value || counter.Merge(*value)) continue;
    keys.Fail(HyperLogLog::HasHeader(*value)
                  ? fmt::format("INVALIDOBJ the HyperLogLog {} is corrupted; restore or delete it",
                                Cited(name))
                  : fmt::format("WRONGTYPE the string {} is not a valid HyperLogLog", Cited(name)));
  }
  return counter;
}

// A new counter begins with a valid cached count, and a change voids it.
Reply PfAdd(const Words& words, Workspace& keys) {
  HyperLogLog counter = UnionOfCounters(std::span(words).subspan(1, 1), keys);
  const bool is_new = !keys.Exists(words[1]);
  bool is_changed = is_new;
  for (const std::string& element : std::span(words).subspan(2)) is_changed |= counter.Add(element);
  if (!is_changed) return Reply::Integer(0);
  keys.PutString(words[1], is_new ? counter.Encode(counter.Count()) : counter.Encode());
  return Reply::Integer(1);
}

Reply PfCount(const Words& words, Workspace& keys) {
  return Reply::Integer(UnionOfCounters(std::span(words).subspan(1), keys).Count());
}

Reply PfMerge(const Words& words, Workspace& keys) {
  keys.PutString(words[1], UnionOfCounters(std::span(words).subspan(1), keys).Encode());
  return Reply::Ok();
}

}  // namespace

std::span<const Command> HyperLogLogCommands() {
  static constexpr std::array kCommands = {
      Command{"pfadd", -2, kOneKey, kRewrites, PfAdd},
      Command{"pfcount", -2, kAllKeys, kReads, PfCount},
      Command{"pfmerge", -2, kAllKeys, kRewrites, PfMerge},
  };
  return kCommands;
}

}  // namespace kvd::resp
