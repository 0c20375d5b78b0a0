// When a key expires: what a write asks for, and what a read reports. The cluster's time decides,
// not the client's. An expired key is absent for every operation.
//
//   client->Put("session", token, {.expiry = Expiry::Ttl(30min)});
//   client->Increment("requests", 1, {.expiry = Expiry::TtlIfNew(60s)});
//
// Threading: values.
#pragma once

#include <chrono>
#include <cstdint>

#include "common/clock.h"

namespace kvd::client {

// 100 years. A TTL above this, or below 1 ms, is refused before anything is sent.
inline constexpr std::chrono::milliseconds kMaxTtl = std::chrono::hours(24) * 36'525;

struct Expiry {
  // kUnset: a put and Touch() remove the end of the key, and an increment keeps it.
  enum class Kind : uint8_t { kUnset, kTtl, kAt, kKeep, kTtlIfNew };

  // The key ends so long after the write.
  static constexpr Expiry Ttl(std::chrono::milliseconds ttl) { return {Kind::kTtl, ttl.count()}; }

  // The key ends at this time, at most 100 years ahead. An end in the past deletes the key.
  static constexpr Expiry At(UnixMillis end) { return {Kind::kAt, static_cast<int64_t>(end)}; }

  // The key keeps the end that it has.
  static constexpr Expiry Keep() { return {Kind::kKeep, 0}; }

  // As Ttl() if the write creates the key, otherwise as Keep().
  static constexpr Expiry TtlIfNew(std::chrono::milliseconds ttl) {
    return {Kind::kTtlIfNew, ttl.count()};
  }

  Kind kind = Kind::kUnset;
  int64_t milliseconds = 0;
};

// A condition of Touch() on the end that the key has. No end counts as later than every end.
enum class IfEnd : uint8_t {
  kAny,
  kNone,
  kSet,
  kBefore,  // It is before the new end: only prolong.
  kAfter,   // It is after the new end: only shorten.
};

// The end of a key that was read.
struct Expires {
  std::chrono::milliseconds in{};  // What the key had left.
  UnixMillis at = 0;
};

}  // namespace kvd::client
