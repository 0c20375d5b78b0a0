// What a node is asked, and what it answers. A write is the very command that its partition's log
// will hold (server/partition), so nothing is translated on the way.
//
// Pure values.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <variant>

#include "common/clock.h"
#include "common/refusal.h"
#include "common/types.h"
#include "server/node/core/admin.h"
#include "server/node/core/scan.h"
#include "server/partition/command.h"
#include "server/partition/outcome.h"

namespace kvd::node {

using partition::Absent;
using partition::Command;
using partition::Incremented;
using partition::Mismatch;
using partition::RequestId;
using partition::Written;

// A read found this.
struct Found {
  std::string value;
  Version version = 0;
  UnixMillis expires_at = 0;  // 0: never.
  uint64_t expires_in_ms = 0;

  friend bool operator==(const Found&, const Found&) = default;
};

struct Get {
  static constexpr partition::OperationKind kKind = {.name = "get", .reads = true};
  using Outcomes = partition::OneOf<Found, Absent>;

  std::string key;
  bool omit_value = false;
  bool stale = false;  // Any replica may answer, with what it has applied.

  friend bool operator==(const Get&, const Get&) = default;
};

using Operation = std::variant<Get, Command, Administer, Scan, ScanPart>;

// All kinds of operations: a read, the writes, a scan, and last what operators ask.
template <typename... Mutations>
constexpr auto KindsWith(std::type_identity<std::variant<Mutations...>>) {
  return std::array{Get::kKind, Mutations::kKind..., Scan::kKind,
                    partition::OperationKind{.name = "admin"}};
}
inline constexpr auto kKinds = KindsWith(std::type_identity<partition::Mutation>());
inline constexpr size_t kAdministerKind = kKinds.size() - 1;
inline constexpr size_t kScanKind = kAdministerKind - 1;

// The place in kKinds.
[[nodiscard]] size_t KindOf(const Operation& operation);

// All keys of an operation, which point into it. They are of one partition; none: it is a scan,
// or of the system group.
[[nodiscard]] partition::KeyUses KeysOf(const Operation& operation);

// The first of them, by which an operation is routed and called; empty: it has none.
[[nodiscard]] std::string_view KeyOf(const Operation& operation);

// What an operation came to. Writes are answered with what the state machine says, see
// partition/outcome.h. A PlanView answers a PlanChange; Jobs a ListJobs, StartChange or AbortJob:
// one, but to ListJobs of all; Groups a ListGroups.
using Result = std::variant<Found, Written, Absent, Refusal, Incremented, Mismatch, PlanView, Jobs,
                            Groups, ScanPage>;

// The bytes of stored data in a result, which queues and budgets count.
[[nodiscard]] inline uint64_t DataBytesOf(const Result& result) {
  if (const auto* found = std::get_if<Found>(&result)) return found->value.size();
  const auto* page = std::get_if<ScanPage>(&result);
  return page != nullptr ? page->bytes() : 0;
}

// Whether `operation` can come to `result`: peers are not trusted to know.
[[nodiscard]] bool Fits(const Operation& operation, const Result& result);

// A result, and who decided it.
struct Answer {
  Result result;
  PartitionId partition;
  std::string owner = {};  // By name; empty if nobody decided.
  uint32_t hops = 0;
  std::optional<Duration> stale_by = {};  // Of a stale read: it may lag by this much, no more.
};

}  // namespace kvd::node
