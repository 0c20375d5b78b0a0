#include "client/kvctl/status/reach_findings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "client/kvctl/health/absence.h"

namespace kvd::kvctl {
namespace {

// `strangers`: the silent endpoints that are the address of no member.
std::string AdviceOnEndpoints(const std::vector<std::string>& strangers) {
  if (strangers.empty()) return "see the findings on these nodes below";
  return fmt::format(
      "take {} out of --endpoints, KVCTL_ENDPOINTS or the context, unless it leads to a member; a "
      "node that was removed (kvctl jobs) can join again with an empty data directory",
      fmt::join(strangers, ", "));
}

}  // namespace

Finding DiagnoseEndpoints(const Examination& found) {
  std::vector<std::string> silent;
  std::vector<std::string> strangers;
  std::set<std::pair<std::string, Uuid>> clusters;
  for (const Probe& probe : found.endpoints) {
    if (!probe.answer) {
      silent.push_back(fmt::format("{} ({})", probe.address, probe.error));
      if (std::ranges::count(found.status.nodes, probe.address, &client::NodeStatus::address) ==
          0) {
        strangers.push_back(probe.address);
      }
    } else if (probe.answer->cluster_id) {
      clusters.emplace(probe.answer->cluster, *probe.answer->cluster_id);
    }
  }
  const size_t all = found.endpoints.size();
  if (clusters.size() > 1) {
    std::vector<std::string> names;
    names.reserve(clusters.size());
    for (const auto& [name, id] : clusters) names.push_back(name);
    return {.grade = Finding::Grade::kWrong,
            .subject = "endpoints",
            .what = fmt::format("they belong to different clusters: {}", fmt::join(names, ", ")),
            .meaning = "which keys you see depends on who answers first",
            .next = "name the nodes of one cluster only: --endpoints, KVCTL_ENDPOINTS"};
  }
  if (silent.empty()) {
    return {.subject = "endpoints",
            .what = all == 1 ? "it answers" : fmt::format("all {} answer", all)};
  }
  return {.grade = Finding::Grade::kAdvice,
          .subject = "endpoints",
          .what = fmt::format("{} of {} {} not answer: {}", silent.size(), all,
                              silent.size() == 1 ? "does" : "do", fmt::join(silent, ", ")),
          .meaning = "clients that ask there first lose time, and fail if they know no other",
          .next = AdviceOnEndpoints(strangers)};
}

std::vector<Finding> DiagnoseAddresses(const Examination& found) {
  std::vector<Finding> findings;
  std::vector<std::string> unreachable;
  for (const Probe& probe : found.nodes) {
    if (probe.MetExpiredCertificate()) {
      findings.push_back({.grade = Finding::Grade::kAdvice,
                          .subject = "tls",
                          .what = fmt::format("the certificate of node {} has expired", probe.node),
                          .meaning = "its open connections go on, but nobody can make a new one",
                          .next = AdviceOnExpiredCertificate(probe.node)});
    } else if (!probe.answer) {
      unreachable.push_back(fmt::format("{} at {} ({})", probe.node, probe.address, probe.error));
    } else if (probe.answer->cluster_id && found.status.cluster_id &&
               probe.answer->cluster_id != found.status.cluster_id) {
      unreachable.push_back(fmt::format("{} at {} (there answers another cluster, {})", probe.node,
                                        probe.address, probe.answer->cluster));
    } else if (probe.answer->node != probe.node) {
      unreachable.push_back(fmt::format("{} at {} (there answers {})", probe.node, probe.address,
                                        probe.answer->node));
    }
  }
  if (!unreachable.empty()) {
    findings.push_back(
        {.grade = Finding::Grade::kAdvice,
         .subject = "addresses",
         .what = fmt::format("up, but not reached from here: {}", fmt::join(unreachable, ", ")),
         .meaning = "clients on this machine take a detour through other nodes",
         .next = "compare nodes[].address in the cluster file with names, routes and firewalls"});
  }
  if (findings.empty()) {
    findings.push_back(
        {.subject = "addresses", .what = "from here every node that is up answers at its address"});
  }
  return findings;
}

}  // namespace kvd::kvctl
