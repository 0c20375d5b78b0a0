// The operations that a node serves, and their results. They do not depend on a protocol.
//
// Pure values.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>

#include <utility>
#include "common/clock.h"
#include "common/features.h"
#include "common/large_variant.h"
#include "common/refusal.h"
#include "common/types.h"
#include "server/node/core/admin.h"
#include "server/node/core/event_log.h"
#include "server/node/core/found.h"
#include "server/node/core/get_parts.h"
#include "server/node/core/scan.h"
#include "server/node/core/transaction.h"
#include "server/node/core/watch.h"
#include "server/partition/command.h"
#include "server/partition/outcome.h"

namespace kvd::node {

using partition::Absent;
using partition::Command;
using partition::KeyWrite;
using partition::Mismatch;
using partition::RequestId;
using partition::Written;

struct Get {
  std::string key;
  bool omit_value = false;
  bool stale = false;          // Allows any replica to answer from its possibly outdated state.
  bool accepts_parts = false;  // Otherwise the value of a key with parts is refused.
  Version cached = 0;          // If the key has this version, the answer may lack the value.

  friend bool operator==(const Get&, const Get&) = default;
};

// Asks how many voters have a partition's log on disk up to `index`, and are in touch with its
// owner. The result is Written, with that index as its version and the count as its number.
struct CountReplicas {
  PartitionId partition;
  Index index = 0;  // From an earlier result. 0: the last entry that is committed now.

  friend bool operator==(const CountReplicas&, const CountReplicas&) = default;
};

using Operation =
    LargeVariant<Get, Command, Administer, Scan, ScanPart, WatchPoll, AtomicRead, Cut, Errand,
                 GetParts, CountReplicas, RangeRead, EventLogRead, EventLogTrim>;

// How metrics and the slow log name an operation. The names are a stable interface.
enum class Kind : uint8_t {
  kGet,
  kPut,
  kDelete,
  kIncrement,
  kBatch,
  kWrite,
  kScan,
  kAdmin,
  kWatch,
  kTransact,
  kRead
};
inline constexpr std::array<std::string_view, 11> kKindNames = {
    "get",  "put",   "delete", "increment", "batch", "write",
    "scan", "admin", "watch",  "transact",  "read"};

[[nodiscard]] Kind KindOf(const Operation& operation);
[[nodiscard]] inline std::string_view NameOf(Kind kind) {
  return kKindNames.at(static_cast<size_t>(kind));
}

// The writes of `operation`; empty unless it is a Command or an Errand.
[[nodiscard]] std::span<const KeyWrite> WritesOf(const Operation& operation);

// The ranges of a RangeRead, an AtomicRead or a transaction; empty for all others.
[[nodiscard]] std::span<const RangeCheck> RangesOf(const Operation& operation);

// The name of the event log that the operation reads or trims; nullptr for all others.
[[nodiscard]] const std::string* EventLogOf(const Operation& operation);

// The first key, which decides the partition. Empty if the operation names no key.
[[nodiscard]] std::string_view KeyOf(const Operation& operation);

// An estimate of the memory that an operation holds while it is in flight.
inline constexpr uint64_t kOverheadPerKey = 512;
[[nodiscard]] uint64_t SizeOf(const Operation& operation);

// PlanChange is answered with a PlanView, ListGroups with Groups, the requests of copies with
// CopyClaims, VerifyPartition with a Verification, and other admin requests with Jobs.
using Result = LargeVariant<Found, Written, Absent, Refusal, Mismatch, PlanView, Jobs, Groups,
                            ScanPage, WatchPage, Values, CutTokens, Held, CopyClaims, Verification,
                            FoundParts, StandbyState, RangesRead, EventLogPage, EventLogTrimmed>;

[[nodiscard]] uint64_t DataBytesOf(std::span<const Found> values);
[[nodiscard]] uint64_t DataBytesOf(std::span<const Part> parts);

// The bytes of stored data that a result carries. They count toward queue and memory limits.
[[nodiscard]] inline uint64_t DataBytesOf(const Result& result) {
  if (const auto* found = std::get_if<Found>(&result)) return found->value.size();
  if (const auto* events = std::get_if<WatchPage>(&result)) return events->bytes();
  if (std::holds_alternative<Written>(result)) return 0;
  if (const auto* read = std::get_if<Values>(&result)) return DataBytesOf(read->values);
  if (const auto* held = std::get_if<Held>(&result)) return DataBytesOf(held->values);
  if (const auto* found = std::get_if<FoundParts>(&result)) return DataBytesOf(found->parts);
  if (const auto* events = std::get_if<EventLogPage>(&result)) return events->bytes();
  const auto* page = std::get_if<ScanPage>(&result);
  return page != nullptr ? page->bytes() : 0;
}

// Whether `result` is a possible outcome of `operation`. Used to validate replies from peers.
[[nodiscard]] bool Fits(const Operation& operation, const Result& result);

[[nodiscard]] inline Refusal BadRequest(std::string_view field, std::string message) {
  return {.reason = Reason::kBadRequest,
          .message = std::move(message),
          .metadata = {{"field", std::string(field)}}};
}

// The refusal of requests that need a feature which the cluster does not permit yet.
[[nodiscard]] Refusal UntilUpgraded(std::string_view requests, Feature feature);

[[nodiscard]] Refusal RefusalOf(Reason reason, PartitionId partition, std::string message,
                                std::map<std::string, std::string> metadata = {});

struct Answer {
  Result result;
  PartitionId partition;
  std::string owner = {};  // The name of the serving node; empty for a refusal.
  uint32_t hops = 0;
  std::optional<Duration> stale_by = {};  // An upper bound on a stale read's lag.
};

}  // namespace kvd::node
