// The representation of a write inside the server: a list of KeyWrite. Only the encoders and
// decoders know the different protocol messages and kinds of log entries.
//
// Pure values.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/types.h"

namespace kvd::partition {

// The upper bound on all times from clocks and requests, so that sums of times do not overflow.
inline constexpr UnixMillis kLatestTime = UnixMillis{1} << 48U;

// When the key of a write expires.
struct Lifetime {
  static constexpr uint64_t kMaxMs = uint64_t{36'525} * 24 * 3600 * 1000;  // 100 years.

  // How the expiry time is set. Log entries store the numeric values of this enum and of the enums
  // in KeyWrite, so they must not change.
  enum class Kind : uint8_t {
    kUnset = 0,     // The key never expires, unless the action keeps its expiry time.
    kTtl = 1,       // `ms` after the partition's time when the write is applied.
    kUntil = 2,     // At the Unix time `ms`.
    kKeep = 3,      // At the expiry time that the key had before the write.
    kTtlIfNew = 4,  // As kTtl if the write creates the key, otherwise as kKeep.
  };

  Kind kind = Kind::kUnset;
  uint64_t ms = 0;

  friend bool operator==(const Lifetime&, const Lifetime&) = default;
};

// The properties of a KeyWrite::Action that codecs, access checks and limits need. See mutate.cc.
struct ActionTraits {
  std::string_view name;
  bool has_value = false;  // The write carries KeyWrite::value.
  bool may_grow = false;   // Refused on a full disk. A patch or an edit is if it grows.
  // Whether the action computes a number from the stored value and, outside of a batch, returns it.
  // Such an action needs read permission, and keeps the key's expiry time.
  bool computes = false;
};

inline constexpr std::array kActions = {
    ActionTraits{.name = "put", .has_value = true, .may_grow = true},
    ActionTraits{.name = "delete"},
    ActionTraits{.name = "increment", .may_grow = true, .computes = true},
    ActionTraits{.name = "touch", .may_grow = true},
    ActionTraits{.name = "check"},
    ActionTraits{.name = "expire"},
    ActionTraits{.name = "patch", .has_value = true},
    ActionTraits{.name = "edit", .has_value = true},
    ActionTraits{.name = "draft", .has_value = true, .may_grow = true},
    ActionTraits{.name = "append", .has_value = true, .may_grow = true},
};

// A write of one key, with its expiry and conditions, as kvd.v1.KeyWrite describes them.
struct KeyWrite {
  enum class Action : uint8_t {
    kPut = 0,
    kDelete = 1,
    kIncrement = 2,
    kTouch = 3,
    kCheck = 4,
    kExpire = 5,  // Deletes the key if it has expired. Owners propose this, clients cannot.
    kPatch = 6,   // A put whose `value` is a patch (patch.h) of the version `if_version`.
    kEdit = 7,    // A put or patch that also changes the key's parts (edit.h).
    kDraft = 8,   // Changes parts that the key is to get later. Never in a batch; no conditions.
    kAppend = 9,  // Adds the events in `value` to the event log `key` (append.h).
  };
  enum class IfExpiry : uint8_t { kAny = 0, kNone = 1, kSet = 2, kBefore = 3, kAfter = 4 };

  std::string key;
  Action action = Action::kPut;
  std::string value = {};
  int64_t by = 0;  // What an increment adds.
  Lifetime lifetime = {};
  std::optional<Version> if_version = {};  // The version the key must have; 0: it must be absent.
  std::optional<std::string> if_value = {};
  std::optional<bool> if_exists = {};
  IfExpiry if_expiry = IfExpiry::kAny;  // A touch's condition on the key's expiry time.

  // True if the client sent the write as a basic Put, Delete or Increment message. This affects
  // how the write is encoded, hashed and labeled in metrics, but not what it does.
  bool is_plain = false;

  [[nodiscard]] const ActionTraits& traits() const { return kActions[static_cast<size_t>(action)]; }
  [[nodiscard]] bool writes() const { return action != Action::kCheck; }
  [[nodiscard]] bool is_patch() const { return action == Action::kPatch; }
  [[nodiscard]] bool is_append() const { return action == Action::kAppend; }
  [[nodiscard]] bool has_edit() const {
    return action == Action::kEdit || action == Action::kDraft;
  }
  [[nodiscard]] bool has_condition() const {
    return if_version || if_value || if_exists.has_value() || if_expiry != IfExpiry::kAny;
  }
  [[nodiscard]] uint64_t bytes() const {
    return key.size() + value.size() + (if_value ? if_value->size() : 0);
  }

  friend bool operator==(const KeyWrite&, const KeyWrite&) = default;
};

// Writes to distinct keys of one partition. They are applied atomically, and all written keys get
// the same version. All conditions are checked first, and the first that fails is reported.
struct Mutation {
  // Limits the total size of a batch's keys and values. The same limit applies separately to the
  // stored values whose expiry time the batch changes (kTouch).
  static constexpr uint64_t kMaxBytes = uint64_t{4} << 20U;

  // Limits the total size of the values that a batch or a transaction makes by patches.
  static constexpr uint64_t kMaxPatchedBytes = uint64_t{64} << 20U;

  // An empty batch, which an owner proposes to advance the partition's time.
  Mutation() = default;
  explicit Mutation(std::vector<KeyWrite> batch) : writes(std::move(batch)) {}
  Mutation(KeyWrite write) : is_batch(false) { writes.push_back(std::move(write)); }

  [[nodiscard]] bool has_appends() const {
    return std::ranges::any_of(writes, &KeyWrite::is_append);
  }

  std::vector<KeyWrite> writes;
  // If false, `writes` has exactly one element, whose own result is reported.
  bool is_batch = true;

  friend bool operator==(const Mutation&, const Mutation&) = default;
};

}  // namespace kvd::partition
