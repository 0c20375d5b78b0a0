// Switches that each break one rule of Raft, to prove that the tests detect the violation.
//
// In kvd, IsBroken() is constant false and the compiler removes the branches. Only a test that
// compiles this module with KVD_RAFT_BREAKABLE can break a rule, by adding it to `broken`.
#pragma once

#include <cstdint>
#ifdef KVD_RAFT_BREAKABLE
#include <set>
#endif

namespace kvd::raft {

enum class RaftRule : uint8_t {
  kVoteBeforeSync,           // Term and vote are sent before they are durable.
  kAckBeforeSync,            // Entries are acknowledged, and counted, before they are durable.
  kReadWithoutConfirmation,  // A leader serves reads without confirming its leadership.
  kCommitOldTermByCounting,  // An older term's entries commit by counting replicas.
  kApplyBeforeCommit,        // Entries are applied as soon as they are locally durable.
  kConfirmationAcrossTerms,  // An answer in another term confirms a read.
  kNewMajorityOnly,          // A joint configuration counts its new voters alone.
  kLearnerCounted,           // Learners count as voters.
  kVoteWithoutLogCheck,      // A vote is given to a candidate whose log is behind.
  kTwoChangesAtOnce,         // A change begins while the previous one is uncommitted or joint.
  kPromoteUnfilled,          // A learner that is behind is promoted.
  kSnapshotWithoutProbe,     // A follower that rejects an append is not asked what it has.
  kOnlyLeaderRetains,        // Followers keep no log for other members.
  kTransferPinsNothing,      // The log is truncated regardless of running transfers.
};

#ifdef KVD_RAFT_BREAKABLE
inline std::set<RaftRule> broken;
inline bool IsBroken(RaftRule rule) {
  return broken.contains(rule);
}
#else
constexpr bool IsBroken(RaftRule /*rule*/) {
  return false;
}
#endif

}  // namespace kvd::raft
