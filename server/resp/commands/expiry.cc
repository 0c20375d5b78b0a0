// EXPIRE, TTL and their kin.

#include "server/resp/commands/expiry.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <limits>

#include "absl/strings/ascii.h"
#include "server/resp/commands/command.h"
#include "server/resp/commands/errors.h"

namespace kvd::resp {
namespace {

using partition::Lifetime;

Reply InvalidTime(std::string_view command) {
  return Reply::Error(fmt::format("ERR invalid expire time in '{}' command",
                                  absl::AsciiStrToLower({command.data(), command.size()})));
}

// nullopt if the time overflows. Programs say "never" by huge times, so these become the longest.
std::optional<Expiry> ExpiryAfter(int64_t count, TimeUnit unit, UnixMillis now) {
  const auto start = static_cast<int64_t>(now);
  int64_t at = 0;
  if (__builtin_mul_overflow(count, unit.ms, &at)) return std::nullopt;
  if (!unit.is_absolute && __builtin_add_overflow(at, start, &at)) return std::nullopt;
  if (at <= start) {
    const auto past = static_cast<UnixMillis>(unit.is_absolute ? std::max<int64_t>(at, 1) : 1);
    return Expiry{{Lifetime::Kind::kUntil, past}, past};
  }
  const uint64_t left = std::min(static_cast<uint64_t>(at - start), Lifetime::kMaxMs);
  const bool names_time = unit.is_absolute && left < Lifetime::kMaxMs;
  const Lifetime lifetime = names_time ? Lifetime{Lifetime::Kind::kUntil, now + left}
                                       : Lifetime{Lifetime::Kind::kTtl, left};
  return Expiry{lifetime, now + left, static_cast<int64_t>(left)};
}

struct ExpireConditions {
  bool nx = false;
  bool xx = false;
  bool gt = false;
  bool lt = false;

  [[nodiscard]] bool Allow(UnixMillis old_time, UnixMillis new_time) const {
    const UnixMillis end = old_time == 0 ? std::numeric_limits<UnixMillis>::max() : old_time;
    return !(nx && old_time != 0) && !(xx && old_time == 0) && !(gt && new_time <= end) &&
           !(lt && new_time >= end);
  }
};

std::variant<ExpireConditions, Reply> ReadExpireConditions(std::span<const std::string> words) {
  ExpireConditions read;
  for (const std::string& word : words) {
    bool* flag = Is(word, "nx")   ? &read.nx
                 : Is(word, "xx") ? &read.xx
                 : Is(word, "gt") ? &read.gt
                 : Is(word, "lt") ? &read.lt
                                  : nullptr;
    if (flag == nullptr) return Reply::Error("ERR Unsupported option " + word.substr(0, 64));
    *flag = true;
  }
  if (read.nx && (read.xx || read.gt || read.lt)) {
    return Reply::Error("ERR NX and XX, GT or LT options at the same time are not compatible");
  }
  if (read.gt && read.lt) {
    return Reply::Error("ERR GT and LT options at the same time are not compatible");
  }
  return read;
}

template <TimeUnit kUnit>
Reply Expire(const Words& words, Workspace& keys) {
  const auto conditions = ReadExpireConditions(std::span(words).subspan(3));
  if (const auto* error = std::get_if<Reply>(&conditions)) return *error;
  const auto count = ToInteger(words[2]);
  if (!count) return NotAnInteger();
  const auto expiry = ExpiryAfter(*count, kUnit, keys.around().now);
  if (!expiry) return InvalidTime(words[0]);
  const std::string& key = words[1];
  if (!keys.Exists(key) ||
      !std::get<ExpireConditions>(conditions).Allow(keys.ExpiryOf(key).at, expiry->at)) {
    return Reply::Integer(0);
  }
  keys.SetExpiry(key, *expiry);
  return Reply::Integer(1);
}

Reply Persist(const Words& words, Workspace& keys) {
  const bool expires = keys.ExpiryOf(words[1]).at != 0;
  if (expires) keys.SetExpiry(words[1], {});
  return Reply::Integer(expires);
}

template <TimeUnit kUnit>
Reply Ttl(const Words& words, Workspace& keys) {
  if (!keys.Exists(words[1])) return Reply::Integer(-2);
  const Expiry expiry = keys.ExpiryOf(words[1]);
  if (expiry.at == 0) return Reply::Integer(-1);
  const int64_t ms = kUnit.is_absolute ? static_cast<int64_t>(expiry.at) : expiry.left_ms;
  return Reply::Integer((ms + kUnit.ms / 2) / kUnit.ms);
}

constexpr std::array kExpiryCommands = {
    Command{"expire", -3, kOneKey, kWritesByHeads, Expire<kSeconds>},
    Command{"pexpire", -3, kOneKey, kWritesByHeads, Expire<kMillis>},
    Command{"expireat", -3, kOneKey, kWritesByHeads, Expire<kUnixSeconds>},
    Command{"pexpireat", -3, kOneKey, kWritesByHeads, Expire<kUnixMillis>},
    Command{"persist", 2, kOneKey, kWritesByHeads, Persist},
    Command{"ttl", 2, kOneKey, kReadsHeads, Ttl<kSeconds>},
    Command{"pttl", 2, kOneKey, kReadsHeads, Ttl<kMillis>},
    Command{"expiretime", 2, kOneKey, kReadsHeads, Ttl<kUnixSeconds>},
    Command{"pexpiretime", 2, kOneKey, kReadsHeads, Ttl<kUnixMillis>},
};

}  // namespace

std::optional<TimeUnit> UnitOf(std::string_view keyword) {
  if (Is(keyword, "ex")) return kSeconds;
  if (Is(keyword, "px")) return kMillis;
  if (Is(keyword, "exat")) return kUnixSeconds;
  if (Is(keyword, "pxat")) return kUnixMillis;
  return std::nullopt;
}

std::variant<Expiry, Reply> ReadExpiry(std::string_view word, TimeUnit unit,
                                       std::string_view command, UnixMillis now) {
  const auto count = ToInteger(word);
  if (!count) return NotAnInteger();
  const auto expiry = ExpiryAfter(*count, unit, now);
  if (*count <= 0 || !expiry) return InvalidTime(command);
  return *expiry;
}

std::span<const Command> ExpiryCommands() {
  return kExpiryCommands;
}

}  // namespace kvd::resp
