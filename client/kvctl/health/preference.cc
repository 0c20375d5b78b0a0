#include "client/kvctl/health/preference.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>
#include <vector>

#include "client/kvctl/health/checks.h"
#include "client/kvctl/term/escape.h"

namespace kvd::kvctl {
namespace {

// Completes "n1 ...". Empty if the node may own partitions.
std::string WhyUnfitToOwn(const client::NodeStatus& node) {
  if (node.state != client::NodeState::kUp)
    return fmt::format("is {}", client::StateName(node.state));
  if (node.replicas == 0) return "is leaving, or has no replicas";
  if (!node.load) return "";
  if (node.load->disk_full) return "has a full disk";
  if (node.load->disk_stalled) return "is stalled";
  if (node.load->slowness) return "is slow";
  return node.load->damaged ? "is damaged" : "";
}

uint32_t CountOwnedByPreferred(const client::ClusterStatus& status) {
  uint32_t owned = 0;
  for (const client::NodeStatus& node : status.nodes) {
    if (status.preference.Matches(node)) owned += node.owned;
  }
  return owned;
}

bool LeavesOutHalf(const OwnerPreference& preference, const client::Ring& ring) {
  return 2 * CountLeftOut(preference, ring) >= ring.partitions.size();
}

// Whether most operations arrive at `place`, and it would own many more partitions if preferred.
// Clients that send to the owners spread their operations, unless one key is hot.
bool IsWorthPreferring(const OwnerPreference& place, const Survey& survey) {
  constexpr double kBusy = 100;  // Accesses per second.
  constexpr double kMost = 0.8;
  double all = 0;
  double there = 0;
  size_t owned = 0;
  for (const client::NodeStatus& node : survey.status.nodes) {
    const auto accesses = survey.activity.accesses.find(node.name);
    if (accesses == survey.activity.accesses.end() || !WhyUnfitToOwn(node).empty()) return false;
    all += accesses->second;
    if (!place.Matches(node)) continue;
    there += accesses->second;
    owned += node.owned;
  }
  const bool is_one_key = !survey.activity.sum.keys.empty() &&
                          2 * survey.activity.sum.keys.front().rates.accesses() > all;
  const size_t possible = survey.ring->partitions.size() - CountLeftOut(place, *survey.ring);
  return all >= kBusy && there >= kMost * all && !is_one_key && 3 * possible >= 4 * owned;
}

void SuggestPreference(const Survey& survey, Health& health) {
  if (!survey.ring) return;
  for (const bool by_zone : {false, true}) {
    for (const client::NodeStatus& node : survey.status.nodes) {
      const auto place =
          by_zone ? OwnerPreference{.zone = node.zone} : OwnerPreference{.node = node.name};
      if (LeavesOutHalf(place, *survey.ring) || !IsWorthPreferring(place, survey)) continue;
      return health.AddAdvice(
          {.what = "most operations arrive at " + place.ToString(),
           .meaning = "those for keys with other owners are forwarded, which costs a round trip",
           .next = "if the clients stay there: kvctl prefer " +
                   (by_zone ? "--zone " + node.zone : node.name)});
    }
  }
}

}  // namespace

std::string WhyPassedOver(const OwnerPreference& preference, const client::ClusterStatus& status) {
  if (!preference.is_set()) return "";
  std::vector<std::string> reasons;
  for (const client::NodeStatus& node : status.nodes) {
    if (!preference.Matches(node)) continue;
    const std::string why = WhyUnfitToOwn(node);
    if (why.empty()) return "";
    reasons.push_back(node.name + " " + why);
  }
  if (reasons.empty()) return "the cluster has no " + preference.ToString();
  return fmt::format("{}", fmt::join(reasons, ", "));
}

size_t CountLeftOut(const OwnerPreference& preference, const client::Ring& ring) {
  if (!preference.is_set()) return 0;
  const auto is_preferred = [&](uint32_t node) { return preference.Matches(ring.nodes[node]); };
  return std::ranges::count_if(ring.partitions, [&](const client::RingPartition& partition) {
    return std::ranges::none_of(partition.replicas, is_preferred);
  });
}

size_t CountOwnersToMove(const client::Ring& ring, const client::ClusterStatus& status) {
  std::set<std::string> fit;
  for (const client::NodeStatus& node : status.nodes) {
    if (WhyUnfitToOwn(node).empty()) fit.insert(node.name);
  }
  const auto is_fit = [&](uint32_t node) { return fit.contains(ring.nodes[node].name); };
  return std::ranges::count_if(ring.partitions, [&](const client::RingPartition& partition) {
    const auto first = std::ranges::find_if(partition.replicas, is_fit);
    return partition.leaderless || (first != partition.replicas.end() && *first != partition.owner);
  });
}

std::string DescribePreference(const client::ClusterStatus& status) {
  const std::string why = WhyPassedOver(status.preference, status);
  std::string text = "preferred owner: " + status.preference.ToString();
  if (!why.empty()) return text + ", passed over because " + why;
  const uint32_t owned = CountOwnedByPreferred(status);
  const uint32_t all = status.partitions;
  if (owned == all) return text;
  if (owned > 0) return fmt::format("{}, which owns {} of {} partitions", text, owned, all);
  return text + ", which owns nothing yet: after restarts or failures it waits up to 10 minutes";
}

void AddPreference(const OwnerPreference& preference, nlohmann::ordered_json& object) {
  if (!preference.node.empty()) object["preferred_node"] = Visible(preference.node);
  if (!preference.zone.empty()) object["preferred_zone"] = Visible(preference.zone);
}

// Judges the preference, or suggests one if most operations arrive at one node or zone.
void CheckPreference(const Survey& survey, Health& health) {
  const client::ClusterStatus& status = survey.status;
  if (!status.preference.is_set()) return SuggestPreference(survey, health);
  health.AddFine(DescribePreference(status));
  const bool is_halved = survey.ring && LeavesOutHalf(status.preference, *survey.ring);
  const bool is_passed_over = !WhyPassedOver(status.preference, status).empty();
  if (!is_halved && !is_passed_over && CountOwnedByPreferred(status) > 0) return;
  health.AddAdvice(
      {.what = DescribePreference(status),
       .meaning = "other nodes own partitions in its place, and may be further from the clients",
       .next = "if that is to stay: kvctl prefer NODE or --zone ZONE, or kvctl prefer --none"});
}

}  // namespace kvd::kvctl
