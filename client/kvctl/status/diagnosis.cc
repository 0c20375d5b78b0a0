#include "client/kvctl/status/diagnosis.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <bit>
#include <chrono>
#include <cmath>
#include <map>
#include <set>
#include <utility>

#include "client/kvctl/health/advice.h"
#include "client/kvctl/health/health.h"
#include "client/kvctl/health/outlook.h"
#include "client/kvctl/jobs/render_jobs.h"
#include "client/kvctl/status/certificate_findings.h"
#include "client/kvctl/status/cluster_activity.h"
#include "client/kvctl/status/preference.h"
#include "client/kvctl/status/reach_findings.h"
#include "client/kvctl/term/layout.h"
#include "common/bytes.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

using client::NodeState;
using client::Ring;
using Grade = Finding::Grade;

// A node that lags by this many entries is too slow, and not just briefly late.
constexpr uint64_t kFarBehind = 10'000;

// A rebalance is advised if the fullest node holds more than this percentage of the mean.
constexpr uint64_t kUneven = 130;

// Rounds up to whole MiB, or by at most a quarter, so that the size is easy to type.
uint64_t RoundCacheSize(uint64_t bytes) {
  const uint64_t step = std::max(uint64_t{1} << 20U, std::bit_floor(bytes) / 4);
  return (bytes + step - 1) / step * step;
}

class Examiner {
 public:
  explicit Examiner(const Examination& found) : found_(found), health_(CheckHealth(found)) {}

  std::vector<Finding> Run() {
    Add(DiagnoseEndpoints(found_));
    ExamineHealth();
    if (!found_.status.waiting_for.empty()) return std::move(findings_);  // No cluster yet.
    for (Finding& finding : DiagnoseAddresses(found_)) Add(std::move(finding));
    ExamineDisks();
    ExamineMemory();
    ExamineCaches();
    ExamineVersions();
    ExamineSettings();
    ExamineIgnoredAccess();
    for (Finding& finding : DiagnoseCertificates(found_)) Add(std::move(finding));
    ExamineClocks();
    if (found_.ring) {
      ExamineMajorities(*found_.ring);
      ExamineZones(*found_.ring);
      ExamineBalance(*found_.ring);
    }
    ExamineCrowding();
    ExamineHotKey();
    if (auto finding = DiagnosePreference(found_)) Add(*std::move(finding));
    ExamineReplicas();
    ExamineJobs();
    return std::move(findings_);
  }

 private:
  void Add(Finding finding) { findings_.push_back(std::move(finding)); }
  void AddFine(std::string_view subject, std::string what) {
    Add({.subject = subject, .what = std::move(what)});
  }

  void ExamineHealth() {
    if (health_.state == Health::State::kHealthy) {
      return AddFine("nodes", fmt::format("all {} are up", health_.nodes_up));
    }
    AddWrong("nodes", health_);
  }

  void ExamineSettings() {
    const Health health = CheckSettings(found_.status);
    if (!health.problems.empty()) return AddWrong("settings", health);
    const auto& nodes = found_.status.nodes;
    const auto compared = static_cast<size_t>(std::ranges::count_if(
        nodes, [](const auto& node) { return node.load && node.load->rules_variant != 0; }));
    if (compared < 2) return;
    AddFine("settings", fmt::format("{} of {} nodes report their access rules, and all agree",
                                    compared, nodes.size()));
  }

  void ExamineIgnoredAccess() {
    std::vector<std::string> names;
    for (const auto& node : found_.status.nodes) {
      if (node.state == NodeState::kUp && node.load && node.load->ignores_file_access)
        names.push_back(node.name);
    }
    if (names.empty()) return;
    Add({.grade = Grade::kAdvice,
         .subject = "access",
         .what = fmt::format("the cluster file of {} has other rules or users than the cluster",
                             fmt::join(names, ", ")),
         .meaning = "since kvctl access adopt, those of the file have no effect",
         .next = "delete auth.rules and resp.users there, and reload; see kvctl access show"});
  }

  void AddWrong(std::string_view subject, const Health& health) {
    std::vector<std::string> what;
    for (const Problem& problem : health.problems) what.push_back(problem.message);
    Add({.grade = Grade::kWrong,
         .subject = subject,
         .what = fmt::format("{}", fmt::join(what, "; ")),
         .meaning = fmt::format("{}", fmt::join(health.meaning, "; ")),
         .next = fmt::format("{}", fmt::join(health.next, "; "))});
  }

  // Warns of low disk space. ExamineHealth() reports a full disk.
  void ExamineDisks() {
    std::vector<std::string> low;
    std::optional<uint64_t> least;
    for (const auto& node : found_.status.nodes) {
      if (node.state != NodeState::kUp || !node.load) continue;
      const auto free = node.load->disk_free_percent();
      if (!free) continue;
      least = std::min(least.value_or(*free), *free);
      if (IsDiskLow(*node.load)) low.push_back(fmt::format("{} has {} % left", node.name, *free));
    }
    if (!least) return;
    if (low.empty()) {
      return AddFine("disks", fmt::format("{} % and more of each are free", *least));
    }
    Add({.grade = Grade::kAdvice,
         .subject = "disks",
         .what = fmt::format("{}", fmt::join(low, ", ")),
         .meaning = "a node that has less left than it keeps free refuses puts to what it owns",
         .next = "make room there, or add a node that takes a share: kvctl help join"});
  }

  void ExamineMemory() {
    std::vector<std::string> tight;
    for (const auto& node : found_.status.nodes) {
      if (node.state != NodeState::kUp || !node.load) continue;
      const uint64_t needed = node.load->memory_needed_bytes;
      const uint64_t limit = node.load->memory_limit_bytes;
      if (limit == 0 || needed <= limit) continue;
      tight.push_back(fmt::format("the settings of {} may need {}, but its limit is {}", node.name,
                                  FormatBytesBeside(needed, limit),
                                  FormatBytesBeside(limit, needed)));
    }
    if (tight.empty()) return;
    Add({.grade = Grade::kAdvice,
         .subject = "memory",
         .what = fmt::format("{}", fmt::join(tight, "; ")),
         .meaning = "the kernel may kill such a node under load",
         .next = "raise the limit of its container or service, or lower storage.block_cache, "
                 "storage.write_buffer or limits.max_inflight_bytes"});
  }

  void ExamineCaches() {
    std::vector<std::string> small;
    uint64_t advised = 0;
    for (const auto& [node, cache] : found_.caches) {
      const uint64_t needed = std::max(cache.for_filters_bytes, cache.for_reads_bytes);
      if (needed <= cache.size_bytes) continue;
      advised = std::max(advised, RoundCacheSize(needed));
      small.push_back(fmt::format("{} has {}, {}", node, FormatBytes(cache.size_bytes),
                                  needed == cache.for_filters_bytes
                                      ? "too little for the filters and indexes of its files"
                                      : "and most of its reads miss it"));
    }
    if (small.empty()) return;
    Add({.grade = Grade::kAdvice,
         .subject = "cache",
         .what = fmt::format("{}", fmt::join(small, "; ")),
         .meaning = "lookups of keys read more from the files, and take longer",
         .next = fmt::format("if memory allows, set storage.block_cache: {} and restart one node "
                             "after the other; or add nodes",
                             config::FormatSize(advised))});
  }

  void ExamineVersions() {
    if (const auto held = AdviceOnHeldUpgrade(found_.status)) {
      Add({Grade::kAdvice, "upgrade", held->what, held->meaning, held->next});
    }
    std::map<std::string, std::vector<std::string>> nodes;
    for (const auto& node : found_.status.nodes) {
      if (node.load && !node.load->version.empty()) nodes[node.load->version].push_back(node.name);
    }
    if (nodes.empty()) return;
    if (nodes.size() == 1) {
      return AddFine("versions", fmt::format("every node runs {}", nodes.begin()->first));
    }
    std::vector<std::string> what;
    for (const auto& [version, names] : nodes) {
      what.push_back(fmt::format("{} on {}", version, fmt::join(names, ", ")));
    }
    Add({.grade = Grade::kAdvice,
         .subject = "versions",
         .what = fmt::format("{}", fmt::join(what, "; ")),
         .meaning = "they work together, but what only the newest knows waits for the others",
         .next = "finish the upgrade, one node after the other: kvctl wait --ready in between"});
  }

  // Compares the nodes' clocks with their median, since the answering node's clock may be wrong.
  void ExamineClocks() {
    std::vector<std::pair<double, std::string>> clocks;  // Seconds ahead, and the node.
    for (const auto& node : found_.status.nodes) {
      if (node.state != NodeState::kUp || !node.clock_ahead) continue;
      clocks.emplace_back(std::chrono::duration<double>(*node.clock_ahead).count(), node.name);
    }
    const bool is_adrift = ExamineWallClocks();
    if (clocks.size() < 2) return;
    std::ranges::sort(clocks);
    const auto& [median, reference] = clocks[(clocks.size() - 1) / 2];
    std::vector<std::string> off;
    for (const auto& [ahead, name] : clocks) {
      const double seconds = std::abs(ahead - median);
      if (seconds < 1) continue;
      off.push_back(fmt::format("{} is {:.1f} s {} {}", name, seconds,
                                ahead > median ? "ahead of" : "behind", reference));
    }
    if (off.empty() && is_adrift) return;
    if (off.empty()) return AddFine("clocks", "none is off by a second");
    Add({.grade = Grade::kAdvice,
         .subject = "clocks",
         .what = fmt::format("{}", fmt::join(off, ", ")),
         .meaning = "keys expire at the wrong time if most replicas have a wrong clock",
         .next = "correct the clock of that machine (NTP), then restart its node"});
  }

  // Compares the clock that each node uses for expiry with its machine's wall clock. A suspend can
  // shift all nodes alike, which comparing the nodes would miss. Returns true if any node is off.
  bool ExamineWallClocks() {
    std::vector<std::string> off;
    for (const auto& node : found_.status.nodes) {
      if (node.state != NodeState::kUp || !node.load) continue;
      const double lead = std::chrono::duration<double>(node.load->wall_clock_ahead).count();
      if (std::abs(lead) < 1) continue;
      off.push_back(fmt::format("{} is {:.1f} s {} its machine's clock", node.name, std::abs(lead),
                                lead > 0 ? "behind" : "ahead of"));
    }
    if (off.empty()) return false;
    Add({.grade = Grade::kAdvice,
         .subject = "clocks",
         .what = fmt::format("{}", fmt::join(off, ", ")),
         .meaning = "the machine slept or its clock was set; keys expire by the node's own time",
         .next = "if the machine's clock is right, restart its node"});
    return true;
  }

  void ExamineCrowding() {
    if (!found_.crowding) return;
    Add({.grade = Grade::kAdvice,
         .subject = "tags",
         .what = DescribeCrowding(*found_.crowding),
         .meaning = "one node serves all keys of a tag, however many nodes the cluster has",
         .next = "share a tag only between keys that a batch writes together, such as one user's"});
  }

  void ExamineHotKey() {
    auto hot = DescribeHotKey(found_.activity);
    if (!hot) return;
    Add({.grade = Grade::kAdvice,
         .subject = "load",
         .what = *std::move(hot),
         .meaning = "one node serves a key, however many nodes the cluster has",
         .next = "kvctl top --keys --clients; cache the key in its clients, or split it"});
  }

  // Whether some replicas may be missing or unusable although all nodes are up. The ring shows only
  // where replicas belong, so it cannot tell.
  [[nodiscard]] bool IsWeakened() const {
    const auto lacks_data = [](const client::NodeStatus& node) {
      return node.load && (node.load->awaited_snapshots > 0 || node.load->catch_up_bytes > 0 ||
                           node.load->damaged);
    };
    return !found_.status.cut_links.empty() || found_.status.weakened_partitions > 0 ||
           std::ranges::any_of(found_.status.nodes, lacks_data);
  }

  void ExamineMajorities(const Ring& ring) {
    if (health_.partitions_unavailable > 0) {
      return Add({.grade = Grade::kWrong,
                  .subject = "majority",
                  .what = fmt::format("{} of {} partitions are not served",
                                      health_.partitions_unavailable, ring.partitions.size()),
                  .meaning = "their keys can be neither read nor written",
                  .next = "see the finding on nodes; kvctl ring -o table shows which partitions"});
    }
    const Outlook outlook = LookAhead(ring);
    const auto* growth =
        found_.jobs ? FindGrowth(*found_.jobs, ring.nodes.size(), ring.replication) : nullptr;
    if (growth != nullptr) {
      // The ring of such a job does not tell which replicas vote.
      const bool is_known = growth->kind != client::JobKind::kReplicas;
      return Add({.grade = Grade::kAdvice,
                  .subject = "majority",
                  .what = fmt::format("{}job {} still creates replicas",
                                      is_known ? "every partition has one; " : "", growth->id),
                  .meaning = "until it is done, one more failure may stop keys",
                  .next = fmt::format("stop no node before: kvctl wait --job {}", growth->id)});
    }
    if (outlook.weakest.empty() && IsWeakened()) {
      return Add({.grade = Grade::kAdvice,
                  .subject = "majority",
                  .what = "every partition has one, but not every replica can be counted on",
                  .meaning = "one more failure may stop keys",
                  .next = "stop no node before: kvctl wait --ready"});
    }
    if (outlook.weakest.empty()) {
      return AddFine("majority", "every partition has one, also if any one node fails");
    }
    const bool alone = ring.replication < 3;
    Add({.grade = Grade::kAdvice,
         .subject = "majority",
         .what = fmt::format("if {} fails, {} of {} partitions have none",
                             outlook.any_stops_as_much ? "any node" : outlook.weakest,
                             outlook.stopped_with_it, outlook.partitions),
         .meaning = "their keys could then be neither read nor written",
         .next = alone ? HowToGetThreeReplicas(found_.status)
                       : "bring the missing nodes back before you stop another one"});
  }

  void ExamineZones(const Ring& ring) {
    std::set<std::string> zones;
    for (const auto& node : ring.nodes) zones.insert(node.zone);
    if (zones == std::set<std::string>{""}) {
      return AddFine("zones", "none are named: each node counts as one of its own");
    }
    // For each zone, the number of partitions that would lose their majority if the zone failed.
    std::map<std::string, uint32_t> stopped;
    for (const auto& partition : ring.partitions) {
      std::map<std::string, size_t> copies;
      for (const uint32_t node : partition.replicas) ++copies[ring.nodes[node].zone];
      for (const auto& [zone, count] : copies) {
        if (!zone.empty() &&
            partition.replicas.size() - count < partition.replicas.size() / 2 + 1) {
          ++stopped[zone];
        }
      }
    }
    const auto worst =
        std::ranges::max_element(stopped, {}, [](const auto& each) { return each.second; });
    if (worst == stopped.end()) {
      return AddFine("zones", "every partition keeps a majority if any one zone is lost");
    }
    Add({.grade = Grade::kAdvice,
         .subject = "zones",
         .what = fmt::format("the loss of zone {} would stop {} of {} partitions", worst->first,
                             worst->second, ring.partitions.size()),
         .meaning = "replicas share a zone because there are too few of them, or too few nodes",
         .next =
             "have nodes in three zones or more, as even as can be; then: kvctl rebalance --plan"});
  }

  // During a job the ring includes nodes that come or go, and a rebalance is not the remedy.
  void ExamineBalance(const Ring& ring) {
    if (!std::ranges::all_of(found_.known_jobs(), &client::Job::has_ended)) return;
    std::vector<uint64_t> held(ring.nodes.size());
    uint64_t all = 0;
    for (const auto& partition : ring.partitions) {
      for (const uint32_t node : partition.replicas) {
        ++held[node];
        ++all;
      }
    }
    const auto fullest = std::ranges::max_element(held);
    if (all == 0 || *fullest * ring.nodes.size() * 100 <= all * kUneven) {
      return AddFine("balance", "the nodes hold about as many replicas each");
    }
    Add({.grade = Grade::kAdvice,
         .subject = "balance",
         .what = fmt::format("{} holds {} replicas, the mean is {}",
                             ring.nodes[static_cast<size_t>(fullest - held.begin())].name, *fullest,
                             all / ring.nodes.size()),
         .meaning =
             "it is the first to be out of disk or breath; zones of unequal size do that too",
         .next = "kvctl rebalance --plan shows what can be gained"});
  }

  [[nodiscard]] std::string WhatMovingMeans() const {
    if (health_.partitions_unavailable > 0)
      return "the replicas of a partition that is not served cannot move";
    if (found_.status.stalled_partitions > 0)
      return "some writes fail until a replica has caught up";
    return "every key is served meanwhile, but another failure may cost more than usual";
  }

  void ExamineReplicas() {
    const auto& status = found_.status;
    bool fine = true;
    const auto add = [&](Grade grade, std::string what, std::string meaning, std::string next) {
      fine = false;
      Add({grade, "replicas", std::move(what), std::move(meaning), std::move(next)});
    };
    if (status.replication < status.replication_wished) {
      add(Grade::kAdvice,
          fmt::format("each key has {}, the cluster asks for {}",
                      Plural(status.replication, "replica"), status.replication_wished),
          status.replication < 3 ? "the loss of one node stops the keys it holds"
                                 : "the cluster survives fewer failures than it should",
          "start more nodes with --join: kvctl help join");
    }
    if (found_.moving && !found_.moving->empty()) {
      const std::string& reason = found_.moving->front().reason;
      add(Grade::kAdvice,
          fmt::format("{} not where they should be yet{}{}",
                      found_.moving->size() == 1
                          ? "those of 1 partition are"
                          : fmt::format("those of {} partitions are", found_.moving->size()),
                      reason.empty() ? "" : ": ", reason),
          WhatMovingMeans(), "kvctl jobs shows how far it is, kvctl ring where they are going");
    }
    for (const auto& node : status.nodes) {
      if (node.state != NodeState::kUp || node.behind.value_or(0) < kFarBehind) continue;
      add(Grade::kAdvice,
          fmt::format("those of {} are {} entries behind", node.name, FormatCount(*node.behind)),
          "until it has caught up it counts for no majority of what is new",
          "if it does not shrink (kvctl top), its disk or its network is slower than the others'");
    }
    fine = fine && !IsWeakened() && std::ranges::all_of(status.nodes, [](const auto& node) {
             return node.state == NodeState::kUp;
           });
    if (fine) AddFine("replicas", fmt::format("{} of each key, all in place", status.replication));
  }

  void ExamineJobs() {
    if (!found_.jobs) {
      return Add(
          {.grade = Grade::kAdvice,
           .subject = "jobs",
           .what = "nobody could say which are under way",
           .meaning = "the cluster may not be able to change: its system group has no leader now",
           .next = "try again in a few seconds; kvctl jobs says why"});
    }
    size_t running = 0;
    bool waits = false;
    for (const client::Job& job : *found_.jobs) {
      if (!job.has_ended()) ++running;
      if (job.state != client::JobState::kWaiting) continue;
      waits = true;
      Add({.grade = Grade::kAdvice,
           .subject = "jobs",
           .what = fmt::format("{} waits: {}", JobTitle(job), job.reason),
           .meaning = "the change goes on by itself once it can",
           .next = job.id == 0
                       ? fmt::format("start {}, or withdraw it: kvctl jobs --node {} --abort",
                                     job.nodes.back(), job.nodes.back())
                       : fmt::format("mend what it waits for, or undo it: kvctl jobs {} --abort",
                                     job.id)});
    }
    if (!waits) AddFine("jobs", running == 0 ? "none" : fmt::format("{} under way", running));
  }

  const Examination& found_;
  const Health health_;
  std::vector<Finding> findings_;
};

}  // namespace

std::vector<Finding> Diagnose(const Examination& found) {
  return Examiner(found).Run();
}

}  // namespace kvd::kvctl
