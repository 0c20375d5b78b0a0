// The log entries of transactions, which are committed in two phases. server/node/transactions/
// README.md explains the protocol. The entries from Mark on are not part of it, and write no key.
//
// Pure values.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "common/bytes.h"
#include "common/types.h"
#include "server/partition/outcome.h"

namespace kvd::partition {

// Names one try to commit a transaction.
struct Attempt {
  PartitionId home;  // The partition of the transaction's first key, which decides.
  Index index = 0;   // An entry that the home's owner had applied in its own term when it began.
  uint64_t number = 0;

  friend auto operator<=>(const Attempt&, const Attempt&) = default;
};

// Orders requests that want the same key: the lower, older one proceeds. Correctness does not
// depend on the clock from which the stamp is taken.
struct Age {
  uint64_t stamp = 0;  // 0: the request has no age yet.
  uint32_t shard = 0;  // Of all shards of the cluster.

  friend auto operator<=>(const Age&, const Age&) = default;
};

// A partition's promise to perform its part of an attempt. `index` is that of its Prepare entry.
struct Vote {
  PartitionId partition;
  Index index = 0;

  friend bool operator==(const Vote&, const Vote&) = default;
};

// Tests the conditions of the entry's writes, and locks their keys with an intent.
struct Prepare {
  Attempt attempt;
  Age age;

  friend bool operator==(const Prepare&, const Prepare&) = default;
};

// At the home: the moment of the transaction. It also finishes the home's own intent.
struct Decide {
  Attempt attempt;
  Decision decision;                 // kWritten commits. For kMismatch, `bytes` is the key.
  std::vector<Vote> votes = {};      // Of all partitions that have prepared, if it commits.
  std::vector<Attempt> forget = {};  // As in Forget.

  // The home has not prepared. Its items are in this entry, which commits if they can be written.
  // Appends that were not prepared are in this entry in either case.
  [[nodiscard]] bool has_items() const;

  friend bool operator==(const Decide&, const Decide&) = default;
};

// Removes the attempt's intent, and performs its writes if `vote` is its own. Vote 0 aborts.
struct Finish {
  Attempt attempt;
  Index vote = 0;

  friend bool operator==(const Finish&, const Finish&) = default;
};

// At the home: deletes the records of attempts that all partitions have finished.
struct Forget {
  std::vector<Attempt> attempts;

  friend bool operator==(const Forget&, const Forget&) = default;
};

// Every replica keeps its state at this entry, as its part of the cut with this id.
struct Mark {
  uint64_t cut = 0;

  friend bool operator==(const Mark&, const Mark&) = default;
};

// An owner's first entry, with the nonce of its process; see history.h.
struct BeginReign {
  uint64_t nonce = 0;

  friend bool operator==(const BeginReign&, const BeginReign&) = default;
};

// Every replica keeps its state at this entry, to compare it with the others.
struct Check {
  uint64_t id = 0;

  friend bool operator==(const Check&, const Check&) = default;
};

// Follows the first entry of each day; see Sessions::Age().
struct AgeClients {
  friend bool operator==(const AgeClients&, const AgeClients&) = default;
};

// Every replica keeps its state at this entry, as its part of the snapshot of ranges with this id.
// Unlike a Mark, it pauses nothing, and no transaction has to heed it.
struct SnapshotMark {
  uint64_t snapshot = 0;

  friend bool operator==(const SnapshotMark&, const SnapshotMark&) = default;
};

// The log stores the position of the alternative, so new ones go to the end.
using Phase = std::variant<Prepare, Decide, Finish, Forget, Mark, BeginReign, Check, AgeClients,
                           SnapshotMark>;

void EncodePhase(const Phase& phase, ByteWriter& out);

// nullopt if the phase is malformed, or of an unknown kind.
[[nodiscard]] std::optional<Phase> DecodePhase(ByteReader& in);

}  // namespace kvd::partition
