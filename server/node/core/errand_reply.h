// The replies to errands, and their codec. Any errand may also be refused.
//
//   step             reply
//   Prepare          Prepared, Mismatch or Impossible
//   Finish           Finished
//   Ask              TxnStatus
//   Hold, Mark       LockGranted or Broken. Likewise RangeHold
//   Release, Resume  Unbroken or Broken
//   ReadKept         KeptValues
//
// Between nodes a reply travels as the Result of a write, and does not name its step. Only the
// sender of the errand can therefore decode it.
//
// Pure values.
#pragma once

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "server/node/core/operation.h"

namespace kvd::node {

using partition::Impossible;
using partition::Prepared;

// The partition has no intent of the attempt any more.
struct Finished {};

struct Pending {};
struct Committed {
  Index prepare_index = 0;  // Names the intent that counts in the asking partition.
};
struct Aborted {};
using TxnStatus = std::variant<Pending, Committed, Aborted>;

// What an owner returns with the lock of an atomic read.
struct KeysRead {
  // One for each key, with version 0 if it is absent. Empty if `bytes` exceeds Hold::max_bytes.
  std::vector<Found> values = {};
  uint64_t bytes = 0;
  NodeId owner = {};
  bool is_contended = false;  // True if the reservation has met other writers.
};

// What an owner returns when it has paused for a cut. Grant::number is the index of the Mark.
struct MarkApplied {
  std::vector<partition::Vote> votes = {};  // All that the partition's records name.
  uint64_t fingerprint = 0;                 // See CutTokens::State::stamp.
};

// What an owner returns with the lock of an atomic watch: its last applied entry.
struct AppliedPosition {
  Index index = 0;
  UnixMillis time = 0;
};

// What an owner returns with the lock of a snapshot.
struct StateOpened {
  // If no Release follows, the owner already keeps the state, under this id.
  std::optional<uint64_t> kept_as = {};

  // If the snapshot is replicated, the index of the SnapshotMark. It may not be committed yet.
  std::optional<Index> mark = {};

  // Otherwise the last entry of the opened state. Owners tell it from Feature::kWatchSnapshots on.
  AppliedPosition applied = {};
};

// What an owner returns with the lock of a range check.
struct RangesDigested {
  std::vector<RangeDigest> digests = {};  // One for each range.
};

// An owner has taken the lock of a read barrier. The request decides the type of `reply`.
struct LockGranted {
  using Reply = std::variant<KeysRead, MarkApplied, StateOpened, RangesDigested, AppliedPosition>;

  Grant grant = {};
  Reply reply = {};
};

// The values of the first keys of a ReadKept, which may be none. An absent key has version 0.
struct KeptValues {
  std::vector<Found> values = {};
  NodeId owner = {};
};

// Whether a hold or a pause has lasted, under an owner that a majority has confirmed.
struct Unbroken {};
struct Broken {};

using ErrandReply = std::variant<Prepared, Mismatch, Impossible, Finished, TxnStatus, LockGranted,
                                 Unbroken, Broken, KeptValues, Refusal>;

[[nodiscard]] Result EncodeReply(ErrandReply reply);

// REQUIRES: `result` Fits() an errand with this step.
[[nodiscard]] ErrandReply DecodeReply(const Errand::Step& step, Result result);

}  // namespace kvd::node
