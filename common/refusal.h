// Refusals: why an operation was not done, or is not known to be done. The names of reasons appear
// in google.rpc.ErrorInfo (domain "kvd"), kvctl's JSON and metrics, so they are never changed or
// removed. An absent key and a failed condition are normal results, not refusals.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <ostream>
#include <string>
#include <string_view>

#include "common/clock.h"

namespace kvd {

enum class Reason : uint8_t {
  kNoMajority,    // The partition cannot be served now.
  kNodeDraining,  // This node is stopping.
  kNodeJoining,   // This node has not yet learned the cluster's members and partitions.
  // A request was forwarded to a node that is not the partition's owner (its Raft leader). The
  // metadata suggests which node is.
  kNotOwner,
  kOutcomeUnknown,  // The write may have been applied. All other reasons mean that it was not.
  kKeyTooLarge,
  kValueTooLarge,
  kBadRequest,
  kOverloaded,  // The node is too busy. Refusal::retry_after says when to retry.
  kDiskFull,
  kWrongCluster,
  kWrongNode,
  kNameInUse,
  kNodeRemoved,
  kNodeTooOld,  // A node's release lacks a needed feature level; see common/features.h.
  kUnauthenticated,
  kPermissionDenied,
  kDataDamaged,
  kBaseTooOld,       // The request id is too old to check whether it was already applied.
  kStaleRequest,     // The client has already reported the write with this id as finished.
  kRequestIdReused,  // The request id was already used for a different write.
  kUnsafeChange,     // The cluster change could lose replicas or a majority.
  kJobConflict,      // Another cluster change is in the way. The metadata names its job.
  kNotFound,         // No such node or job. Not used for absent keys.
  kHistoryLost,      // The cluster may lack changes that a strict watch's token has seen.
  kInternal,
};

// Returns the name of `reason` as it is sent to clients, such as "NO_MAJORITY".
[[nodiscard]] std::string_view ReasonName(Reason reason);
[[nodiscard]] std::optional<Reason> ParseReason(std::string_view name);

std::ostream& operator<<(std::ostream& out, Reason reason);

// A metadata key of BAD_REQUEST: the node does not know what the named field holds, so the request
// may be of a later release.
inline constexpr const char* kUnknownToNode = "unknown_to_node";

// A refusal guarantees that the operation was not applied and never will be, unless its reason is
// kOutcomeUnknown.
struct Refusal {
  Reason reason = Reason::kInternal;
  std::string message;                               // What failed, why, and what to do.
  std::map<std::string, std::string> metadata = {};  // Details; kv.proto lists them by reason.
  std::optional<Duration> retry_after = {};

  friend bool operator==(const Refusal&, const Refusal&) = default;
};

}  // namespace kvd
