// What an entry of a partition's log means: a change of one key or of several at once, and the
// request id under which it is applied at most once. The log keeps it as opaque bytes, which are
// written and read here.
//
// Pure. Threading: values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/status.h"
#include "common/types.h"
#include "server/partition/operation.h"
#include "server/partition/request_id.h"

namespace kvd::partition {

// A write on its way: what a client asks, a node forwards and proposes, and a partition applies.
struct Command {
  std::optional<RequestId> id = {};  // Unset: applied as often as it is in the log.
  Mutation mutation;

  // Of `id`. What it is used for is known from the proposal on, and only if
  // Feature::kRequestPurpose permits it.
  Purpose purpose = {};

  // The time that the owner proposes with it; 0: none, as long as Feature::kExpiry is not
  // permitted.
  UnixMillis now = 0;

  friend bool operator==(const Command&, const Command&) = default;
};

// The digest of a mutation with all its arguments, never 0. A contract with every log and store:
// retries are compared with what an earlier release kept.
[[nodiscard]] uint32_t DigestOf(const Mutation& mutation);

// A format byte, whether there is an id, a kind, the fields. The log's record around it carries the
// checksum. Exactly one encoding for each command. Format 2 has a purpose behind the id; without
// one, format 1 is written. Format 3 is a time, followed by the command in format 1 or 2.
// REQUIRES: a purpose has an id, and says what.
[[nodiscard]] std::string EncodeCommand(const Command& command);

// DATA_LOSS if the bytes are no command; FAILED_PRECONDITION if they are of a newer format or kind:
// an entry that is not understood stops the replica, it is never skipped.
[[nodiscard]] StatusOr<Command> DecodeCommand(std::string_view payload);

}  // namespace kvd::partition
