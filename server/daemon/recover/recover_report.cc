#include "server/daemon/recover/recover_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <vector>
#include "common/bytes.h"

namespace kvd::daemon {
namespace {

using topology::GroupSalvage;
using Loss = GroupSalvage::Loss;

std::string NameOf(const topology::Topology& topology, NodeId id) {
  const topology::Member* member = topology.Find(id);
  return member != nullptr ? member->card.name : fmt::format("node {}", id.value);
}

std::string Nodes(const topology::Topology& newest, const Given& given) {
  std::string out;
  for (const topology::Member& member : newest.members) {
    const std::string& name = member.card.name;
    const auto path = given.paths.find(member.id);
    out += path != given.paths.end()
               ? fmt::format("  given  {:12} {}", name, path->second)
               : fmt::format("  lost   {:12} was at {}", name, member.card.address);
    if (given.outdated.contains(member.id)) {
      out += fmt::format(", an old copy: {} has run on since", name);
    }
    if (given.forgetful.contains(member.id)) {
      out += ", BOOTS is damaged: it cannot tell whether other copies are old";
    }
    out += '\n';
  }
  return out;
}

// Formats sorted groups as "the topology, 0-7, 12".
std::string Listed(const std::vector<GroupId>& groups) {
  std::string out;
  for (size_t first = 0; first < groups.size();) {
    size_t last = first;
    const bool is_topology = groups[first] == kSystemGroup;
    while (!is_topology && last + 1 < groups.size() &&
           groups[last + 1].value == groups[last].value + 1) {
      ++last;
    }
    const auto number = [&](size_t at) { return PartitionOf(groups[at]).value; };
    out += out.empty() ? "" : ", ";
    out += is_topology     ? "the topology"
           : first == last ? fmt::to_string(number(first))
                           : fmt::format("{}-{}", number(first), number(last));
    first = last + 1;
  }
  return out;
}

// Returns a table of the groups that may lose writes. Groups share a row if their best copy is on
// the same node, and they have the same numbers of surviving voters and of voters in all.
std::string AtRisk(const topology::Salvage& salvage, const topology::Topology& newest) {
  std::map<std::tuple<NodeId, size_t, size_t>, std::vector<GroupId>> alike;
  for (const GroupSalvage& group : salvage.groups) {
    if (group.loss != Loss::kLastWrites) continue;
    const auto& configuration = group.best->configuration;
    alike[{group.replica.node, group.voters_given,
           configuration.voters.size() + configuration.outgoing.size()}]
        .push_back(group.group);
  }
  if (alike.empty()) return {};
  std::string out = "\n  best copy    voters given  partitions\n";
  for (const auto& [how, groups] : alike) {
    const auto& [node, voters_given, voters] = how;
    out += fmt::format("  {:12} {:>6} of {:<3}  {}\n", NameOf(newest, node), voters_given, voters,
                       Listed(groups));
  }
  return out;
}

// Lists the partitions without any copy. The system group is omitted: every disk has the topology.
std::string Lost(const topology::Salvage& salvage) {
  std::vector<GroupId> lost;
  for (const GroupSalvage& group : salvage.groups) {
    if (group.loss != Loss::kEverything || group.group == kSystemGroup) continue;
    lost.push_back(group.group);
  }
  return lost.empty() ? "" : fmt::format("\n  no copy is given of partitions {}\n", Listed(lost));
}

std::string NamesOf(const topology::Topology& topology, const std::set<NodeId>& nodes) {
  std::string out;
  for (const NodeId node : nodes) out += (out.empty() ? "" : ", ") + NameOf(topology, node);
  return out;
}

}  // namespace

std::string DescribeSalvage(const topology::Salvage& salvage, const topology::Topology& newest,
                            const Given& given) {
  std::string out =
      fmt::format("cluster {} ({}), epoch {}, {} partitions\n\n", newest.cluster_name,
                  newest.cluster_id.ToString(), newest.epoch.value, newest.partitions());
  out += Nodes(newest, given);
  out += fmt::format(
      "\nOf {} groups (the topology, and each partition):\n"
      "  {:5} lose nothing: a majority of their voters is given\n"
      "  {:5} may lose their last writes, acknowledged ones too: they go on from the best copy "
      "given\n"
      "  {:5} begin anew, no copy is given: a partition is lost with all its keys, the topology is "
      "that of epoch {}\n",
      salvage.groups.size(), salvage.Count(Loss::kNone), salvage.Count(Loss::kLastWrites),
      salvage.Count(Loss::kEverything), newest.epoch.value);
  out += Lost(salvage) + AtRisk(salvage, newest);
  if (!given.outdated.empty()) out += "\nAn old copy does not count as a voter.\n";
  if (!salvage.LosesNothing()) {
    out +=
        "\nA transaction may be left half done if one of its partitions loses writes. If programs\n"
        "use transactions, only the restore of a backup gives a consistent state.\n";
  }
  out += "\nThe nodes given go on as a cluster with a new id.\n";
  const bool is_any_lost = std::ranges::any_of(newest.members, [&](const topology::Member& member) {
    return !given.paths.contains(member.id);
  });
  return is_any_lost ? out + "The lost ones are removed from it for good.\n" : out;
}

std::string DescribeNoLoss(const topology::Topology& newest, const Given& given) {
  std::set<NodeId> current;
  for (const auto& [node, path] : given.paths) {
    if (!given.outdated.contains(node)) current.insert(node);
  }
  std::string out = fmt::format(
      "nothing is lost, if each directory is the latest of its node: of every group a majority of "
      "the voters is given; start {} as they are, and replace the others with kvctl",
      NamesOf(newest, current));
  if (given.outdated.empty()) return out;
  return out + fmt::format(
                   "; with these old copies {} would be refused: start with empty data "
                   "directories instead",
                   NamesOf(newest, given.outdated));
}

std::string DescribeTorn(const topology::Salvage& salvage,
                         const std::map<PartitionId, partition::SharedTransactions>& open) {
  const auto has_lost = [&](PartitionId partition) {
    return salvage.groups[GroupOf(partition).value].loss != Loss::kNone;
  };
  std::set<partition::Attempt> at_risk;
  for (const auto& [partition, list] : open) {
    for (const auto& [vote, intent] : list->intents) {
      if (has_lost(partition) || has_lost(intent->attempt.home)) at_risk.insert(intent->attempt);
    }
    for (const auto& [attempt, record] : list->records) {
      if (std::ranges::any_of(record->votes, has_lost, &partition::Vote::partition))
        at_risk.insert(attempt);
    }
  }
  std::string keys;
  for (const auto& [partition, list] : open) {
    for (const auto& [vote, intent] : list->intents) {
      if (!at_risk.contains(intent->attempt)) continue;
      for (const partition::KeyWrite& item : intent->items) {
        keys += fmt::format("  {}\n", Quoted(item.key, item.key.size()));
      }
    }
  }
  if (keys.empty()) return keys;
  return "\nThese keys are in open transactions that may end half done. Finished transactions "
         "leave\n"
         "no trace, so the list is not complete:\n" +
         keys;
}

std::string DescribeUnreadable(const std::map<PartitionId, partition::Loss>& losses) {
  std::set<std::string> keys;
  std::vector<GroupId> unnamed;
  std::vector<GroupId> torn;
  uint64_t kept = 0;
  for (const auto& [partition, loss] : losses) {
    keys.insert(loss.keys.begin(), loss.keys.end());
    if (loss.may_lack_names) unnamed.push_back(GroupOf(partition));
    if (loss.may_lack_names) kept += loss.kept_keys;
    if (loss.has_lost_transactions) torn.push_back(GroupOf(partition));
  }
  std::string out = fmt::format(
      "\nBeyond that, the data is damaged. Keys that cannot be read, and are lost: {}\n",
      keys.size());
  for (const std::string& key : keys) out += fmt::format("  {}\n", Quoted(key, key.size()));
  if (!unnamed.empty()) {
    out += fmt::format(
        "Any number of further keys may be lost with their names: about {} keys are left in "
        "partitions {}.\n",
        kept, Listed(unnamed));
  }
  if (!torn.empty()) {
    out += fmt::format(
        "Open transactions may end half done, in partitions {}. If programs use transactions, "
        "only\n"
        "the restore of a backup gives a consistent state.\n",
        Listed(torn));
  }
  return out;
}

std::string DescribeWhatNext(const topology::Topology& recovered,
                             const std::map<NodeId, std::string>& paths, const std::string& file) {
  std::string places;
  std::set<NodeId> nodes;
  for (const auto& [node, path] : paths) {
    nodes.insert(node);
    const topology::Member* member = recovered.Find(node);
    if (member == nullptr) continue;
    places += fmt::format("     {}  to {}, {}\n", path, member->card.name, member->card.address);
  }
  std::string how = fmt::format(
      "In the cluster file of every machine, also of the lost nodes, write below cluster:\n"
      "       id: \"{}\"",
      recovered.cluster_id.ToString());
  if (!file.empty()) {
    how = fmt::format(
        "Copy {}, which has the new cluster.id, to every machine,\n"
        "     also to those of the lost nodes.",
        file);
  }
  return fmt::format(
      "\nThe nodes given go on as cluster {} ({}), epoch {}.\n"
      "\nDone. Before any kvd is started again:\n"
      "\n"
      "  1. {}\n"
      "     Without it lost nodes that come back together go on as the old cluster.\n"
      "     Also update the copies that you deploy from, or give to kvctl cert.\n"
      "  2. Bring each directory back to its machine:\n{}"
      "\nThen start {}. Every other node joins with an empty data directory. Missing copies are "
      "made "
      "as soon as there are nodes for them.\n",
      recovered.cluster_name, recovered.cluster_id.ToString(), recovered.epoch.value, how, places,
      NamesOf(recovered, nodes));
}

}  // namespace kvd::daemon
