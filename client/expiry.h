// Expiry of keys: what a write requests, and what a read reports. The cluster's clock decides, not
// the client's. An expired key is absent for every operation.
//
//   client->Put("session", token, {.expiry = Expiry::Ttl(30min)});
//   client->Increment("requests", 1, {.expiry = Expiry::TtlIfNew(60s)});
//
// Threading: no shared state.
#pragma once

#include <chrono>
#include <cstdint>

#include "common/clock.h"

namespace kvd::client {

// 100 years. The client rejects a TTL above this or below 1 ms without sending the write.
inline constexpr std::chrono::milliseconds kMaxTtl = std::chrono::hours(24) * 36'525;

// Whether an expiry time is a date of 1970 to 1973 in milliseconds, but one after 2001 in seconds.
constexpr bool LooksLikeSeconds(UnixMillis end) {
  return end >= 1'000'000'000 && end < 100'000'000'000;
}

struct Expiry {
  // With kUnset, Put() and Touch() remove the key's expiry time, and Increment() keeps it.
  enum class Kind : uint8_t { kUnset, kTtl, kAt, kKeep, kTtlIfNew };

  // The key expires `ttl` after the write.
  static constexpr Expiry Ttl(std::chrono::milliseconds ttl) { return {Kind::kTtl, ttl.count()}; }

  // The key expires at this time, at most 100 years ahead. A time in the past deletes the key,
  // but the client rejects one that LooksLikeSeconds().
  static constexpr Expiry At(UnixMillis end) { return {Kind::kAt, static_cast<int64_t>(end)}; }

  // The key keeps its current expiry time.
  static constexpr Expiry Keep() { return {Kind::kKeep, 0}; }

  // Like Ttl() if the write creates the key, otherwise like Keep().
  static constexpr Expiry TtlIfNew(std::chrono::milliseconds ttl) {
    return {Kind::kTtlIfNew, ttl.count()};
  }

  Kind kind = Kind::kUnset;
  int64_t milliseconds = 0;
};

// A condition of Touch() on the key's current expiry time. kNone: the key has none. kSet: it has
// one. For kBefore and kAfter, a key without one counts as expiring infinitely late.
enum class IfEnd : uint8_t {
  kAny,
  kNone,
  kSet,
  kBefore,  // The current expiry time is before the new one: only extend.
  kAfter,   // The current expiry time is after the new one: only shorten.
};

struct Expires {
  std::chrono::milliseconds in{};  // The remaining TTL at the time of the read.
  UnixMillis at = 0;
};

}  // namespace kvd::client
