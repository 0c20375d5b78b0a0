// The replies to errands, and their codec. Any errand may also be refused.
//
//   step             reply
//   Prepare          Prepared, Mismatch or Impossible
//   Finish           Finished
//   Ask              TxnStatus
//   Hold, Mark       Held or Broken. Likewise RangeHold
//   Release, Resume  Unbroken or Broken
//
// Between nodes a reply travels as the Result of a write, and does not name its step. Only the
// sender of the errand can therefore decode it.
//
// Pure values.
#pragma once

#include <variant>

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

// Whether a hold or a pause has lasted, under an owner that a majority has confirmed.
struct Unbroken {};
struct Broken {};

using ErrandReply = std::variant<Prepared, Mismatch, Impossible, Finished, TxnStatus, Held,
                                 Unbroken, Broken, Refusal>;

[[nodiscard]] Result EncodeReply(ErrandReply reply);

// REQUIRES: `result` Fits() an errand with this step.
[[nodiscard]] ErrandReply DecodeReply(const Errand::Step& step, Result result);

}  // namespace kvd::node
