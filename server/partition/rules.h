// Switches that each break one rule, to prove that the simulator notices.
//
// In kvd, IsBroken() is always false (rules.cc). The simulator links a definition of its own.
#pragma once

#include <cstdint>

namespace kvd::partition {

enum class TransactionRule : uint8_t {
  kFinishIgnoresVote,       // A Finish commits any intent of its attempt.
  kDeposedOwnerAborts,      // An owner that loses its partition aborts its attempts.
  kAnswerBeforeCaughtUp,    // A new owner says what became of an attempt before it knows.
  kForgetEarly,             // A record is deleted before all partitions have finished.
  kDecideIgnoresRequestId,  // A repeated transaction commits again.
  kDecideIgnoresHolds,      // A Decide writes the home's keys although a read holds them.
  kCheckTakesNoLock,        // A key that is only checked may be written meanwhile.
  kLocksOnlyAtProposal,     // The applier does not test for locks.
  kGetIgnoresIntent,        // A get does not wait.
  kScanSkipsNewIntents,     // A scan waits only for intents that are older than itself.
  kLockedKeyExpires,        // A read finds a locked key expired.
  kReleaseIgnoresGrant,     // Any hold of a read counts as the one that gave it its values.
  kSnapshotWithoutIntents,  // A Raft snapshot leaves out the open transactions.
  kBatchAsksNobody,         // A waiting write does not ask a younger transaction to yield.
  kReservationNeverBreaks,  // A reserving read does not notice the writes that pass it.
  kReservationNeverLapses,  // The reservation of a dead client stays.
  kCutOmitsIntents,         // A cut lacks the writes that are committed but not finished.
  kPatchIgnoresVersion,     // A patch is applied to any value of the right size.
};

enum class ReadRule : uint8_t {
  kIndexIgnoresIntents,   // A page from the key index does not look for locks.
  kScanSkipsApplying,     // A follower reads a page before it has applied the read indexes.
  kAnyReignCounts,        // A cursor within the log is taken to be of this history.
  kRemovalsAreGuessed,    // A watcher that catches up is told of the last attempt to delete a key.
  kAsOfIsNow,             // An owner says that it has told all changes up to the present.
  kReaderIgnoresGate,     // A lookup counts although its replica was replaced meanwhile.
  kAnyCacheCounts,        // A read that names a cached version never gets the value.
  kBoundIgnoresVersions,  // An atomic read misses a put after its bound.
  kBoundIgnoresRemovals,  // An atomic read misses a deletion after its bound.
  kBoundIgnoresExpiry,    // An atomic read misses that a key has expired after its bound.
  kBoundIgnoresIntents,   // An atomic read misses a transaction that is not finished.
  kReaderNotesBounds,     // Each reader takes its own applied index as the bound.
};

// The same tests as ReadRule's "kBound" ones, but only in atomic reads of named keys.
enum class LookupRule : uint8_t {
  kIgnoresVersions,
  kIgnoresRemovals,
  kIgnoresExpiry,
  kIgnoresIntents,
  kNotesOwnBounds,  // Each shard takes its applied index after the read indexes as the bound.
};

enum class RangeRule : uint8_t {
  kNewKeyPassesHold,    // A hold of a range keeps no writer waiting, and none breaks it.
  kHoldFiles,           // A Release keeps the state of any hold of its age, also a late copy's.
  kHoldSkipsDrain,      // A hold of a range does not wait for earlier entries.
  kRoundsShareAName,    // A snapshot that begins again keeps its id, and the states filed under it.
  kReleaseUnconfirmed,  // An owner that may be deposed vouches for its hold.
  kHoldIgnoresIntents,  // A hold of a range does not wait for transactions.
  kCheckBeforeVotes,    // Ranges are checked while the keys are not locked yet.
  kHomeDoesNotPrepare,  // The home's keys are not locked during the check.
  kCheckWithoutMoment,  // Each partition is checked on its own.
  kStampWithoutCount,   // A check misses a deletion.
  kStampWithoutVersion,  // A check misses a put over an existing key.
  kStampWithoutValues,   // A check misses a new value of a key that expires.
  kHoldSkipsCatchUp,     // A snapshot has keys that expired before it was asked for.
  kCheckIgnoresExpiry,   // A key may expire under a check.
  kDecideIgnoresMark,    // A cut may fall between a check and its Decide.
  kUpdateIgnoresMoment,  // An atomic watch ends its updates anywhere.
};

enum class DamageRule : uint8_t {
  kRenewUnverified,     // A damaged node starts empty without having the others verified.
  kRenewOutOfTurn,      // It does so without asking the system group.
  kFitnessOfNodesOnly,  // No replica on a damaged node takes over from a damaged replica.
  kOnlyLogsStall,       // A node whose applier or reader hangs keeps its partitions.
};

enum class PartsRule : uint8_t {
  kPutLeavesParts,           // The parts of a key that is put or deleted do not become trash.
  kEditIgnoresVersion,       // An edit changes the parts of any version.
  kTouchDropsParts,          // A touch is like a put.
  kSnapshotWithoutDrafts,    // A replica that starts from a Raft snapshot knows no draft.
  kLockedDraftExpires,       // A draft ends although an intent names it.
  kCutOmitsParts,            // A cut has the value of a committed intent, but the parts before it.
  kDifferenceOmitsRemovals,  // A difference has only the parts that are present.
};

enum class AppendRule : uint8_t {
  kAppliedAtFinish,        // An append may be outside the home, unlocked, and is written by Finish.
  kCheckLeavesCounter,     // A transaction that checks a range does not lock its log's counter.
  kDecideSkipsQueue,       // A Decide appends although a read holds the log.
  kEventsAreNotClaimed,    // A hold of a log's events does not keep its appends waiting.
  kCatchUpMissesEvents,    // A watcher that catches up hears only of the counter.
  kReaderSkipsLostEvents,  // A reader gets the oldest event that is left, instead of an error.
};

[[nodiscard]] bool IsBroken(TransactionRule rule);
[[nodiscard]] bool IsBroken(ReadRule rule);
[[nodiscard]] bool IsBroken(LookupRule rule);
[[nodiscard]] bool IsBroken(RangeRule rule);
[[nodiscard]] bool IsBroken(DamageRule rule);
[[nodiscard]] bool IsBroken(PartsRule rule);
[[nodiscard]] bool IsBroken(AppendRule rule);

}  // namespace kvd::partition
