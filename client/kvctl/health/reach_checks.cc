// Checks the addresses that `doctor` has pinged from its own machine.

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_join.h"
#include "client/kvctl/health/advice.h"
#include "client/kvctl/health/checks.h"

namespace kvd::kvctl {
namespace {

void CheckEndpoints(const Survey& survey, Health& health) {
  std::vector<std::string> silent;
  std::vector<std::string> unlisted;  // The silent endpoints that are the address of no member.
  std::set<std::pair<std::string, Uuid>> clusters;
  for (const Probe& probe : survey.endpoints) {
    if (!probe.answer) {
      silent.push_back(fmt::format("{} ({})", probe.address, probe.error));
      if (std::ranges::count(survey.status.nodes, probe.address, &client::NodeStatus::address) ==
          0) {
        unlisted.push_back(probe.address);
      }
    } else if (probe.answer->cluster_id) {
      clusters.emplace(probe.answer->cluster, *probe.answer->cluster_id);
    }
  }
  if (clusters.size() > 1) {
    const auto name = [](std::string* out, const auto& cluster) { *out += cluster.first; };
    return health.AddWrong(
        {.what = "they belong to different clusters: " + absl::StrJoin(clusters, ", ", name),
         .meaning = "which keys you see depends on who answers first",
         .next = "name the nodes of one cluster only: --endpoints, KVCTL_ENDPOINTS"});
  }
  const size_t all = survey.endpoints.size();
  health.AddFine(all == 1 ? "it answers" : fmt::format("all {} answer", all));
  if (silent.empty()) return;
  health.AddAdvice(
      {.what = fmt::format("{} of {} {} not answer: {}", silent.size(), all,
                           silent.size() == 1 ? "does" : "do", absl::StrJoin(silent, ", ")),
       .meaning = "clients that ask there first lose time, and fail if they know no other",
       .next =
           unlisted.empty()
               ? "see the findings on these nodes below"
               : "take " + absl::StrJoin(unlisted, ", ") +
                     " out of --endpoints, KVCTL_ENDPOINTS or the context, unless it leads to a "
                     "member; a node that was removed (kvctl jobs) can join again with an empty "
                     "data directory"});
}

void CheckExpiredCertificates(const Survey& survey, Health& health) {
  for (const Probe& probe : survey.addresses) {
    if (!probe.has_expired_certificate) continue;
    health.AddAdvice({.what = fmt::format("the certificate of node {} has expired", probe.node),
                      .meaning = "its open connections go on, but nobody can make a new one",
                      .next = AdviceOnExpiredCertificate(probe.node)});
  }
}

// Empty if the expected node has answered.
std::string WhyNotReached(const Probe& probe, const client::ClusterStatus& status) {
  if (!probe.answer) return probe.error;
  const client::PingAnswer& answer = *probe.answer;
  if (answer.cluster_id && status.cluster_id && answer.cluster_id != status.cluster_id) {
    return "there answers another cluster, " + answer.cluster;
  }
  return answer.node != probe.node ? "there answers " + answer.node : "";
}

// Reports the nodes that are up, but that kvctl cannot reach at their listed addresses.
void CheckAddresses(const Survey& survey, Health& health) {
  std::vector<std::string> unreachable;
  for (const Probe& probe : survey.addresses) {
    const std::string why = WhyNotReached(probe, survey.status);
    if (why.empty() || probe.has_expired_certificate) continue;
    unreachable.push_back(fmt::format("{} at {} ({})", probe.node, probe.address, why));
  }
  if (std::ranges::none_of(survey.addresses, &Probe::has_expired_certificate)) {
    health.AddFine("from here every node that is up answers at its address");
  }
  if (unreachable.empty()) return;
  health.AddAdvice(
      {.what = "up, but not reached from here: " + absl::StrJoin(unreachable, ", "),
       .meaning = "clients on this machine take a detour through other nodes",
       .next = "compare nodes[].address in the cluster file with names, routes and firewalls"});
}

}  // namespace

HealthChecks EndpointChecks() {
  return {{"endpoints", CheckScope::kDoctor, CheckEndpoints}};
}

HealthChecks AddressChecks() {
  return {
      {"tls", CheckScope::kDoctor, CheckExpiredCertificates},
      {"addresses", CheckScope::kDoctor, CheckAddresses},
  };
}

}  // namespace kvd::kvctl
