#include "server/node/requests/event_log_admission.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string>

#include "common/bytes.h"
#include "common/event_log.h"
#include "common/features.h"
#include "common/key_placement.h"
#include "common/sabotage.h"
#include "server/node/core/validation.h"

namespace kvd::node {
namespace {

// Makes the first segment of the name its tag.
std::string TaggedNameFor(std::string_view log) {
  const size_t end = std::min(log.find('/'), log.size());
  std::string tagged = fmt::format("{{{}}}{}", log.substr(0, end), log.substr(end));
  const bool is_valid = KeyTagOf(tagged) == log.substr(0, end) && !log.starts_with('{');
  return is_valid ? tagged : "{orders}/events";
}

// `logs` has the names of the logs to which the request appends.
std::optional<Refusal> RefuseBesideAppends(const KeyWrite& item,
                                           const std::set<std::string_view>& logs) {
  if (!item.is_append() && logs.contains(item.key)) {
    return BadRequest("items", fmt::format("key {} is the counter of an event log to which the "
                                           "request appends; not written: remove that item, and "
                                           "give its conditions to the append",
                                           Quoted(item.key)));
  }
  const auto event = ParseEventKey(item.key);
  const bool stores = item.writes() && item.action != KeyWrite::Action::kDelete;
  if (!stores || !event || !logs.contains(event->log)) return std::nullopt;
  return BadRequest("items",
                    fmt::format("key {} is an event of a log to which the request appends; "
                                "not written: write events only by appending them",
                                Quoted(item.key)));
}

}  // namespace

std::optional<Refusal> RefuseLogName(std::string_view log, const topology::Topology& cluster,
                                     const RequestLimits& limits) {
  if (!cluster.key_placement().tags) {
    return BadRequest("log",
                      "event logs need key tags, and this cluster was founded without them; "
                      "found a new cluster, and move the keys there with a backup");
  }
  if (log.size() + kEventSuffixBytes > limits.max_key_bytes) {
    return Refusal{
        .reason = Reason::kKeyTooLarge,
        .message = fmt::format("the name of the event log has {} bytes and the keys of its events "
                               "{} more, but a key has at most {} (limits.max_key_bytes); use a "
                               "shorter name",
                               log.size(), kEventSuffixBytes, limits.max_key_bytes),
        .metadata = {{"field", "log"}, {"limit", fmt::to_string(limits.max_key_bytes)}}};
  }
  if (KeyTagOf(log)) return RefuseIfMessage(log);
  return BadRequest("log",
                    fmt::format("the name {} has no key tag, which an event log needs to keep "
                                "its events in one partition; use a name such as {}",
                                Quoted(log), Quoted(TaggedNameFor(log))));
}

std::optional<Refusal> RefuseAppendsUntilUpgraded(const topology::Topology& cluster) {
  if (cluster.Permits(Feature::kEventLogs)) return std::nullopt;
  return UntilUpgraded("appends to event logs", Feature::kEventLogs);
}

std::optional<Refusal> RefuseAppends(const partition::Mutation& mutation,
                                     const topology::Topology& cluster,
                                     const RequestLimits& limits) {
  std::set<std::string_view> logs;
  size_t appends = 0;
  for (const KeyWrite& item : mutation.writes) {
    if (!item.is_append()) continue;
    if (auto refusal = RefuseLogName(item.key, cluster, limits)) return refusal;
    if (!logs.empty() && KeyTagOf(*logs.begin()) != KeyTagOf(item.key)) {
      return BadRequest("items",
                        fmt::format("the event logs {} and {} have different tags, but one "
                                    "partition must order all appends of a request; not written: "
                                    "give both logs the same tag, or append in separate requests",
                                    Quoted(*logs.begin()), Quoted(item.key)));
    }
    if (&item != &mutation.writes[appends++] && !IsBroken(Rule::kAppliedAtFinish)) {
      return BadRequest("items", fmt::format("the append to {} comes after another kind of item; "
                                             "not written: put all appends first",
                                             Quoted(item.key)));
    }
    logs.insert(item.key);
  }
  for (const KeyWrite& item : mutation.writes) {
    if (auto refusal = RefuseBesideAppends(item, logs)) return refusal;
  }
  return std::nullopt;
}

}  // namespace kvd::node
