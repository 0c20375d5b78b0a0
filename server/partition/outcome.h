// The result of applying one log entry. The state machine decides it, the same on every replica.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "common/types.h"

namespace kvd::partition {

// The write took effect. Its version is the index of its entry.
struct Written {
  Version version = 0;
  std::optional<int64_t> number = {};  // The computed result, such as an increment's sum.
  std::string bytes = {};              // The positions of appended events, see append.h.

  friend bool operator==(const Written&, const Written&) = default;
};

// The key to read, delete or touch does not exist.
struct Absent {
  friend bool operator==(const Absent&, const Absent&) = default;
};

// A condition on `key` failed, and nothing was written.
struct Mismatch {
  std::string key;
  Version actual = 0;  // The key's current version; 0: the key is absent.

  friend bool operator==(const Mismatch&, const Mismatch&) = default;
};

// The write cannot be applied to the stored value, and nothing was written.
struct Impossible {
  std::string_view field;  // The field of the request to blame.
  std::string_view why;
  std::string key = {};  // Of the item to blame, in a batch.

  friend bool operator==(const Impossible&, const Impossible&) = default;
};

// Not executed: the client had declared the request finished.
struct Stale {
  uint64_t done_below = 0;

  friend bool operator==(const Stale&, const Stale&) = default;
};

// Not executed: the request may be a retry that the partition can no longer recognize, because it
// has forgotten requests up to log index `floor` (see RequestId::base).
struct BaseTooOld {
  Index floor = 0;

  friend bool operator==(const BaseTooOld&, const BaseTooOld&) = default;
};

// Not executed: the request id belongs to another operation.
struct Reused {
  friend bool operator==(const Reused&, const Reused&) = default;
};

// Not executed, and not recorded: the intent of a transaction locks one of the keys.
struct Blocked {
  Index vote = 0;  // Names that intent.

  friend bool operator==(const Blocked&, const Blocked&) = default;
};

// The conditions of a transaction hold in this partition, and its keys are locked.
struct Prepared {
  Index vote = 0;

  friend bool operator==(const Prepared&, const Prepared&) = default;
};

// The entry has no result. A new leader's empty entry and a configuration are such entries.
struct Nothing {
  friend bool operator==(const Nothing&, const Nothing&) = default;
};

// The result of a mutation as it is recorded for retries (sessions.h). It omits what a retry
// contains anyway, such as the keys.
struct Decision {
  static constexpr size_t kMaxBytes = size_t{64} << 10U;

  // What the mutation did. These numbers are persisted in stores and snapshots.
  enum class Kind : uint8_t {
    kWritten = 1,
    kAbsent = 2,
    kMismatch = 3,
    kComputed = 4,
    kNotANumber = 5,
    kOverflow = 6,
    kTouchesTooMuch = 7,
    kDraftIsGone = 8,
    kTooManyDrafts = 9,
    kPartsDoNotFit = 10,
    kBadCounter = 11,
    kEventExists = 12,
    kNamesNewEvent = 13,
    kLast = kNamesNewEvent,
  };

  Kind kind = Kind::kWritten;
  uint32_t item = 0;   // For kMismatch: the position in the batch of the write that failed.
  uint64_t value = 0;  // For kMismatch: the key's version. For kComputed: the computed number.
  // Extra result data, up to kMaxBytes, such as the failed key of a transaction. Releases before
  // feature level 5 cannot decode it.
  std::string bytes = {};

  [[nodiscard]] std::optional<Impossible> impossible() const {
    switch (kind) {
      case Kind::kNotANumber:
        return Impossible{"value", "the value is not a decimal 64-bit number", bytes};
      case Kind::kOverflow:
        return Impossible{"by", "the sum does not fit a 64-bit number", bytes};
      case Kind::kTouchesTooMuch:
        return Impossible{"items", "the touched values of one partition may have 4 MiB at most"};
      case Kind::kDraftIsGone:
        return Impossible{"draft", "the draft has ended, or is for another key; begin a new one",
                          bytes};
      case Kind::kTooManyDrafts:
        return Impossible{"drafts", "the partition has 256 drafts; unused ones end in ten minutes",
                          bytes};
      case Kind::kPartsDoNotFit:
        return Impossible{
            "parts", "a part of the key is missing or wrong; delete or restore the key", bytes};
      case Kind::kBadCounter:
        return Impossible{"counter", "the counter of this event log is not a number from 0 up",
                          bytes};
      case Kind::kEventExists:
        return Impossible{"event",
                          "the counter of this event log is behind its events, so an append would "
                          "overwrite one",
                          bytes};
      case Kind::kNamesNewEvent:
        return Impossible{"append",
                          "another item names the key that an appended event would get; read and "
                          "delete only events that exist",
                          bytes};
      default:
        return std::nullopt;
    }
  }

  // The inverse of impossible(). nullopt if no decision blames that field.
  [[nodiscard]] static std::optional<Decision> Blaming(std::string_view field,
                                                       const std::string& key) {
    for (const Kind kind :
         {Kind::kNotANumber, Kind::kOverflow, Kind::kTouchesTooMuch, Kind::kDraftIsGone,
          Kind::kPartsDoNotFit, Kind::kBadCounter, Kind::kEventExists, Kind::kNamesNewEvent}) {
      Decision decision{.kind = kind, .bytes = key};
      if (decision.impossible()->field == field) return decision;
    }
    return std::nullopt;
  }

  friend bool operator==(const Decision&, const Decision&) = default;
};

struct Outcome {
  using What = std::variant<Nothing, Written, Absent, Mismatch, Impossible, Stale, BaseTooOld,
                            Reused, Blocked, Prepared>;

  Index index = 0;
  Term term = 0;
  bool duplicate = false;  // The entry is a retry, and `what` is the original request's result.
  What what = Nothing{};
  Version version = 0;  // The version that was written; 0 if nothing was written.

  friend bool operator==(const Outcome&, const Outcome&) = default;
};

}  // namespace kvd::partition
