// Deliberate bugs, which prove that the tests notice a violation of each rule. The code that keeps
// a rule asks IsBroken(), and does the wrong thing if a test has broken that rule.
//
// In kvd's programs and in the client library, no rule is ever broken. Only a test that links
// tests/simulation/broken_rule.h can break one.
#pragma once

#include <cstdint>

namespace kvd {

// Each rule is named after the bug that breaks it, and its comment describes that bug.
enum class Rule : uint8_t {
  // ---- Raft ----

  // Term and vote are sent before they are durable.
  kRaftVoteBeforeSync,
  // Entries are acknowledged, and counted, before they are durable.
  kRaftAckBeforeSync,
  // A leader serves reads without confirming its leadership.
  kRaftReadWithoutConfirmation,
  // An older term's entries commit by counting replicas.
  kRaftCommitOldTermByCounting,
  // Entries are applied as soon as they are locally durable.
  kRaftApplyBeforeCommit,
  // An answer in another term confirms a read.
  kRaftConfirmationAcrossTerms,
  // A joint configuration counts its new voters alone.
  kRaftNewMajorityOnly,
  // Learners count as voters.
  kRaftLearnerCounted,
  // A vote is given to a candidate whose log is behind.
  kRaftVoteWithoutLogCheck,
  // A change begins while the previous one is uncommitted or joint.
  kRaftTwoChangesAtOnce,
  // A learner that is behind is promoted.
  kRaftPromoteUnfilled,
  // A follower that rejects an append is not asked what it has.
  kRaftSnapshotWithoutProbe,
  // Followers keep no log for other members.
  kRaftOnlyLeaderRetains,
  // The log is truncated regardless of running transfers.
  kRaftTransferPinsNothing,

  // ---- Topology changes ----

  // A node is removed although groups still count on its replicas.
  kTopologyRemoveWhoCounts,
  // A voter is removed whatever the state of those that stay.
  kTopologyTrustWhoLives,

  // ---- Transactions ----

  // A Finish commits any intent of its attempt.
  kFinishIgnoresVote,
  // An owner that loses its partition aborts its attempts.
  kDeposedOwnerAborts,
  // A new owner says what became of an attempt before it knows.
  kAnswerBeforeCaughtUp,
  // A record is deleted before all partitions have finished.
  kForgetEarly,
  // A repeated transaction commits again.
  kDecideIgnoresRequestId,
  // A Decide writes the home's keys although a read holds them.
  kDecideIgnoresHolds,
  // A key that is only checked may be written meanwhile.
  kCheckTakesNoLock,
  // The applier does not test for locks.
  kLocksOnlyAtProposal,
  // A get does not wait.
  kGetIgnoresIntent,
  // A scan waits only for intents that are older than itself.
  kScanSkipsNewIntents,
  // A read finds a locked key expired.
  kLockedKeyExpires,
  // Any hold of a read counts as the one that gave it its values.
  kReleaseIgnoresGrant,
  // A Raft snapshot leaves out the open transactions.
  kSnapshotWithoutIntents,
  // A waiting write does not ask a younger transaction to yield.
  kBatchAsksNobody,
  // A reserving read does not notice the writes that pass it.
  kReservationNeverBreaks,
  // The reservation of a dead client stays.
  kReservationNeverLapses,
  // A cut lacks the writes that are committed but not finished.
  kCutOmitsIntents,
  // A patch is applied to any value of the right size.
  kPatchIgnoresVersion,

  // ---- Reads and watches ----

  // A page from the key index does not look for locks.
  kIndexIgnoresIntents,
  // A follower reads a page before it has applied the read indexes.
  kScanSkipsApplying,
  // A cursor within the log is taken to be of this history.
  kAnyReignCounts,
  // A watcher that catches up is told of the last attempt to delete a key.
  kRemovalsAreGuessed,
  // An owner says that it has told all changes up to the present.
  kAsOfIsNow,
  // A lookup counts although its replica was replaced meanwhile.
  kReaderIgnoresGate,
  // A read that names a cached version never gets the value.
  kAnyCacheCounts,
  // An atomic read misses a put after its bound.
  kBoundIgnoresVersions,
  // An atomic read misses a deletion after its bound.
  kBoundIgnoresRemovals,
  // An atomic read misses that a key has expired after its bound.
  kBoundIgnoresExpiry,
  // An atomic read misses a transaction that is not finished.
  kBoundIgnoresIntents,
  // Each reader takes its own applied index as the bound.
  kReaderNotesBounds,
  // An atomic read of named keys misses a put after its bound.
  kLookupIgnoresVersions,
  // An atomic read of named keys misses a deletion after its bound.
  kLookupIgnoresRemovals,
  // An atomic read of named keys misses that a key has expired after its bound.
  kLookupIgnoresExpiry,
  // An atomic read of named keys misses a transaction that is not finished.
  kLookupIgnoresIntents,
  // Each shard takes its applied index after the read indexes as the bound.
  kLookupNotesOwnBounds,

  // ---- Ranges and snapshots ----

  // A hold of a range keeps no writer waiting, and none breaks it.
  kNewKeyPassesHold,
  // A Release keeps the state of any hold of its age, also a late copy's.
  kHoldFiles,
  // A hold of a range does not wait for earlier entries.
  kHoldSkipsDrain,
  // A snapshot that begins again keeps its id, and the states filed under it.
  kRoundsShareAName,
  // An owner that may be deposed vouches for its hold.
  kReleaseUnconfirmed,
  // A hold of a range does not wait for transactions.
  kHoldIgnoresIntents,
  // Ranges are checked while the keys are not locked yet.
  kCheckBeforeVotes,
  // The home's keys are not locked during the check.
  kHomeDoesNotPrepare,
  // Each partition is checked on its own.
  kCheckWithoutMoment,
  // A check misses a deletion.
  kStampWithoutCount,
  // A check misses a put over an existing key.
  kStampWithoutVersion,
  // A check misses a new value of a key that expires.
  kStampWithoutValues,
  // A snapshot has keys that expired before it was asked for.
  kHoldSkipsCatchUp,
  // A key may expire under a check.
  kCheckIgnoresExpiry,
  // A cut may fall between a check and its Decide.
  kDecideIgnoresMark,
  // An atomic watch ends its updates anywhere.
  kUpdateIgnoresMoment,

  // ---- Damaged and stalled nodes ----

  // A damaged node starts empty without having the others verified.
  kRenewUnverified,
  // A damaged node starts empty without asking the system group.
  kRenewOutOfTurn,
  // No replica on a damaged node takes over from a damaged replica.
  kFitnessOfNodesOnly,
  // A node whose applier or reader hangs keeps its partitions.
  kOnlyLogsStall,

  // ---- Values in parts ----

  // The parts of a key that is put or deleted do not become trash.
  kPutLeavesParts,
  // An edit changes the parts of any version.
  kEditIgnoresVersion,
  // A touch is like a put.
  kTouchDropsParts,
  // A replica that starts from a Raft snapshot knows no draft.
  kSnapshotWithoutDrafts,
  // A draft ends although an intent names it.
  kLockedDraftExpires,
  // A cut has the value of a committed intent, but the parts before it.
  kCutOmitsParts,
  // A difference has only the parts that are present.
  kDifferenceOmitsRemovals,

  // ---- Event logs ----

  // An append may be outside the home, unlocked, and is written by Finish.
  kAppliedAtFinish,
  // A transaction that checks a range does not lock its log's counter.
  kCheckLeavesCounter,
  // A Decide appends although a read holds the log.
  kDecideSkipsQueue,
  // A hold of a log's events does not keep its appends waiting.
  kEventsAreNotClaimed,
  // A watcher that catches up hears only of the counter.
  kCatchUpMissesEvents,
  // A reader gets the oldest event that is left, instead of an error.
  kReaderSkipsLostEvents,

  // ---- The Redis port ----

  // All commits give their pages one stamp, so an outdated page looks current.
  kRedisSameStamp,
  // A round that only reads answers from reads of different moments.
  kRedisSkipValidation,
  // An element whose reply cannot be sent is dropped.
  kRedisSkipPutBack,
  // A commit is not settled once its clients have got UNKNOWN.
  kRedisForgetCommit,
  // A repeated commit is a new request.
  kRedisRepeatUnderNewId,

  // ---- The C++ client's engine ----

  // An attempt that has ended stays in its stream's queue, and is sent later.
  kEngineSendsEndedWrites,
  // A node is not avoided if its refusal arrives after the attempt has ended.
  kEngineIgnoresLateRefusals,

  // ---- The simulator's own disks, threads, clients and operator ----

  // A batch is reported durable when it is written, not when it is synced.
  kAcknowledgeBeforeSync,
  // Votes are not written.
  kLoseVote,
  // More is reported flushed than is.
  kTruncateUnflushed,
  // A start forgets which requests were applied.
  kForgetSessions,
  // A snapshot leaves out which requests were applied.
  kSendNoSessions,
  // A crash sometimes empties the log and the data, and the node does not report it.
  kForgetDisk,
  // A binding is reported durable before it is.
  kAnswerBeforeBound,
  // Reads are answered from what was read earlier.
  kReadStale,
  // A restart does not count as an incarnation.
  kReuseIncarnation,
  // Answers now and then never leave the driver.
  kForgetAnswer,
  // A start takes removed replicas for blank ones.
  kForgetTombstones,
  // A message is taken by whatever replica of its group is there.
  kIgnoreReplicaIds,
  // A replica starts when its record is written, not when it is synced.
  kCreateBeforeSync,
  // A snapshot is of a replica that lags, and named as though it did not.
  kSendStaleSnapshot,
  // A disk that is rolled back keeps its latest incarnation and count of batches.
  kRollBackUnnoticed,
  // A disk that is rolled back keeps its latest count of batches.
  kPutBackUnnoticed,
  // No peer relays a request that a node cannot forward to the owner itself.
  kForwardOnce,
  // A node whose disk was recently slow takes no part in elections.
  kAbstainWhenStalled,
  // Nodes do not measure how far away their peers are.
  kAssumeNeighbours,
  // What a request id was used for is not remembered.
  kForgetPurposes,
  // A node of the previous release reports the level of this one.
  kOverstateLevel,
  // A node that has lost its disk continues under its old name, with blank replicas.
  kVoteWhenWiped,
  // A page of a scan goes on behind the key at which a part stopped.
  kScanPastShortPart,
  // Later pages of a snapshot show the latest data.
  kReadPastSnapshot,
  // The operator takes a node for whole whose replicas do not vote yet.
  kCountLearners,
  // Nodes are not told that they need snapshots.
  kReadyBeforeSnapshots,
  // The operator takes a node for whole that knows of a cut link.
  kReadyWithCutLink,
  // A client repeats a write with a new base.
  kRenewBase,
  // A forwarded write does not say which access policy has allowed it.
  kForwardsLackRevision,
  // The copy of a standby deletes keys without naming its id.
  kCopyLacksId,
  // The applier now and then does not record a change.
  kLoseChange,
  // A watcher that catches up is not told of deleted keys.
  kLoseDeletions,
  // A watcher is not told that a partition begins anew.
  kRestartInSilence,
  // A client resumes from the token before its last.
  kResumeTooEarly,
  // Each event is an update of its own.
  kSplitUpdates,
  // Every update says that it has caught up.
  kCatchUpTooSoon,
  // The owner deletes expired keys from its own store, and proposes nothing.
  kExpireWithoutLog,
  // Each replica drops expired keys when it flushes.
  kExpireByCompaction,
  // A read hides what has ended by the wall clock of its machine.
  kExpireByReadersClock,
  // A read finds expired keys until they are cleared up.
  kReadExpired,
  // Expired keys are never cleared up.
  kKeepExpired,
  // A node never believes that a peer's clock is behind its own.
  kTrustFastClock,
  // A node never believes that a peer's clock is ahead of its own.
  kTrustSlowClock,
  // A start ignores the marks of outvoted replicas.
  kForgetOutvoted,
  // A commit overwrites a value, whatever its version is.
  kRedisCommitBlindly,
};

// This is a real function call, so on a hot path test a cheaper condition first.
[[nodiscard, gnu::pure]] bool IsBroken(Rule rule);

}  // namespace kvd
