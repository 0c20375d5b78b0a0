#include "server/daemon/recover/recover.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "config/cluster_id.h"
#include "config/load.h"
#include "server/daemon/process/failure.h"
#include "server/daemon/process/help.h"
#include "server/daemon/process/system_random.h"
#include "server/daemon/recover/recover_report.h"
#include "server/daemon/recover/survivor.h"
#include "server/storage/files.h"
#include "server/topology/reports.h"
#include "server/topology/salvage.h"

namespace kvd::daemon {
namespace {

using Survivors = std::vector<std::unique_ptr<Survivor>>;

constexpr std::string_view kRecoverFooter =
    R"(Stop every kvd of the cluster first and bring the data directories of all nodes
that survived to one machine, and copies of the others' directories: the more
are given, the less is lost. Without --accept-data-loss it reads them, says what
would be lost, and ends with 10. With it, it also says what to do before kvd is
started again.

Example: of n1, n2 and n3 only n1 is left.
  kvd recover --data-dir /var/lib/kvd/n1
  kvd recover --data-dir /var/lib/kvd/n1 --config /etc/kvd/cluster.yaml \
    --accept-data-loss

Example: the data of a lone node is damaged. List the keys that cannot be read,
then keep all others. Both need room for a second copy of the data.
  kvd recover --data-dir /var/lib/kvd/n1 --unreadable
  kvd recover --data-dir /var/lib/kvd/n1 --unreadable --accept-data-loss

Exit codes: 0 done, 10 not confirmed, 64 usage or nothing was lost, 65 data
damaged, 74 I/O error, 75 a kvd runs on a directory, 77 another user's, 78 the
directories do not belong together.)";

Ended Refused(const ExitError& failure) {
  return {
      .code = failure.code, .out = {}, .error = fmt::format("kvd recover: {}\n", failure.message)};
}

OrFailure<Survivors> OpenAll(const RecoverLine& line) {
  Survivors survivors;
  std::set<std::filesystem::path> seen;
  for (const std::string& path : line.data_dirs) {
    std::error_code none;
    if (!seen.insert(std::filesystem::weakly_canonical(path, none)).second) {
      return ExitError{kUsage, fmt::format("{} is given twice", path)};
    }
    KVD_ASSIGN_OR_FAIL(survivors.emplace_back(), Survivor::Open(path, line.rescues));
  }
  return survivors;
}

std::string ClusterOf(const Survivor& survivor) {
  return fmt::format("{} is of cluster {} ({})", survivor.path(), survivor.topology().cluster_name,
                     survivor.topology().cluster_id.ToString());
}

struct Gathered {
  const topology::Topology* newest = nullptr;
  std::map<NodeId, Survivor*> nodes;

  // Nodes whose directory is an old copy: the node has run again since the copy was made.
  std::set<NodeId> outdated = {};
  std::set<NodeId> forgetful = {};  // Nodes whose BOOTS file (peers' incarnations) is damaged.

  // An interrupted recovery had reached its last step, and was writing the topology `newest`.
  bool is_decided = false;
};

// Whether `survivor` is in the same cluster as `newest`, or an interrupted recovery has already
// assigned it to that cluster.
bool BelongTogether(const Survivor& survivor, const topology::Topology& newest) {
  return survivor.topology().cluster_id == newest.cluster_id ||
         survivor.successor() == newest.cluster_id;
}

const Survivor& NewestOf(const Survivors& survivors) {
  const auto epoch = [](const auto& survivor) { return survivor->topology().epoch; };
  return **std::ranges::max_element(survivors, {}, epoch);
}

bool IsOutdated(const Survivor& survivor, const Survivors& among) {
  return survivor.is_condemned() ||
         std::ranges::any_of(among, [&](const auto& other) { return other->HeardLater(survivor); });
}

ExitError GivenTwice(const Survivor& one, const Survivor& other) {
  const bool is_newer = one.identity().incarnation.counter > other.identity().incarnation.counter;
  return {kConfiguration, fmt::format("{} and {} are both of {}: give the newer one only{}",
                                      one.path(), other.path(), one.identity().node_name,
                                      one.identity().incarnation == other.identity().incarnation
                                          ? ""
                                          : ", " + (is_newer ? one.path() : other.path()))};
}

OrFailure<Gathered> Gather(const Survivors& survivors) {
  Gathered gathered{.newest = &NewestOf(survivors).topology(), .nodes = {}};
  for (const auto& survivor : survivors) {
    if (!BelongTogether(*survivor, *gathered.newest)) {
      return ExitError{kConfiguration,
                       fmt::format("{}, {}: give the directories of one cluster only",
                                   ClusterOf(*survivor), ClusterOf(NewestOf(survivors)))};
    }
    const Uuid& uuid = survivor->identity().node_uuid;
    const topology::Member* self = gathered.newest->Find(uuid);
    if (self == nullptr) {
      return ExitError{kConfiguration,
                       fmt::format("{} is of {}, which is no member of the cluster at epoch {} any "
                                   "more: leave it out",
                                   survivor->path(), survivor->identity().node_name,
                                   gathered.newest->epoch.value)};
    }
    const auto [at, is_new] = gathered.nodes.emplace(self->id, survivor.get());
    if (!is_new) return GivenTwice(*at->second, *survivor);
    if (IsOutdated(*survivor, survivors)) gathered.outdated.insert(self->id);
    if (survivor->has_damaged_incarnations()) gathered.forgetful.insert(self->id);
    gathered.is_decided |= survivor->topology().cluster_id != gathered.newest->cluster_id;
  }
  return gathered;
}

topology::Salvage Plan(const Gathered& gathered) {
  std::set<NodeId> nodes;
  std::vector<topology::FoundReplica> replicas;
  for (const auto& [node, survivor] : gathered.nodes) {
    nodes.insert(node);
    for (topology::FoundReplica& replica : survivor->Replicas(node)) {
      replica.outdated = gathered.outdated.contains(node);
      replicas.push_back(std::move(replica));
    }
  }
  // The new cluster id is random, so that two recoveries from the same backup give different
  // clusters. An interrupted recovery may also be repeated with fewer directories.
  Random random = SystemRandom();
  return topology::PlanSalvage(*gathered.newest, nodes, replicas, Uuid::Draw(random));
}

Status Finish(const Gathered& gathered, const topology::Topology& topology) {
  for (const auto& [node, survivor] : gathered.nodes) {
    KVD_RETURN_IF_ERROR(Annotate(survivor->Finish(topology), survivor->path()));
  }
  return OkStatus();
}

std::map<PartitionId, partition::SharedTransactions> OpenTransactions(
    const Gathered& gathered, const topology::Salvage& salvage) {
  std::map<PartitionId, partition::SharedTransactions> open;
  for (const topology::GroupSalvage& group : salvage.groups) {
    const PartitionId partition = PartitionOf(group.group);
    auto list = gathered.nodes.at(group.replica.node)->transactions(partition);
    if (list) open.emplace(partition, std::move(list));
  }
  return open;
}

// What the replicas that go on cannot read; nullopt if no directory is damaged.
std::optional<ReadableCopy::Losses> Unreadable(const Gathered& gathered,
                                               const topology::Salvage& salvage) {
  std::optional<ReadableCopy::Losses> all;
  for (const auto& [node, survivor] : gathered.nodes) {
    if (survivor->is_damaged() && !all) all.emplace();
    for (const auto& [partition, loss] : survivor->losses()) {
      if (partition == topology::kSystemPartition) continue;  // Every disk has the topology.
      if (salvage.groups.at(GroupOf(partition).value).replica.node == node)
        all->emplace(partition, loss);
    }
  }
  return all;
}

std::string DescribeSoundButOlder(const Gathered& gathered, const ReadableCopy::Losses& losses) {
  const auto is_needed = [&](const topology::FoundReplica& replica) {
    return !replica.is_damaged && losses.contains(PartitionOf(replica.group));
  };
  std::string out;
  for (const auto& [node, survivor] : gathered.nodes) {
    if (std::ranges::none_of(survivor->Replicas(node), is_needed)) continue;
    out += fmt::format(
        "WARNING: {} has sound replicas of these partitions, which are DELETED because they lack\n"
        "the last writes. Keep a copy of it. If the nodes given are a majority, start them first, "
        "so\n"
        "that it catches up and no key is lost.\n",
        survivor->path());
  }
  return out;
}

std::string DescribeOutvoted(const Gathered& gathered, const topology::Salvage& salvage) {
  std::map<std::string, size_t> kept;  // By data directory.
  for (const topology::GroupSalvage& group : salvage.groups) {
    const Survivor& survivor = *gathered.nodes.at(group.replica.node);
    if (survivor.IsOutvoted(PartitionOf(group.group))) ++kept[survivor.path()];
  }
  std::string out;
  for (const auto& [node, survivor] : gathered.nodes) {
    if (!survivor->has_damaged_marks()) continue;
    out +=
        fmt::format("WARNING: {}/OUTVOTED is damaged, so all replicas there count as outvoted.\n",
                    survivor->path());
  }
  for (const auto& [path, count] : kept) {
    out += fmt::format(
        "WARNING: kvctl verify has outvoted {} of the replicas that are kept from {}.\n"
        "Their values may be WRONG. If you can, leave that directory out, or restore a backup.\n",
        count, path);
  }
  return out;
}

// Adds to `report` what shows only when the logs have been applied.
Status CarryOut(const Gathered& gathered, const topology::Salvage& salvage, std::string& report) {
  for (const auto& [node, survivor] : gathered.nodes) {
    KVD_RETURN_IF_ERROR(Annotate(survivor->BindTo(salvage.topology.cluster_id), survivor->path()));
  }
  for (const auto& [node, survivor] : gathered.nodes) {
    if (survivor->is_damaged()) {
      KVD_ASSIGN_OR_RETURN(const std::string kept,
                           survivor->ReplaceDatabase(salvage, node, report));
      report +=
          fmt::format("The damaged files are kept in {}, with this report as LOST_KEYS.\n", kept);
    }
    KVD_RETURN_IF_ERROR(Annotate(survivor->Rewrite(salvage, node), survivor->path()));
  }
  report += DescribeTorn(salvage, OpenTransactions(gathered, salvage));
  return Finish(gathered, salvage.topology);
}

std::map<NodeId, std::string> PathsOf(const Gathered& gathered) {
  std::map<NodeId, std::string> paths;
  for (const auto& [node, survivor] : gathered.nodes) paths.emplace(node, survivor->path());
  return paths;
}

// Returns the text of the cluster file with the new id; empty if `path` is empty.
OrFailure<std::string> FileWithId(const std::string& path, const Uuid& id) {
  if (path.empty()) return std::string();
  const auto text = config::Load(path);
  if (!text.ok()) return ExitError{kConfiguration, Message(text.status())};
  if (auto changed = config::WithClusterId(*text, id)) return *std::move(changed);
  return ExitError{
      kConfiguration,
      fmt::format("{0}: cluster.id cannot be written into it; see what is wrong with it: "
                  "kvd --config {0} --check-config",
                  path)};
}

std::optional<ExitError> Overwrite(const std::string& path, const std::string& text) {
  if (path.empty()) return std::nullopt;
  const Status written = storage::ReplaceKeptFile(path, text);
  if (written.ok()) return std::nullopt;
  const bool may_not = written.code() == StatusCode::kPermissionDenied;
  return ExitError{may_not ? kNoPermission : kIoError,
                   fmt::format("write the new cluster.id into {}: {}; nothing was changed. Without "
                               "--config kvd recover says what to write into the file",
                               path, Message(written))};
}

Ended Interrupted(std::string report, const Status& carried) {
  ExitError failure = StorageFailure(carried);
  failure.message += "; nothing is lost by that: run the same command again";
  Ended ended = Refused(failure);
  ended.out = std::move(report);
  return ended;
}

bool IsUnfinished(const Gathered& gathered) {
  return std::ranges::any_of(gathered.nodes,
                             [](const auto& each) { return each.second->successor().has_value(); });
}

}  // namespace

std::variant<RecoverLine, Ended> ParseRecoverLine(int argc, const char* const* argv) {
  CLI::App app("kvd recover: a cluster again of what is left, after a majority is lost for good.",
               "kvd recover");
  app.footer(std::string(kRecoverFooter));
  RecoverLine line;
  app.add_option("-d,--data-dir", line.data_dirs, "Of a node that survived; once for each")
      ->option_text("DIR")
      ->allow_extra_args(false)
      ->required();
  app.add_option("-c,--config", line.config, "The cluster file: is given the new cluster.id")
      ->option_text("FILE");
  app.add_flag("--unreadable", line.rescues,
               "Keep what can be read of damaged data; list the rest");
  app.add_flag("--accept-data-loss", line.accepts_data_loss,
               "Do it: writes that only lost nodes held are lost");
  try {
    app.parse(argc, argv);
  } catch (const CLI::CallForHelp&) {
    return Ended{.out = HelpOf(app), .error = {}};
  } catch (const CLI::ParseError& error) {
    return Ended{.code = kUsage,
                 .out = {},
                 .error = fmt::format("kvd recover: {}. See kvd recover --help.\n", error.what())};
  }
  return line;
}

Ended Recover(const RecoverLine& line) {
  auto opened = OpenAll(line);
  if (const auto* failure = std::get_if<ExitError>(&opened)) return Refused(*failure);
  auto together = Gather(std::get<Survivors>(opened));
  if (const auto* failure = std::get_if<ExitError>(&together)) return Refused(*failure);
  const auto& gathered = std::get<Gathered>(together);

  std::string report = "An earlier kvd recover was all but finished.\n";
  topology::Salvage salvage{.topology = *gathered.newest, .groups = {}};
  if (!gathered.is_decided) {
    const bool unfinished = IsUnfinished(gathered);
    const Given given{
        .paths = PathsOf(gathered), .outdated = gathered.outdated, .forgetful = gathered.forgetful};
    salvage = Plan(gathered);
    const auto unreadable = Unreadable(gathered, salvage);
    if (salvage.LosesNothing() && !unfinished && !unreadable) {
      return Refused({kUsage, DescribeNoLoss(*gathered.newest, given)});
    }
    report =
        DescribeSalvage(salvage, *gathered.newest, given) + DescribeOutvoted(gathered, salvage);
    if (unreadable)
      report += DescribeUnreadable(*unreadable) + DescribeSoundButOlder(gathered, *unreadable);
    if (unfinished) {
      report +=
          "An earlier kvd recover was begun here and not finished: what it has done already counts "
          "as given.\nIf it had --unreadable, data.damaged/LOST_KEYS lists what that has cost.\n";
    }
  }
  const auto file = FileWithId(line.config, salvage.topology.cluster_id);
  if (const auto* failure = std::get_if<ExitError>(&file)) return Refused(*failure);
  if (!gathered.is_decided && !line.accepts_data_loss) {
    return {.code = kNotConfirmed,
            .out = std::move(report),
            .error = "kvd recover: nothing was changed; to do this, add --accept-data-loss\n"};
  }
  // Write the new cluster id to the cluster file. After a crash here, a rerun writes another one.
  if (auto failure = Overwrite(line.config, std::get<std::string>(file))) return Refused(*failure);
  const Status carried = gathered.is_decided ? Finish(gathered, salvage.topology)
                                             : CarryOut(gathered, salvage, report);
  if (!carried.ok()) return Interrupted(std::move(report), carried);
  report += DescribeWhatNext(salvage.topology, PathsOf(gathered), line.config);
  return {.out = std::move(report), .error = {}};
}

}  // namespace kvd::daemon
