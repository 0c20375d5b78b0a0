#include "server/topology/standbys.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "common/bytes.h"

namespace kvd::topology {
namespace {

Refusal StandbyConflict(std::string message) {
  return {.reason = Reason::kJobConflict, .message = std::move(message)};
}

void BarCopy(Standbys& held, uint64_t copy_id) {
  if (held.barred.size() >= Standbys::kMaxBarred) held.barred.erase(held.barred.begin());
  held.barred.push_back(copy_id);
}

std::optional<Refusal> PromoteStandby(Standbys& held, const Standby& wanted) {
  const auto found = std::ranges::find(held.entries, wanted.copy_id, &Standby::copy_id);
  if (found == held.entries.end() || found->prefix != wanted.prefix) {
    return StandbyConflict(
        fmt::format("the standby of {} has changed meanwhile; not promoted: see kvctl status",
                    Quoted(wanted.prefix)));
  }
  if (std::exchange(found->is_promoted, true)) return std::nullopt;
  BarCopy(held, wanted.copy_id);
  ++held.revision;
  return std::nullopt;
}

std::optional<Refusal> MakeRoomForStandby(Standbys& held, const std::string& prefix) {
  for (const Standby& other : held.entries) {
    if (other.is_promoted || !other.Overlaps(prefix)) continue;
    if (other.prefix != prefix) {
      return StandbyConflict(fmt::format(
          "the prefix {} overlaps the standby of {}; copy other keys, or promote that one first",
          Quoted(prefix), Quoted(other.prefix)));
    }
    BarCopy(held, other.copy_id);
  }
  std::erase_if(held.entries, [&](const Standby& other) { return other.Overlaps(prefix); });
  if (held.entries.size() < Standbys::kMaxEntries) return std::nullopt;
  const auto promoted = std::ranges::find_if(held.entries, &Standby::is_promoted);
  if (promoted == held.entries.end()) {
    return StandbyConflict(
        fmt::format("the cluster has {} standbys, which is the limit; copy fewer, shorter prefixes",
                    Standbys::kMaxEntries));
  }
  held.entries.erase(promoted);
  return std::nullopt;
}

std::optional<Refusal> AddStandby(Standbys& held, const Standby& wanted) {
  if (auto refusal = held.RefuseIfBarred(wanted.copy_id)) return refusal;
  if (const Standby* known = held.Find(wanted.copy_id)) {
    if (known->prefix == wanted.prefix) return std::nullopt;
    return StandbyConflict(
        fmt::format("the copy {} writes another prefix; give each its own id", wanted.copy_id));
  }
  if (auto refusal = MakeRoomForStandby(held, wanted.prefix)) return refusal;
  held.entries.push_back(wanted);
  ++held.revision;
  return std::nullopt;
}

}  // namespace

const Standby* Standbys::Find(uint64_t copy_id) const {
  const auto found = std::ranges::find(entries, copy_id, &Standby::copy_id);
  return found != entries.end() ? &*found : nullptr;
}

std::optional<Refusal> Standbys::RefuseIfBarred(uint64_t copy_id) const {
  const Standby* standby = Find(copy_id);
  const bool is_barred =
      standby != nullptr ? standby->is_promoted : std::ranges::count(barred, copy_id) > 0;
  if (!is_barred) return std::nullopt;
  return Refusal{.reason = Reason::kPermissionDenied,
                 .message =
                     "the standby was promoted, or another copy has taken it over; this "
                     "copy may write no more",
                 .metadata = {{kBarredCopy, fmt::to_string(copy_id)}}};
}

std::variant<Standbys, Refusal> WithStandby(Standbys held, const Standby& wanted) {
  auto refusal = wanted.is_promoted ? PromoteStandby(held, wanted) : AddStandby(held, wanted);
  if (refusal) return *std::move(refusal);
  return held;
}

}  // namespace kvd::topology
