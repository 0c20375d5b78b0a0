#include "client/kvctl/status/surveyor.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <optional>
#include <string>
#include <utility>

#include "client/admin.h"
#include "client/kvctl/health/health.h"
#include "client/kvctl/health/ownership.h"
#include "client/kvctl/status/probing.h"

namespace kvd::kvctl {
namespace {

using client::NodeStatus;

bool DropsLarge(const client::Client& at, const CallBudget& budget) {
  const auto answer = at.ProbeStatus({.is_padded = true}, budget.Left());
  return !answer.ok() && answer.error().kind == client::ErrorKind::kTimedOut;
}

// Asks the absent nodes, or else the others, who they are and what they see.
void AskNodes(const Session& session, Duration limit, bool absent, Survey& survey) {
  if (!CanReadAgain(session.settings().client.tls)) return;
  std::vector<const NodeStatus*> nodes;
  for (const NodeStatus& node : survey.status.nodes) {
    if (IsAbsent(node.state) != absent || node.address.empty()) continue;
    if (absent || node.name != survey.status.answered_by) nodes.push_back(&node);
  }
  const size_t first = survey.probes.size();
  survey.probes.resize(first + nodes.size());
  ForEachAtOnce(nodes.size(), [&](size_t i) {
    Probe& probe = survey.probes[first + i];
    probe = {.address = nodes[i]->address, .node = nodes[i]->name};
    const CallBudget budget(session, limit);
    const auto at = PingAddress(session.AccessTo(probe.address, std::nullopt), budget, probe);
    if (!at || Identify(*probe.answer, *nodes[i], survey.status) != Presence::kRuns) return;
    probe.status = IfAnswered(at->GetStatus(budget.Left()));
    if (!absent) probe.ring = IfAnswered(at->GetRing(budget.Left()));
    if (absent) probe.drops_large = DropsLarge(*at, CallBudget(session, limit));
  });
}

bool MayOthersKnowMore(const Survey& survey) {
  const auto is_puzzling = [&](const NodeStatus& node) {
    return IsAbsent(node.state) && (!node.load || PresenceOf(survey, node) == Presence::kRuns);
  };
  if (!survey.status.cut_links.empty() || std::ranges::any_of(survey.status.nodes, is_puzzling)) {
    return true;
  }
  const auto ring = CurrentRing(survey);
  return ring && std::ranges::any_of(ring->partitions, [&](const auto& partition) {
           return HasUnknownOwner(*ring, partition);
         });
}

// A node knows nothing of one that it has not heard since its own start, but others may remember.
void AdoptLoads(const client::ClusterStatus& witness, client::ClusterStatus& status) {
  for (NodeStatus& node : status.nodes) {
    const auto known = std::ranges::find(witness.nodes, node.uuid, &NodeStatus::uuid);
    if (!node.load && node.uuid && known != witness.nodes.end()) node.load = known->load;
  }
}

// Whether `status` shows what any change of the members causes for a moment, and no lost node: a
// link that has yet to open, a node that stops before all know that it has left, an owner that
// changes, or a new voter of the system group.
bool IsInTransition(const client::ClusterStatus& status) {
  const auto changing = static_cast<size_t>(std::ranges::count_if(status.nodes, [](auto& node) {
    if (node.state == client::NodeState::kSuspect && !node.load) return true;
    if (node.state == client::NodeState::kDraining && node.replicas == 0) return true;
    return IsAbsent(node.state) && node.replicas == 0 && node.silent < std::chrono::seconds(1);
  }));
  return CountUp(status) + changing == status.nodes.size() &&
         (changing > 0 || status.leaderless > 0 || status.weakened_system_group);
}

// Asks again for up to a second, so that only a fault that lasts is reported.
void AwaitEndOfTransition(Session& session, client::ClusterStatus& status) {
  constexpr Duration kPause = std::chrono::milliseconds(50);
  const CallBudget budget(session, std::min(20 * kPause, PollTimeout(session) / 2));
  while (IsInTransition(status) && budget.Left().timeout > 2 * kPause) {
    Rest(session, kPause);
    if (auto again = IfAnswered(session.cluster().GetStatus(budget.Left()))) status = *again;
  }
}

}  // namespace

Survey TakeSurvey(Session& session, client::ClusterStatus status, CheckScope scope,
                  Duration limit) {
  const client::Client& cluster = session.cluster();
  const client::Admin admin(cluster);
  Survey survey{.status = std::move(status)};
  if (!survey.status.waiting_for.empty()) return survey;
  AwaitEndOfTransition(session, survey.status);
  const client::CallOptions call = CallBudget(session, limit).Left();
  if (scope != CheckScope::kDoctor && CheckHealth(survey).state() == Health::State::kHealthy) {
    survey.jobs = IfAnswered(admin.ListJobs(std::nullopt, call));
    return survey;
  }

  auto ring = std::async(std::launch::async, [&] { return cluster.GetRing(call); });
  auto jobs = std::async(std::launch::async, [&] { return admin.ListJobs(std::nullopt, call); });
  auto moving =
      std::async(std::launch::async, [&] { return admin.ListGroups(std::nullopt, call); });
  AskNodes(session, limit, /*absent=*/true, survey);
  survey.ring = IfAnswered(ring.get());
  survey.jobs = IfAnswered(jobs.get());
  survey.moving = IfAnswered(moving.get());

  if (MayOthersKnowMore(survey)) AskNodes(session, limit, /*absent=*/false, survey);
  for (const Probe& probe : survey.probes) {
    if (probe.status) AdoptLoads(*probe.status, survey.status);
  }
  return survey;
}

void PingAll(const Session& session, Duration limit, std::vector<Probe>& probes) {
  ForEachAtOnce(probes.size(), [&](size_t i) {
    const auto options = session.AccessTo(probes[i].address, session.settings().client.cluster_id);
    const auto at = PingAddress(options, CallBudget(session, limit), probes[i]);
    if (!at || probes[i].node.empty()) return;
    probes[i].drops_large = DropsLarge(*at, CallBudget(session, limit));
  });
}

}  // namespace kvd::kvctl
