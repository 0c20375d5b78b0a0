#include "client/kvctl/replicate/takeover.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "client/admin.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/replicate/replicator.h"
#include "client/scan.h"
#include "common/database_prefix.h"
#include "common/standby.h"
#include "common/text.h"

namespace kvd::kvctl {
namespace {

// One cluster of a copy, and its promotion from the other.
struct CopySite {
  NamedCluster cluster{};
  std::optional<Standby> promotion{};
  UnixMillis promoted_at = 0;  // When its copy was last complete. 0: not known.

  // A standby of these keys, promoted or not, whose source is neither of the two clusters.
  std::optional<Standby> of_third_cluster{};

  // After a failback both clusters have a promotion.
  [[nodiscard]] bool WasPromotedAfter(const CopySite& other) const {
    if (!promotion || !other.promotion) return promotion.has_value();
    return other.promoted_at != 0 && promoted_at > other.promoted_at;
  }
};

Result<CopySite> AskCopySite(CopyMonitor& monitor, CopySide& side, const CopySide& other,
                             const std::string& prefix) {
  KVD_ASSIGN_OR_RETURN(const client::ClusterStatus status, monitor.StatusOf(side));
  CopySite site{.cluster = NamedCluster::Of(status)};
  for (const Standby& standby : status.standbys) {
    // An undo ends a standby by a promotion that names the cluster itself as the source.
    const bool is_of_third =
        standby.source != other.session.access().cluster_id && standby.source != site.cluster.id;
    if (is_of_third && standby.Overlaps(prefix)) site.of_third_cluster = standby;
  }
  const auto found = std::ranges::find_if(status.standbys, [&](const Standby& standby) {
    return standby.is_promoted && standby.source == other.session.access().cluster_id &&
           standby.Overlaps(prefix);
  });
  if (found == status.standbys.end()) return site;
  site.promotion = *found;
  const auto complete_at = client::Admin(side.session.cluster())
                               .StandbyProgress(*found, {}, {.timeout = monitor.AskTimeout()});
  if (complete_at.ok()) site.promoted_at = *complete_at;
  return site;
}

// A short count shows no report, because that would speak of a copy before the question.
Result<uint64_t> CountCopiedKeys(CopyMonitor& monitor, CopySide& side, const std::string& prefix) {
  const bool must_filter = !prefix.empty() && !CoversOnlyDatabaseZero(prefix);
  const client::ScanOptions options{
      .timeout = monitor.CallTimeout(),
      .want = must_filter ? client::Want::kKeys : client::Want::kCount,
      .atomic = false};
  const auto open = [&] {
    return client::PartitionWalk::Open(side.session.cluster(), {.prefix = prefix}, options);
  };
  KVD_ASSIGN_OR_RETURN(auto walk, monitor.RetrierOf(side).Run(open));
  const auto is_left_out = [&](const auto& entry) { return !PrefixCovers(prefix, entry.key); };
  const Stopwatch counting;
  for (uint64_t count = 0;;) {
    KVD_ASSIGN_OR_RETURN(const auto page,
                         monitor.RetrierOf(side).Run([&] { return walk.NextPage(); }));
    side.outage.OnAnswer();
    if (!page) return count;
    count += page->count - static_cast<uint64_t>(std::ranges::count_if(page->entries, is_left_out));
    if (counting.Elapsed() > kPollLimit) KVD_RETURN_IF_ERROR(monitor.Tick());
  }
}

// Returns the Surprise::how_to_override of a doubt that `option` overrides.
std::string AddUnlessGiven(const CommandLine& line, std::string_view option) {
  return line.Has(option) ? "" : fmt::format("add --{}", option);
}

std::string SourceOfStandby(const Standby& standby) {
  return "the cluster " + NamedCluster{standby.source_name, standby.source}.ToString();
}

// Clients may have moved to a promoted target, unless the source has taken over from it since.
void AddDoubtIfPromoted(const CopySite& source, const CopySite& target, const CommandLine& line,
                        Impact& impact) {
  const std::optional<Standby>& third = target.of_third_cluster;
  std::string from;
  if (target.promotion && !source.WasPromotedAfter(target)) {
    from = "this source";
  } else if (third && third->is_promoted && !source.promotion) {
    from = SourceOfStandby(*third);
  } else {
    return;
  }
  impact.surprises.push_back(
      {"TARGET_PROMOTED",
       fmt::format(
           "the target {} was promoted from {}, and has not handed back, so this copy "
           "erases what its clients have written; for a failback, exchange the two clusters",
           target.cluster.ToString(), from),
       AddUnlessGiven(line, kEraseTargetWrites.name)});
}

// A new standby bars the copy of the one that it replaces. That is expected only if both have the
// same source, as after the loss of a state file.
void AddDoubtIfInUse(const CopySite& target, const CommandLine& line, Impact& impact) {
  const std::optional<Standby>& third = target.of_third_cluster;
  if (!third || third->is_promoted || third->prefix != impact.prefix) return;
  impact.surprises.push_back(
      {"TARGET_IN_USE",
       fmt::format("the target {} is a standby of {}, and this copy ends that one for good; check "
                   "the endpoints",
                   target.cluster.ToString(), SourceOfStandby(*third)),
       AddUnlessGiven(line, "standby")});
}

Result<> AddKeyCounts(CopyMonitor& monitor, const CommandLine& line, bool is_first_start,
                      Impact& impact) {
  KVD_ASSIGN_OR_RETURN(impact.source_keys,
                       CountCopiedKeys(monitor, monitor.source(), impact.prefix));
  KVD_ASSIGN_OR_RETURN(impact.target_keys,
                       CountCopiedKeys(monitor, monitor.target(), impact.prefix));
  if (*impact.source_keys == 0 && is_first_start) {
    impact.adds = impact.overwrites = 0;
    impact.deletes = impact.target_keys;
  } else if (!HasFarFewerKeys(*impact.source_keys, *impact.target_keys)) {
    return Ok();
  }
  impact.surprises.push_back(
      {"SOURCE_SMALLER",
       fmt::format("the source {} has {} to copy, and the target {} has {}, so this copy deletes "
                   "at least {}; check the direction and the prefix",
                   impact.source->ToString(), Plural(*impact.source_keys, "key"),
                   impact.target->ToString(), *impact.target_keys,
                   *impact.target_keys - *impact.source_keys),
       AddUnlessGiven(line, kDeleteTargetKeys.name)});
  return Ok();
}

}  // namespace

bool AsksForStandby(const CommandLine& line) {
  return line.Has("standby") || line.Has("failback") || !(line.Has("once") || line.Has("writable"));
}

Result<Impact> ImpactOfTakeover(CopyMonitor& monitor, const CommandLine& line,
                                const std::string& prefix, bool is_first_start) {
  KVD_ASSIGN_OR_RETURN(const CopySite source,
                       AskCopySite(monitor, monitor.source(), monitor.target(), prefix));
  KVD_ASSIGN_OR_RETURN(const CopySite target,
                       AskCopySite(monitor, monitor.target(), monitor.source(), prefix));
  Impact impact{.command = "replicate",
                .source = source.cluster,
                .target = target.cluster,
                .prefix = prefix,
                .adds = std::nullopt};
  AddDoubtIfPromoted(source, target, line, impact);
  if (AsksForStandby(line)) {
    impact.also = "makes the prefix read-only";
    AddDoubtIfInUse(target, line, impact);
  }
  KVD_ASSIGN_OR_RETURN(const EntryPage page,
                       ReadSweepPage(monitor, monitor.target(), prefix, "", client::Want::kKeys));
  if (page.entries.empty()) return impact;
  impact.example = page.entries.front().key;
  impact.overwrites = impact.deletes = std::nullopt;
  KVD_RETURN_IF_ERROR(AddKeyCounts(monitor, line, is_first_start, impact));
  return impact;
}

Result<std::optional<UnixMillis>> PromotionOfTarget(CopyMonitor& monitor,
                                                    const std::string& prefix) {
  KVD_ASSIGN_OR_RETURN(const CopySite target,
                       AskCopySite(monitor, monitor.target(), monitor.source(), prefix));
  return target.promotion ? std::optional(target.promoted_at) : std::nullopt;
}

Result<> CheckFailback(CopyMonitor& monitor, const std::string& prefix) {
  KVD_ASSIGN_OR_RETURN(const CopySite source,
                       AskCopySite(monitor, monitor.source(), monitor.target(), prefix));
  KVD_ASSIGN_OR_RETURN(const CopySite target,
                       AskCopySite(monitor, monitor.target(), monitor.source(), prefix));
  const bool is_right = source.WasPromotedAfter(target);
  if (is_right && prefix.starts_with(source.promotion->prefix)) return Ok();
  const std::string from = source.cluster.ToString();
  const std::string to = target.cluster.ToString();
  std::string why = fmt::format(
      "nothing shows that {} in the source {} was promoted from the target {} last; check the "
      "endpoints and the prefix, or use --standby and --dry-run",
      ShowKey(prefix), from, to);
  if (target.WasPromotedAfter(source)) {
    why = fmt::format("the target {} is the promoted cluster; exchange it with the source {}", to,
                      from);
  }
  return Failure{ExitCode::kUnsafe, "NOT_A_FAILBACK",
                 fmt::format("replicate --failback: {}. Nothing was changed", why)};
}

}  // namespace kvd::kvctl
