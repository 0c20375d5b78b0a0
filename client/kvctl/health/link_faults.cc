// Finds out who cannot reach whom, and why, from what each node of a survey says about the others.
// It covers the nodes that run, and those whose failure shows a fault of the network.

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "client/kvctl/health/advice.h"
#include "client/kvctl/health/checks.h"
#include "client/kvctl/health/node_texts.h"
#include "client/kvctl/health/service_hints.h"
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
  if (presence != Presence::kUnknown) return presence == Presence::kRuns;
  return LinkFailureOf(reason).proof != LinkFailure::Proof::kNothing;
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

std::string AdviceOnLink(const ClusterStatus& status, const std::string& from, const NodeStatus& to,
                         std::string_view reason) {
  const auto address = config::HostPort::Parse(to.peer_address);
  return fmt::format(fmt::runtime(LinkFailureOf(reason).advice), fmt::arg("from", from),
                     fmt::arg("to", to.name), fmt::arg("address", to.peer_address),
                     fmt::arg("host", address.ok() ? address->host : to.peer_address),
                     fmt::arg("log", HintsFor(status, to.name).log));
}

// Adds a finding for each node and reason, and returns their number. A failure that only follows
// from that of the opposite direction is left out.
size_t AddLinkFaults(const Survey& survey, Health& health) {
  Complaints complaints;
  AddComplaints(survey, survey.status, complaints);
  for (const Probe& probe : survey.probes) {
    if (probe.status) AddComplaints(survey, *probe.status, complaints);
  }

  // By the node that is not reached, the reason, and whether the other direction is known to work.
  std::map<std::tuple<std::string, std::string, bool>, std::vector<std::string>> complainers;
  for (const auto& [link, reason] : complaints) {
    const auto back = complaints.find({link.second, link.first});
    const LinkFailure& failure = LinkFailureOf(reason);
    const int rank_back = back != complaints.end() ? LinkFailureOf(back->second).rank : -1;
    if (rank_back > failure.rank) continue;
    const bool is_one_way = failure.is_one_way || (rank_back == 0 && failure.rank > 0);
    complainers[{link.second, reason, is_one_way}].push_back(link.first);
  }

  for (const auto& [fault, names] : complainers) {
    const auto& [name, reason, is_one_way] = fault;
    const NodeStatus& to = *std::ranges::find(survey.status.nodes, name, &NodeStatus::name);
    const std::string from = Listed(names);
    health.AddWrong(
        {.node = name,
         .what = fmt::format("{} cannot reach {} at {} ({}){}", from, name, to.peer_address, reason,
                             is_one_way ? ", but the other way is open" : ""),
         .next = AdviceOnLink(survey.status, from, to, reason)});
  }
  return complainers.size();
}

}  // namespace

void CheckLinks(const Survey& survey, Health& health) {
  for (const auto& [first, second] : survey.status.cut_links) {
    health.AddWrong({.what = fmt::format("{} and {} cannot reach each other", first, second)});
  }
  const bool knows_cause = AddLinkFaults(survey, health) > 0;
  if (survey.status.cut_links.empty()) return;
  health.AddAdvice(
      {.meaning = "replicas behind a cut fall behind, and the loss of a third node may stop keys",
       .next = knows_cause ? ""
                           : "look at routes and firewalls between their peer addresses; stop no "
                             "node meanwhile"});
}

}  // namespace kvd::kvctl
