// Checks what the operator has given the nodes: disks, memory, releases and cluster files.

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cstddef>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "client/kvctl/health/advice.h"
#include "client/kvctl/health/checks.h"
#include "client/kvctl/health/service_hints.h"
#include "client/kvctl/term/layout.h"
#include "common/bytes.h"
#include "config/access_rules.h"
#include "config/rule_comparison.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

using client::NodeLoad;
using client::NodeStatus;

// Warns of low disk space. CheckFullDisk() reports a full disk.
void CheckDiskSpace(const Survey& survey, Health& health) {
  std::vector<std::string> low;
  std::optional<uint64_t> least;
  for (const NodeStatus& node : survey.status.nodes) {
    const auto free = Reports(node) ? node.load->disk_free_percent() : std::nullopt;
    if (!free) continue;
    least = std::min(least.value_or(*free), *free);
    if (IsDiskLow(*node.load)) low.push_back(fmt::format("{} has {} % left", node.name, *free));
  }
  if (least) health.AddFine(fmt::format("{} % and more of each are free", *least));
  if (low.empty()) return;
  health.AddAdvice(
      {.what = absl::StrJoin(low, ", "),
       .meaning = "a node that has less left than it keeps free refuses puts to what it owns",
       .next = "make room there, or add a node that takes a share: kvctl help join"});
}

void CheckMemory(const Survey& survey, Health& health) {
  std::vector<std::string> tight;
  for (const NodeStatus& node : survey.status.nodes) {
    if (!Reports(node)) continue;
    const uint64_t needed = node.load->memory_needed_bytes;
    const uint64_t limit = node.load->memory_limit_bytes;
    if (limit == 0 || needed <= limit) continue;
    tight.push_back(fmt::format("the settings of {} may need {}, but its limit is {}", node.name,
                                FormatBytesBeside(needed, limit),
                                FormatBytesBeside(limit, needed)));
  }
  if (tight.empty()) return;
  health.AddAdvice({.what = absl::StrJoin(tight, "; "),
                    .meaning = "the kernel may kill such a node under load",
                    .next =
                        "raise the limit of its container or service, or lower "
                        "storage.block_cache, storage.write_buffer or limits.max_inflight_bytes"});
}

// Rounds up to whole MiB, or by at most a quarter, so that the size is easy to type.
uint64_t RoundCacheSize(uint64_t bytes) {
  const uint64_t step = std::max(uint64_t{1} << 20U, std::bit_floor(bytes) / 4);
  return (bytes + step - 1) / step * step;
}

void CheckCaches(const Survey& survey, Health& health) {
  std::vector<std::string> small;
  uint64_t advised = 0;
  for (const auto& [node, cache] : survey.activity.caches) {
    const uint64_t needed = std::max(cache.for_filters_bytes, cache.for_reads_bytes);
    if (needed <= cache.size_bytes) continue;
    advised = std::max(advised, RoundCacheSize(needed));
    small.push_back(fmt::format("{} has {}, {}", node, FormatBytes(cache.size_bytes),
                                needed == cache.for_filters_bytes
                                    ? "too little for the filters and indexes of its files"
                                    : "and most of its reads miss it"));
  }
  if (small.empty()) return;
  health.AddAdvice(
      {.what = absl::StrJoin(small, "; "),
       .meaning = "lookups of keys read more from the files, and take longer",
       .next = "if memory allows, set storage.block_cache: " + config::FormatSize(advised) +
               " and restart one node after the other; or add nodes"});
}

void CheckUnheardHolder(const Survey& survey, Health& health) {
  for (const NodeStatus& node : survey.status.nodes) {
    if (!MayHoldUpgrade(survey.status, node)) continue;
    return health.AddAdvice(
        {.what = fmt::format("{} keeps the cluster at feature level {}, because it holds the "
                             "upgrade or runs an older release",
                             node.name, node.feature_level),
         .meaning = "newer features are refused",
         .next = fmt::format("to keep the way back, let another node hold the upgrade before {} is "
                             "removed or replaced: KVD_MAX_FEATURE_LEVEL={}",
                             node.name, node.feature_level)});
  }
}

void CheckHeldUpgrade(const Survey& survey, Health& health) {
  std::vector<std::string> holders;
  uint32_t level = UINT32_MAX;
  for (const NodeStatus& node : survey.status.nodes) {
    if (!node.load || node.load->held_feature_level == 0) continue;
    holders.push_back(node.name);
    level = std::min(level, node.load->held_feature_level);
  }
  if (holders.empty()) return CheckUnheardHolder(survey, health);
  health.AddAdvice(
      {.what = fmt::format("the upgrade is held at feature level {} by {}", level,
                           absl::StrJoin(holders, ", ")),
       .meaning = "nodes can go back to a release of that level, and newer features are refused",
       .next = "to finish the upgrade, restart each node that holds it without "
               "KVD_MAX_FEATURE_LEVEL or --max-feature-level"});
}

void CheckVersions(const Survey& survey, Health& health) {
  std::map<std::string, std::vector<std::string>> nodes;
  for (const NodeStatus& node : survey.status.nodes) {
    if (node.load && !node.load->version.empty()) nodes[node.load->version].push_back(node.name);
  }
  if (nodes.empty()) return;
  if (nodes.size() == 1) return health.AddFine("every node runs " + nodes.begin()->first);
  std::vector<std::string> what;
  what.reserve(nodes.size());
  for (const auto& [version, names] : nodes) {
    what.push_back(version + " on " + absl::StrJoin(names, ", "));
  }
  health.AddAdvice(
      {.what = absl::StrJoin(what, "; "),
       .meaning = "they work together, but what only the newest knows waits for the others",
       .next = "finish the upgrade, one node after the other: see kvctl help rolling"});
}

// Returns true if the nodes differ in `what`. No group is called wrong, because the largest one
// may be the one that has missed a change. It comes last, and only its list may be shortened.
bool CheckVariants(const Survey& survey, uint32_t NodeLoad::*variant, std::string_view what,
                   Health& health) {
  std::map<uint32_t, std::vector<std::string>> nodes;
  for (const NodeStatus& node : survey.status.nodes) {
    if (node.load && *node.load.*variant != 0) nodes[*node.load.*variant].push_back(node.name);
  }
  if (nodes.size() < 2) return false;
  std::vector<std::vector<std::string>> groups;
  groups.reserve(nodes.size());
  for (auto& [number, names] : nodes) groups.push_back(std::move(names));
  std::ranges::stable_sort(groups, {}, [](const auto& names) { return names.size(); });
  const std::string most = Listed(groups.back());
  groups.pop_back();
  for (const std::vector<std::string>& names : groups) {
    const bool is_one = names.size() == 1;
    health.AddWrong({.node = is_one ? names.front() : "",
                     .what = fmt::format("{} {} other {} than {}", absl::StrJoin(names, ", "),
                                         is_one ? "has" : "have", what, most)});
  }
  return true;
}

void CheckAccessRules(const Survey& survey, Health& health) {
  const bool rules_differ = CheckVariants(survey, &NodeLoad::rules_variant, "access rules", health);
  if (CheckVariants(survey, &NodeLoad::users_variant, "Redis users", health) || rules_differ) {
    health.AddAdvice({.meaning = "a client that one node refuses may be served by another",
                      .next = "give every node the same cluster file, and reload it there: " +
                              HintsFor(survey.status, "NODE").reload});
  }
  const auto& nodes = survey.status.nodes;
  const auto compared = std::ranges::count_if(
      nodes, [](const auto& node) { return node.load && node.load->rules_variant != 0; });
  if (compared < 2) return;
  health.AddFine(fmt::format("{} of {} nodes report their access rules, and all agree", compared,
                             nodes.size()));
}

std::vector<std::string> NodesThatReport(const Survey& survey, bool NodeLoad::*flag) {
  std::vector<std::string> names;
  for (const NodeStatus& node : survey.status.nodes) {
    if (Reports(node) && *node.load.*flag) names.push_back(node.name);
  }
  return names;
}

void CheckReloads(const Survey& survey, Health& health) {
  const std::vector<std::string> failed = NodesThatReport(survey, &NodeLoad::reload_failed);
  if (failed.empty()) return;
  for (const std::string& node : failed) {
    health.AddWrong(
        {.node = node, .what = node + " could not reload its cluster file or certificate"});
  }
  health.AddAdvice(
      {.meaning = "a node whose reload failed keeps its earlier settings, and may not start again",
       .next = fmt::format("correct the files of {} ({} names the mistake), and reload",
                           Listed(failed), HintsFor(survey.status, failed.front()).log)});
}

void CheckIgnoredAccess(const Survey& survey, Health& health) {
  const std::vector<std::string> names = NodesThatReport(survey, &NodeLoad::ignores_file_access);
  if (names.empty()) return;
  health.AddAdvice(
      {.what = fmt::format("the cluster file of {} has other rules or users than the cluster",
                           absl::StrJoin(names, ", ")),
       .meaning = "since kvctl access adopt, those of the file have no effect",
       .next = "delete auth.rules and resp.users there, and reload; see kvctl access show"});
}

// A cluster that was founded without Feature::kGrantsOnly has this rule until an admin removes it.
void CheckOpenRule(const Survey& survey, Health& health) {
  if (!survey.access) return;
  const client::NodeAccess& access = *survey.access;
  const config::AuthRule open = config::DefaultClientRule(access.uri_prefix);
  if (std::ranges::count(access.policy.rules, open) == 0) return;
  const bool needs_adoption = !access.policy.is_adopted && access.file_has_access;
  health.AddAdvice(
      {.what = "the access rule for client/* gives read,write on all keys",
       .meaning = "every client certificate and Redis user may use all keys without a grant",
       .next = fmt::format("{}give each program its keys with kvctl access grant, then run: kvctl "
                           "access remove 'client/*' --all-keys",
                           needs_adoption ? "run kvctl access adopt, " : "")});
}

// Files and imports refuse such a rule, but an older kvctl or a backup can bring one.
void CheckFailedDenials(const Survey& survey, Health& health) {
  if (!survey.access || !survey.access->policy.is_adopted) return;
  const std::vector<config::AuthRule>& rules = survey.access->policy.rules;
  for (size_t i = 0; i < rules.size(); ++i) {
    const auto why = config::WhyDenialFails(rules, i, survey.access->uri_prefix);
    if (!why) continue;
    health.AddAdvice({.what = "an access rule has no effect: " + config::RuleText(rules[i]),
                      .meaning = "it " + *why,
                      .next = "run kvctl access export > FILE, correct the rule in FILE, and run "
                              "kvctl access import --file FILE"});
  }
}

}  // namespace

// Differing settings hold up no script: a rolling restart with a new cluster file must go on.
HealthChecks SettingsChecks() {
  return {
      {"disks", CheckScope::kDoctor, CheckDiskSpace},
      {"memory", CheckScope::kDoctor, CheckMemory},
      {"cache", CheckScope::kDoctor, CheckCaches},
      {"upgrade", CheckScope::kStatus, CheckHeldUpgrade},
      {"versions", CheckScope::kDoctor, CheckVersions},
      {"settings", CheckScope::kStatus, CheckAccessRules},
      {"settings", CheckScope::kStatus, CheckReloads},
      {"access", CheckScope::kDoctor, CheckIgnoredAccess},
      {"access", CheckScope::kDoctor, CheckOpenRule},
      {"access", CheckScope::kDoctor, CheckFailedDenials},
  };
}

}  // namespace kvd::kvctl
