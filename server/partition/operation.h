// The operations that write, as they are from the request of a client to the entry of the log and
// to the state machine that applies it.
//
// Pure values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "common/types.h"
#include "server/partition/outcome.h"

namespace kvd::partition {

// What all operations of a kind have in common.
struct OperationKind {
  std::string_view name;  // In metrics and in the log.

  // The rights that it needs for each of its keys.
  bool reads = false;
  bool writes = false;

  // As in "may not put", which a client without these rights is told.
  std::string_view verb = name;
};

// A condition, here and below: applied only if the key is at this version; 0: only if it is absent.
struct Put {
  static constexpr OperationKind kKind = {.name = "put", .writes = true};
  using Outcomes = OneOf<Written, Mismatch>;

  std::string key;
  std::string value;
  std::optional<Version> if_version = {};

  friend bool operator==(const Put&, const Put&) = default;
};

struct Delete {
  static constexpr OperationKind kKind = {.name = "delete", .writes = true};
  using Outcomes = OneOf<Written, Absent, Mismatch>;

  std::string key;
  std::optional<Version> if_version = {};

  friend bool operator==(const Delete&, const Delete&) = default;
};

// Adds to the value, a decimal 64-bit integer; an absent key counts as 0. The sum tells what was
// there, so it takes the right to read, too.
struct Increment {
  static constexpr OperationKind kKind = {.name = "increment", .reads = true, .writes = true};
  using Outcomes = OneOf<Incremented>;

  std::string key;
  int64_t by = 1;

  friend bool operator==(const Increment&, const Increment&) = default;
};

// No clock and no request can name a later time, so sums of times do not overflow.
inline constexpr UnixMillis kLatestTime = UnixMillis{1} << 48U;

// When the key of a write ends.
struct Lifetime {
  static constexpr uint64_t kMaxMs = uint64_t{36'525} * 24 * 3600 * 1000;  // 100 years.

  // The numbers of this enum, and of those below, are in logs.
  enum class Kind : uint8_t {
    kUnset = 0,     // Never; an increment keeps the end.
    kTtl = 1,       // `ms` after the partition's time when the write is applied.
    kUntil = 2,     // At the Unix time `ms`.
    kKeep = 3,      // When it would have ended without the write.
    kTtlIfNew = 4,  // As kTtl if the write creates the key, otherwise as kKeep.
  };

  Kind kind = Kind::kUnset;
  uint64_t ms = 0;

  friend bool operator==(const Lifetime&, const Lifetime&) = default;
};

// Any write of one key, with expiry and all conditions, as kvd.v1.KeyWrite describes it. Waits for
// Feature::kExpiry.
struct KeyWrite {
  static constexpr OperationKind kKind = {.name = "write", .writes = true};
  using Outcomes = OneOf<Written, Absent, Mismatch, Incremented>;

  enum class Action : uint8_t {
    kPut = 0,
    kDelete = 1,
    kIncrement = 2,
    kTouch = 3,
    kCheck = 4,
    kExpire = 5,  // Deletes the key if it has expired. Owners propose this, clients cannot.
  };
  enum class IfEnd : uint8_t { kAny = 0, kNone = 1, kSet = 2, kBefore = 3, kAfter = 4 };

  std::string key;
  Action action = Action::kPut;
  std::string value = {};  // Of kPut.
  int64_t by = 0;          // Of kIncrement.
  Lifetime lifetime = {};
  std::optional<Version> if_version = {};
  std::optional<std::string> if_value = {};
  std::optional<bool> if_exists = {};
  IfEnd if_end = IfEnd::kAny;  // Of kTouch.

  [[nodiscard]] bool has_condition() const {
    return if_version || if_value || if_exists.has_value() || if_end != IfEnd::kAny;
  }

  friend bool operator==(const KeyWrite&, const KeyWrite&) = default;
};

// Writes of distinct keys of one partition: all or nothing, under one version. Every condition is
// judged before anything is written, and the first that fails is the outcome. An owner proposes an
// empty batch to advance the partition's time.
struct Batch {
  static constexpr OperationKind kKind = {.name = "batch", .writes = true, .verb = "write"};
  using Outcomes = OneOf<Written, Mismatch>;

  // Of its keys and values; and again of the stored values that it touches.
  static constexpr uint64_t kMaxBytes = uint64_t{4} << 20U;

  using Item = std::variant<Put, Delete, KeyWrite>;
  std::vector<Item> items;

  friend bool operator==(const Batch&, const Batch&) = default;
};

// New ones go to the end: metrics show them in this order.
using Mutation = std::variant<Put, Delete, Increment, Batch, KeyWrite>;

// One key of an operation, as limits, rights and routing see it.
struct KeyUse {
  std::string_view key;
  uint64_t value_bytes = 0;  // Of the value that comes with it.
  bool takes_room = false;   // More may be stored afterwards than before.

  // Where the rights for this key differ from those of the operation's kind.
  bool also_reads = false;
  bool only_reads = false;

  uint32_t condition_bytes = 0;

  [[nodiscard]] uint64_t bytes() const { return key.size() + value_bytes + condition_bytes; }
};
using KeyUses = absl::InlinedVector<KeyUse, 1>;

// All keys that a mutation writes, in its order. They point into it.
[[nodiscard]] KeyUses KeysOf(const Mutation& mutation);

// The mutation itself, or the items of a batch, as far as they are of this kind.
[[nodiscard]] absl::InlinedVector<const KeyWrite*, 1> KeyWritesOf(const Mutation& mutation);

}  // namespace kvd::partition
