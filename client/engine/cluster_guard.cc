#include "client/engine/cluster_guard.h"

#include <fmt/format.h>

#include "common/features.h"
#include "config/units.h"

namespace kvd::client {
namespace {

Error NotFounded(const Endpoint& endpoint) {
  return {
      .kind = ErrorKind::kRefused,
      .reason = Reason::kNodeJoining,
      .message = endpoint.name + " is not in a cluster yet; kvctl status says what it waits for",
      .endpoint = endpoint.name};
}

Error WrongCluster(const Endpoint& endpoint, const Uuid& expected, const Uuid& actual,
                   const std::string& name) {
  return {.kind = ErrorKind::kRefused,
          .reason = Reason::kWrongCluster,
          .message = fmt::format(
              "{} leads to cluster {} with the id {}, not to the cluster with the "
              "id {}; check the endpoints, and any tunnel or balancer",
              endpoint.name, config::InQuotes(name), actual.ToString(), expected.ToString()),
          .metadata = {{"expected", expected.ToString()}, {"actual", actual.ToString()}},
          .endpoint = endpoint.name};
}

// A node below kLowestLevel may silently ignore options that it does not know. A node without a
// cluster reports the highest level of its release, so one that is only starting passes.
bool IsBelowLowestLevel(const PingResult& ping) {
  return ping.feature_level < kLowestLevel;
}

Error LevelTooLow(const Endpoint& endpoint, const PingResult& ping) {
  return {.kind = ErrorKind::kRefused,
          .reason = Reason::kNodeTooOld,
          .message = fmt::format(
              "{} runs kvd {} at feature level {}, but this client needs level {}; upgrade every "
              "node to 0.13.0 and finish an upgrade that is held open, or use a client of the "
              "node's release",
              endpoint.name, ping.version, ping.feature_level, kLowestLevel),
          .endpoint = endpoint.name};
}

}  // namespace

ClusterGuard::Move ClusterGuard::Consider(const Endpoint& endpoint, const PingResult& ping) const {
  if (is_pinned_ || endpoint.is_learned || !ping.cluster_id || IsOurs(ping)) return Move::kStay;
  if (!cluster_ || given_endpoints_ == 1) return Move::kAtOnce;
  const bool may_be_successor =
      ping.cluster == cluster_->name || led_to_it_.contains(endpoint.name);
  return may_be_successor ? Move::kAfterSurvey : Move::kStay;
}

void ClusterGuard::MoveTo(const KnownCluster& found) {
  cluster_ = found;
  led_to_it_.clear();
}

std::optional<ConnectFailure> ClusterGuard::Judge(const Endpoint& endpoint,
                                                  const PingResult& ping) {
  const auto too_old = [&] {
    return ConnectFailure{.why = "is too old for this client",
                          .refusal = LevelTooLow(endpoint, ping)};
  };
  if (!IsOurs(ping)) {
    ConnectFailure failure{.why = "is not in this cluster"};
    // Behind a tunnel it is normal that the nodes' own addresses lead elsewhere.
    if (endpoint.is_learned) return failure;
    if (!ping.cluster_id && IsBelowLowestLevel(ping)) return too_old();
    failure.refusal = ping.cluster_id && cluster_
                          ? WrongCluster(endpoint, cluster_->id, *ping.cluster_id, ping.cluster)
                          : NotFounded(endpoint);
    return failure;
  }
  if (!endpoint.is_learned) led_to_it_.insert(endpoint.name);
  if (IsBelowLowestLevel(ping)) return too_old();
  return std::nullopt;
}

}  // namespace kvd::client
