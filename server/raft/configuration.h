// The members of a Raft group. Voters count in elections and commits. During a change the previous
// (outgoing) voters count too (joint consensus, Ongaro's dissertation 4.3). Learners receive the
// log but do not count.
//
// Pure values.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "common/status.h"
#include "common/types.h"

namespace kvd::raft {

struct ReplicaDescriptor {
  ReplicaId id;
  NodeId node;

  friend auto operator<=>(const ReplicaDescriptor&, const ReplicaDescriptor&) = default;
};

struct Configuration {
  // The current voters. This list and the two below are each sorted by replica id.
  std::vector<ReplicaDescriptor> voters;
  std::vector<ReplicaDescriptor> outgoing;  // The previous voters. Empty unless joint.
  std::vector<ReplicaDescriptor> learners;  // Disjoint from `voters` and `outgoing`.

  [[nodiscard]] bool IsJoint() const { return !outgoing.empty(); }
  [[nodiscard]] bool IsVoter(ReplicaId id) const;  // In `voters` or `outgoing`.
  [[nodiscard]] bool Contains(ReplicaId id) const;

  [[nodiscard]] const ReplicaDescriptor* Find(ReplicaId id) const;

  // All members, without duplicates, sorted by id.
  [[nodiscard]] std::vector<ReplicaDescriptor> All() const;

  // Whether `yes` holds for a majority of the voters and, while joint, of the outgoing voters. An
  // empty set of voters has no majority.
  [[nodiscard]] bool HasMajority(const std::function<bool(ReplicaId)>& yes) const;

  // The highest index that a majority has reached; while joint, a majority of both sets.
  using Reached = absl::FunctionRef<Index(const ReplicaDescriptor&)>;
  [[nodiscard]] Index MajorityIndex(Reached reached) const;

  friend bool operator==(const Configuration&, const Configuration&) = default;
};

// True if there is a voter, each list is sorted by id without duplicates, no learner is a voter,
// and no replica is on two nodes.
[[nodiscard]] bool IsWellFormed(const Configuration& configuration);

// The format of a configuration entry's payload and of storage::AppliedRecord::configuration.
// Decoding fails with DATA_LOSS for malformed bytes, and FAILED_PRECONDITION for a newer format.
[[nodiscard]] std::string EncodeConfiguration(const Configuration& configuration);
[[nodiscard]] StatusOr<Configuration> DecodeConfiguration(std::string_view bytes);

}  // namespace kvd::raft
