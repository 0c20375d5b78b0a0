#include "client/engine/cluster_guard.h"

#include <fmt/format.h>
#include <grpcpp/client_context.h>

#include <algorithm>
#include <chrono>
#include <iterator>

#include "client/net/failover.h"
#include "client/net/grpc_time.h"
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
bool IsBelowLowestLevel(const v1::PingResponse& ping) {
  return ping.feature_level() < kLowestLevel;
}

Error LevelTooLow(const Endpoint& endpoint, const v1::PingResponse& ping) {
  return {.kind = ErrorKind::kRefused,
          .reason = Reason::kNodeTooOld,
          .message = fmt::format(
              "{} runs kvd {} at feature level {}, but this client needs level {}; upgrade every "
              "node to 0.13.0 and finish an upgrade that is held open, or use a client of the "
              "node's release",
              endpoint.name, ping.version(), ping.feature_level(), kLowestLevel),
          .endpoint = endpoint.name};
}

// Behind a tunnel it is normal that the nodes' own addresses lead elsewhere.
Error LeadsElsewhere(const Endpoint& endpoint) {
  return {.kind = ErrorKind::kUnreachable,
          .message = "no endpoint answered: " + endpoint.name + " is not in this cluster",
          .endpoint = endpoint.name};
}

bool AnyLeadsTo(const Uuid& id, Failover& endpoints, Deadline deadline) {
  std::set<size_t> asked;
  while (true) {
    const auto at = endpoints.Connect(asked, deadline);
    if (!at.ok()) return false;
    grpc::ClientContext context;
    v1::PingResponse ping;
    if (Identify(**at, context, deadline, ping).ok() && ping.cluster_id() == id.ToBytes()) {
      return true;
    }
    asked.insert((*at)->endpoint);
    endpoints.Forget(*at);
  }
}

}  // namespace

grpc::Status Identify(const Connection& at, grpc::ClientContext& context, Deadline deadline,
                      v1::PingResponse& ping) {
  context.set_deadline(ToGrpc(deadline));
  return at.cluster->Ping(&context, {}, &ping);
}

ClusterGuard::ClusterGuard(const Access& access, const Options& options)
    : access_(access), is_pinned_(options.cluster_id.has_value()) {
  std::ranges::remove_copy_if(access.endpoints, std::back_inserter(given_), &Endpoint::is_learned);
  if (options.cluster_id) {
    cluster_ = Cluster{*options.cluster_id, ""};
  } else if (options.learned) {
    cluster_ = Cluster{options.learned->cluster_id, options.learned->cluster};
  }
}

Result<uint64_t> ClusterGuard::Admit(const Endpoint& endpoint, const v1::PingResponse& ping,
                                     Deadline until) {
  const auto id = Uuid::FromBytes(ping.cluster_id());
  if (!id && endpoint.is_learned) return LeadsElsewhere(endpoint);
  if (!id) return IsBelowLowestLevel(ping) ? LevelTooLow(endpoint, ping) : NotFounded(endpoint);
  if (!endpoint.is_learned) {
    const std::shared_future<void> survey = Consider(endpoint, {*id, ping.cluster()});
    const auto longest = std::chrono::steady_clock::now() + 2 * kSurveyLimit;
    if (survey.valid()) survey.wait_until(std::min<Deadline>(until, longest));
  }
  const absl::MutexLock lock(&mu_);
  if (!cluster_ || (cluster_->id != *id && endpoint.is_learned)) return LeadsElsewhere(endpoint);
  if (cluster_->id != *id) return WrongCluster(endpoint, cluster_->id, *id, ping.cluster());
  if (!endpoint.is_learned) led_to_it_.insert(endpoint.name);
  if (IsBelowLowestLevel(ping)) return LevelTooLow(endpoint, ping);
  return generation();
}

std::optional<Error> ClusterGuard::Check(const Connection& at, const v1::PingResponse& ping,
                                         Deadline until) {
  const Endpoint endpoint{.name = at.name, .at = {}, .is_learned = at.is_learned};
  const Result<uint64_t> admitted = Admit(endpoint, ping, until);
  if (!admitted.ok() && admitted.error().reason == Reason::kNodeJoining && !is_pinned_) {
    return std::nullopt;
  }
  if (!admitted.ok()) return admitted.error();
  at.checked_in = *admitted;
  return std::nullopt;
}

std::shared_future<void> ClusterGuard::Consider(const Endpoint& endpoint, const Cluster& found) {
  const absl::MutexLock lock(&mu_);
  if (is_pinned_ || (cluster_ && cluster_->id == found.id)) return {};
  if (!cluster_ || given_.size() == 1) {
    MoveTo(found);
    return {};
  }
  if (found.name != cluster_->name && !led_to_it_.contains(endpoint.name)) return {};
  if (!IsSurveyingLocked()) {
    survey_ = std::async(std::launch::async, &ClusterGuard::Survey, this, endpoint.name,
                         cluster_->id, found);
  }
  return survey_;
}

void ClusterGuard::Survey(const std::string& except, const Uuid& old_id, const Cluster& found) {
  std::vector<Endpoint> others = given_;
  std::erase_if(others, [&](const Endpoint& endpoint) { return endpoint.name == except; });
  Failover endpoints(std::make_shared<EndpointList>(others), access_.credentials);
  if (AnyLeadsTo(old_id, endpoints, std::chrono::steady_clock::now() + kSurveyLimit)) return;
  const absl::MutexLock lock(&mu_);
  MoveTo(found);
}

void ClusterGuard::MoveTo(const Cluster& found) {
  cluster_ = found;
  led_to_it_.clear();
  ++generation_;
}

bool ClusterGuard::IsSurveying() const {
  const absl::MutexLock lock(&mu_);
  return IsSurveyingLocked();
}

bool ClusterGuard::IsSurveyingLocked() const {
  return survey_.valid() && survey_.wait_for(Duration::zero()) != std::future_status::ready;
}

}  // namespace kvd::client
