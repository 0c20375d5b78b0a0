#include "client/kvctl/health/link_faults.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "client/kvctl/health/explanation.h"
#include "client/kvctl/health/service_hints.h"
#include "common/link_failure.h"
#include "config/host_port.h"

namespace kvd::kvctl {
namespace {

using client::ClusterStatus;
using client::NodeStatus;

// The reason for each pair of a node and another that it does not reach.
using Complaints = std::map<std::pair<std::string, std::string>, std::string>;

bool IsLinkToBlame(const Survey& survey, const NodeStatus& node, std::string_view reason) {
  if (HasStuckShard(survey, node)) return false;
  const Presence presence = PresenceOf(survey, node);
  if (presence == Presence::kUnknown) return ProvesListener(reason) || ProvesNoPath(reason);
  return presence == Presence::kRuns;
}

void AddComplaints(const Survey& survey, const ClusterStatus& witness, Complaints& complaints) {
  const auto& members = survey.status.nodes;
  for (const NodeStatus& node : witness.nodes) {
    if (node.state != client::NodeState::kDown) continue;
    const auto member = std::ranges::find_if(members, [&](const NodeStatus& each) {
      return each.name == node.name && each.uuid == node.uuid;
    });
    if (member != members.end() && IsLinkToBlame(survey, *member, node.silent_reason)) {
      complaints[{witness.answered_by, node.name}] = node.silent_reason;
    }
  }
}

// Of the two directions of a link, the one whose reason ranks higher explains the other.
int RankOfReason(std::string_view reason) {
  if (reason == link_failure::kNotDialled) return 0;
  const bool names_a_cause =
      reason == link_failure::kRefused || ProvesListener(reason) || ProvesNoPath(reason);
  return names_a_cause ? 2 : 1;
}

std::string AdviceOnLink(const ClusterStatus& status, const std::string& from, const NodeStatus& to,
                         std::string_view reason) {
  const auto address = config::HostPort::Parse(to.peer_address);
  const std::string& host = address.ok() ? address->host : to.peer_address;
  if (reason == link_failure::kRefused) {
    return fmt::format(
        "open {} for {} in the firewalls, and check that {} listens there (peer_address, "
        "peer_listen)",
        to.peer_address, from, to.name);
  }
  if (reason == link_failure::kUnresolved) {
    return fmt::format(
        "make {0} resolve on {1} (getent hosts {0}), or correct the peer_address of {2}", host,
        from, to.name);
  }
  if (reason == link_failure::kNoRoute) {
    return fmt::format("let {} send to {}: look at the routes and the firewall there", from, host);
  }
  if (reason == link_failure::kHandshake) {
    return fmt::format("check certificate, tls.ca_file and clock on {} and on {}: kvctl cert show",
                       from, to.name);
  }
  if (reason == link_failure::kRejected || reason == link_failure::kNotDialled) {
    return fmt::format("see why {} opens no link ({}), and restart it if it hangs", to.name,
                       HintsFor(status, to.name).log);
  }
  return fmt::format("let packets pass from {} to {} and back: look at names, routes and firewalls",
                     from, to.peer_address);
}

}  // namespace

std::vector<LinkFault> FindLinkFaults(const Survey& survey) {
  Complaints complaints;
  AddComplaints(survey, survey.status, complaints);
  for (const Probe& probe : survey.probes) {
    if (probe.status) AddComplaints(survey, *probe.status, complaints);
  }

  // By the node that is not reached, the reason, and whether the other direction is known to work.
  std::map<std::tuple<std::string, std::string, bool>, std::vector<std::string>> complainers;
  for (const auto& [link, reason] : complaints) {
    const auto back = complaints.find({link.second, link.first});
    const bool has_back = back != complaints.end();
    if (has_back && RankOfReason(back->second) > RankOfReason(reason)) continue;
    const bool is_one_way =
        reason == link_failure::kNotHeard ||
        (has_back && RankOfReason(back->second) == 0 && RankOfReason(reason) > 0);
    complainers[{link.second, reason, is_one_way}].push_back(link.first);
  }

  std::vector<LinkFault> faults;
  for (const auto& [fault, names] : complainers) {
    const auto& [name, reason, is_one_way] = fault;
    const NodeStatus& to = *std::ranges::find(survey.status.nodes, name, &NodeStatus::name);
    const std::string from = Listed(names);
    faults.push_back(
        {.node = name,
         .what = fmt::format("{} cannot reach {} at {} ({}){}", from, name, to.peer_address, reason,
                             is_one_way ? ", but the other way is open" : ""),
         .next = AdviceOnLink(survey.status, from, to, reason)});
  }
  return faults;
}

bool ProvesListener(std::string_view reason) {
  return reason == link_failure::kNotHeard || reason == link_failure::kHandshake ||
         reason == link_failure::kRejected || reason == link_failure::kNotDialled;
}

bool ProvesNoPath(std::string_view reason) {
  return reason == link_failure::kUnresolved || reason == link_failure::kNoRoute;
}

}  // namespace kvd::kvctl
