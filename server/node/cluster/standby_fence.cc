#include "server/node/cluster/standby_fence.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "common/bytes.h"
#include "common/database_prefix.h"
#include "common/event_log.h"
#include "common/reserved_keys.h"
#include "server/node/core/operation.h"

namespace kvd::node {
namespace {

Refusal StandbyIsReadOnly(const Standby& standby) {
  return {
      .reason = Reason::kPermissionDenied,
      .message = fmt::format(
          "{} of this cluster are a read-only standby of the cluster {}; not written: write "
          "there, or fail over with kvctl promote",
          standby.prefix.empty() ? "all keys" : "the keys of the prefix " + Quoted(standby.prefix),
          Quoted(standby.source_name)),
      .metadata = {{kStandbyOf, standby.source.ToString()}}};
}

Refusal CopyIsUnknown() {
  return {.reason = Reason::kOverloaded,
          .message = "a node does not know this copy's standby yet; not written, try again",
          .retry_after = std::chrono::milliseconds(50)};
}

}  // namespace

std::optional<Refusal> RefuseForStandbys(const partition::Command& command,
                                         const topology::Topology& topology) {
  const topology::Standbys& held = topology.standbys;
  if (command.copy_id != 0) {
    if (auto refusal = held.RefuseIfBarred(command.copy_id)) return refusal;
    if (held.Find(command.copy_id) == nullptr) return CopyIsUnknown();
  }
  for (const Standby& standby : held.entries) {
    if (standby.is_promoted || standby.copy_id == command.copy_id) continue;
    const auto is_within = [&](const partition::KeyWrite& write) {
      if (write.is_append() && standby.prefix.starts_with(write.key) &&
          EventRange(write.key).Overlaps(KeyRange::OfPrefix(standby.prefix))) {
        return true;
      }
      return write.writes() && PrefixCovers(standby.prefix, write.key) && !IsMessageKey(write.key);
    };
    if (std::ranges::any_of(command.mutation.writes, is_within)) return StandbyIsReadOnly(standby);
  }
  return std::nullopt;
}

std::optional<Refusal> RefuseMalformedStandby(const Standby& standby) {
  if (standby.copy_id == 0) return BadRequest("copy_id", "a standby needs the id of its copy");
  if (standby.prefix.size() > Standby::kMaxPrefixBytes) {
    return BadRequest("prefix", fmt::format("the prefix of a standby has {} bytes, the limit is {}",
                                            standby.prefix.size(), Standby::kMaxPrefixBytes));
  }
  if (!standby.source.is_nil() && standby.source_name.size() <= Standby::kMaxNameBytes) return {};
  return BadRequest("source", fmt::format("a standby needs the id of its source, and a name of at "
                                          "most {} bytes",
                                          Standby::kMaxNameBytes));
}

}  // namespace kvd::node
