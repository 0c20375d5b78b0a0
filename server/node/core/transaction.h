// The operations of atomic reads and cuts, and the errands by which nodes carry out these and
// transactions. transactions/README.md and barrier/README.md explain the protocols.
//
// Pure values.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include <utility>
#include "common/clock.h"
#include "common/large_variant.h"
#include "common/types.h"
#include "server/node/core/found.h"
#include "server/node/core/ranges.h"
#include "server/partition/operation.h"
#include "server/partition/phase.h"

namespace kvd::node {

using partition::Age;
using partition::Attempt;

// The most items of a batch or a transaction, and the most keys of a read that reserves.
inline constexpr size_t kMaxItems = 1000;

// The same for the Redis port, and the most keys of any other atomic read. It leaves room for keys
// of the port's own beside the 16,000 of a command.
inline constexpr size_t kMaxPortItems = 16'384;

// The most bytes of values that an atomic read returns at a time.
inline constexpr uint32_t kMaxReadBytes = uint32_t{4} << 20U;

// How much the partitions of a read may send together, before it is known whether its values fit.
inline constexpr uint64_t kMaxGatheredBytes = uint64_t{4} * kMaxReadBytes;
[[nodiscard]] constexpr uint32_t BytesForEachOf(size_t partitions) {
  return static_cast<uint32_t>(std::min<uint64_t>(kMaxGatheredBytes / partitions, kMaxReadBytes));
}

// Metadata keys of refusals that nodes do not retry. Each has a partition as its value: the one
// with the locked key, and the one of a transaction that has no majority.
inline constexpr const char* kBusy = "busy";
inline constexpr const char* kParticipant = "participant";

// Beside kBusy, with the same value: the key is not stuck, but its queue is too long.
inline constexpr const char* kQueue = "queue";

// Beside kQueue, with the same value: the request has waited for a firm reservation.
inline constexpr const char* kLargeWrite = "large_write";

// A client's request for the values of distinct keys at one moment.
struct AtomicRead {
  std::vector<std::string> keys;
  bool omit_values = false;
  bool reserves = false;
  Age reservation = {};  // Of an earlier read. This one keeps it if it reserves, or else ends it.
  std::vector<Version> cached = {};  // Empty, or for each key as in Get.
  bool accepts_parts = false;        // As in Get.
  bool is_firm = false;              // As in Hold. Only the Redis port sets it.
  bool accepts_pieces = false;       // The answer may have values for only the first keys.
  std::string snapshot = {};         // The token of an earlier piece, if this asks for the next.

  // As in kvd.v1.ReadRequest. No range is empty, and the read reserves or has a reservation.
  std::vector<RangeCheck> ranges = {};
  bool excludes_writers = false;

  friend bool operator==(const AtomicRead&, const AtomicRead&) = default;
};

// Its answer, in the order of the keys. An absent key has version 0.
struct Values {
  std::vector<Found> values;
  std::vector<std::pair<PartitionId, std::string>> served = {};  // Of each, partition and owner.
  Age reservation = {};
  bool is_contended = false;  // The reservation has met other writers.
  std::string snapshot = {};  // If further pieces follow, the token with which to ask for them.

  friend bool operator==(const Values&, const Values&) = default;
};

// A client's request to have all partitions keep their state at one moment, and its answer.
struct Cut {
  friend bool operator==(const Cut&, const Cut&) = default;
};
struct CutTokens {
  // As in kvd.v1.CutResponse.
  struct State {
    Index index = 0;
    uint64_t stamp = 0;

    friend bool operator==(const State&, const State&) = default;
  };

  std::vector<std::string> tokens;  // By partition; see CutToken().
  std::vector<State> states = {};   // By partition.

  friend bool operator==(const CutTokens&, const CutTokens&) = default;
};

// Names one hold or pause at one owner. `number` 0: none.
struct Grant {
  Term term = 0;
  uint64_t number = 0;

  friend bool operator==(const Grant&, const Grant&) = default;
};

// Asks the home what became of an attempt that has an intent in the partition `from`.
struct Ask {
  Attempt attempt;
  PartitionId from;
  bool yield = false;  // An older request waits for the intent, so abort it if that is possible.

  friend bool operator==(const Ask&, const Ask&) = default;
};

// Reads the errand's keys, and keeps younger writers from them for a moment.
struct Hold {
  Age age;
  bool omit_values = false;
  uint32_t max_bytes = 0;  // If the values are larger, only their size is returned.
  bool is_alone = false;   // The read has no other partition, so no Release follows.
  bool reserves = false;
  bool is_firm = false;  // No younger writer passes the reservation, however often it is renewed.

  friend bool operator==(const Hold&, const Hold&) = default;
};

// Keeps younger writers from all keys of the ranges, also from new ones, for a moment.
struct RangeHold {
  struct Range {
    KeyRange keys;
    uint32_t max_keys = 0;  // A check stops at so many, which are more than it expects anywhere.
    bool compares_values = false;  // As in RangeCheck.

    friend bool operator==(const Range&, const Range&) = default;
  };

  Age age;
  HoldPurpose purpose = HoldPurpose::kSnapshot;
  std::vector<Range> ranges = {};  // None is empty.
  Attempt attempt = {};            // Its intents are not in the way. Number 0: there is none.
  bool is_alone = false;           // As in Hold.

  // If set, the owner does not open its state, but proposes a SnapshotMark with this id.
  std::optional<uint64_t> replicated_as = {};

  friend bool operator==(const RangeHold&, const RangeHold&) = default;
};

// End a hold, or the pause behind a Mark. Without a grant they cancel it.
struct Release {
  Age age;
  Grant grant = {};
  bool keeps = false;     // Only asks whether a reservation is unbroken, and renews it.
  uint64_t snapshot = 0;  // Not 0: keeps the state that an unbroken hold has opened, under this id.
  bool spares_reservations = false;  // Otherwise the reservations of this age end too.

  friend bool operator==(const Release&, const Release&) = default;
};
struct Resume {
  uint64_t cut = 0;
  Grant grant = {};

  friend bool operator==(const Resume&, const Resume&) = default;
};

// Reads the errand's keys from the state that the owner keeps for a snapshot.
struct ReadKept {
  uint64_t snapshot = 0;
  uint32_t max_bytes = 0;  // The reply ends before the first value that would exceed this.

  friend bool operator==(const ReadKept&, const ReadKept&) = default;
};

// A node's request to the owner of a partition. Each may be repeated, or arrive late.
// errand_reply.h has the replies.
struct Errand {
  using Step = LargeVariant<partition::Prepare, partition::Finish, Ask, Hold, Release,
                            partition::Mark, Resume, RangeHold, ReadKept>;

  PartitionId partition;
  Step step;
  // Of a Prepare. The keys of a Hold or a ReadKept, as checks. Those of a Hold have their cached
  // versions as `if_version`.
  partition::Mutation items = {};

  // For a Prepare, this is Command::uses_reserve of its transaction.
  bool uses_reserve = false;

  friend bool operator==(const Errand&, const Errand&) = default;
};

// The form in which a LockGranted or KeptValues travels. It has the fields of every purpose,
// because the peer protocol has one message for all of them. Only the codec in errand_reply.h
// interprets it.
struct Held {
  Grant grant = {};
  std::vector<Found> values = {};
  uint64_t bytes = 0;
  NodeId owner = {};
  std::vector<partition::Vote> votes = {};
  bool is_contended = false;
  uint64_t stamp = 0;
  Index index = 0;
  UnixMillis time = 0;
  std::vector<RangeDigest> digests = {};
  uint64_t snapshot = 0;

  friend bool operator==(const Held&, const Held&) = default;
};

// What waits for transactions in the partitions that a node owns.
struct LockLoad {
  uint32_t intents = 0;
  uint32_t waiters = 0;  // Requests that wait for a key.

  // How long the oldest intent has been here, its partition, and the home that has to decide.
  Duration oldest{};
  PartitionId partition = {};
  PartitionId home = {};

  bool is_used = false;  // One of the node's replicas has ever taken part in a transaction.

  void Add(const LockLoad& other) {
    intents += other.intents;
    waiters += other.waiters;
    is_used = is_used || other.is_used;
    if (other.oldest <= oldest) return;
    oldest = other.oldest;
    partition = other.partition;
    home = other.home;
  }

  friend bool operator==(const LockLoad&, const LockLoad&) = default;
};

}  // namespace kvd::node
