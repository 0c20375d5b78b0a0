// What an entry of a partition's log means: a change of one key or of several at once, and the
// request id under which it is applied at most once. The log keeps it as opaque bytes, which are
// written and read here.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"
#include "common/types.h"
#include "server/partition/operation.h"
#include "server/partition/phase.h"
#include "server/partition/range_check.h"
#include "server/partition/request_id.h"

namespace kvd::partition {

// A write as a client requests it, a node forwards and proposes it, and a partition applies it.
struct Command {
  std::optional<RequestId> id = {};  // If unset, retries are not deduplicated.
  Mutation mutation;

  // Hashes of the mutation (`what`) and of the caller (`who`), to detect that `id` is reused for
  // another request. The owner sets `what`.
  Purpose purpose = {};

  // The owner's time when it proposed the command; 0 in entries of feature levels 1 and 2.
  UnixMillis now = 0;

  // In a request, never in the log: the keys of `mutation` may be in several partitions.
  bool is_transaction = false;

  // In a request, never in the log: the write may use the space that a full disk keeps free. Only
  // the Redis port sets this, for a write that the credit of pops has paid for.
  bool uses_reserve = false;

  // In a request, never in the log: the revision of the access policy that has allowed it. 0: its
  // client needs no rights.
  uint32_t access_revision = 0;

  // In a request, never in the log: the copy that writes a standby (common/standby.h). 0: none.
  uint64_t copy_id = 0;

  // In a request, never in the log: the age of the reservation whose turn this batch takes.
  Age reservation = {};

  // In a request, never in the log: the conditions of a transaction on ranges.
  std::vector<RangeCheck> ranges = {};

  // In the log, never in a request: the entry is a step of a transaction, or another of phase.h.
  // `mutation` then holds the items of a Prepare or a Decide, or the Intent::Names() of the intent
  // that the entry finishes. A Decide may have appends before those names.
  std::optional<Phase> phase = {};

  template <typename T>
  [[nodiscard]] const T* phase_as() const {
    return phase ? std::get_if<T>(&*phase) : nullptr;
  }

  friend bool operator==(const Command&, const Command&) = default;
};

// The digest of a mutation with all its arguments, never 0. It must never change, because retries
// are compared with digests that earlier releases have stored.
[[nodiscard]] uint32_t DigestOf(const Mutation& mutation);

// Encodes a command as: format byte, has-id flag, kind, fields. Each command has exactly one
// encoding. The enclosing log record has the checksum. Format 1 has no purpose, format 2 has one
// after the id, and format 3 is a timestamp followed by the command in format 1 or 2. A phase
// stands before the mutation, as a kind of its own. REQUIRES: a command with a purpose has an id.
[[nodiscard]] std::string EncodeCommand(const Command& command);

// Fails with DATA_LOSS if the bytes are malformed, and with FAILED_PRECONDITION if the format or
// kind is too new. Either stops the replica: an entry is never skipped.
[[nodiscard]] StatusOr<Command> DecodeCommand(std::string_view payload);

}  // namespace kvd::partition
