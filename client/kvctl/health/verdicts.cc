#include "client/kvctl/health/verdicts.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "client/kvctl/health/advice.h"
#include "client/kvctl/health/health.h"
#include "client/kvctl/health/paths.h"
#include "common/text.h"

namespace kvd::kvctl {
namespace {

using client::ClusterStatus;
using client::NodeStatus;
using Verdict = std::optional<Obstacle>;

constexpr const char* kSeeStatus = "see kvctl status";

bool KeepsMajority(size_t voters, size_t lost) {
  return voters > 2 * lost;
}

// The status of the survey, and those of the members that were asked to test their paths.
std::vector<const ClusterStatus*> AllViews(const Survey& survey) {
  auto views = survey.paths ? survey.paths->views() : std::vector<const ClusterStatus*>{};
  views.insert(views.begin(), &survey.status);
  return views;
}

// The last report of such a node never ages, and it is not just between two crashes.
bool StaysDown(const ClusterStatus& view, const std::string& node) {
  return std::ranges::any_of(view.nodes, [&](const NodeStatus& member) {
    return member.name == node && member.state == client::NodeState::kDown &&
           member.silent >= std::chrono::seconds(15);
  });
}

// The question whether one node may stop. Each method is one test, and relies on those before it.
class StopQuestion {
 public:
  StopQuestion(const Survey& survey, const std::string& node)
      : survey_(survey), status_(survey.status), node_(node), views_(AllViews(survey)) {
    for (const ClusterStatus* view : views_) {
      for (const NodeStatus& member : view->nodes) {
        if (const auto why = WhyIncomplete(member); !why.empty()) {
          incomplete_.emplace(member.name, why);
        }
      }
    }
  }

  [[nodiscard]] Verdict Decide() const {
    for (const auto test :
         {&StopQuestion::TestMembership, &StopQuestion::TestSpare, &StopQuestion::TestViews,
          &StopQuestion::TestStability, &StopQuestion::TestPartitions, &StopQuestion::TestOwners,
          &StopQuestion::TestPlacement, &StopQuestion::TestSystemGroup}) {
      if (Verdict obstacle = (this->*test)()) return obstacle;
    }
    return std::nullopt;
  }

 private:
  [[nodiscard]] Verdict TestMembership() const {
    if (!status_.waiting_for.empty()) return Obstacle{.what = status_.waiting_for};
    if (std::ranges::count(status_.nodes, node_, &NodeStatus::name) == 0) {
      return Obstacle{.kind = Obstacle::Kind::kUnknownNode,
                      .what = fmt::format("cluster {} has no node {}", status_.cluster, node_),
                      .next = "kvctl nodes lists its members"};
    }
    const auto is_newer_or_older = [&](const auto* view) {
      return view->epoch != survey_.ring->epoch;
    };
    if (survey_.ring && std::ranges::none_of(views_, is_newer_or_older)) return std::nullopt;
    return Obstacle{.what = "not all members know the latest change of the cluster yet"};
  }

  [[nodiscard]] Verdict TestSpare() const {
    const size_t stopped = CountStopped([&](const std::string& name) { return name == node_; });
    if (stopped == 0 && status_.nodes.size() >= 3) return std::nullopt;
    return Obstacle{
        .kind = Obstacle::Kind::kNoSpare,
        .what = fmt::format("each key has only {}, so {} no majority without {}",
                            Plural(status_.replication, "replica"),
                            stopped > 0 ? PartitionsHave(stopped) : "the system group has", node_),
        .next = HowToGetThreeReplicas(status_)};
  }

  // Behind a cut link, a replica falls behind without anybody reporting it.
  [[nodiscard]] Verdict TestViews() const {
    for (const ClusterStatus* view : views_) {
      if (!view->cut_links.empty()) {
        const auto& [first, second] = view->cut_links.front();
        return Obstacle{.what = fmt::format("{} and {} cannot reach each other", first, second),
                        .next = kSeeStatus};
      }
      const auto is_absent = [](const NodeStatus& member) { return IsAbsent(member.state); };
      if (std::ranges::equal(view->nodes, status_.nodes, {}, is_absent, is_absent)) continue;
      return Obstacle{.what = fmt::format("{} does not reach the same nodes as {}",
                                          view->answered_by, status_.answered_by),
                      .next = kSeeStatus};
    }
    return std::nullopt;
  }

  // An unstable node may fail while `node_` is away. If it is `node_`, it may not come back.
  [[nodiscard]] Verdict TestStability() const {
    for (const ClusterStatus* view : views_) {
      const Health health = CheckHealth({.status = *view});
      for (const Finding& found : health.findings) {
        if (found.cause != Finding::Cause::kIncident || StaysDown(*view, found.node)) continue;
        return Obstacle{.what = found.what, .next = found.next};
      }
    }
    return std::nullopt;
  }

  [[nodiscard]] Verdict TestPartitions() const {
    const size_t stopped = CountStopped([&](const std::string& name) { return IsLost(name); });
    if (stopped == 0) return std::nullopt;
    return Obstacle{.what = fmt::format("{}, so {} no majority without {}", DescribeIncomplete(),
                                        PartitionsHave(stopped), node_),
                    .next = kSeeStatus};
  }

  [[nodiscard]] Verdict TestOwners() const {
    for (const ClusterStatus* view : views_) {
      const size_t waiting = size_t{view->leaderless} + view->stalled_partitions;
      if (waiting == 0) continue;
      return Obstacle{.what = PartitionsHave(waiting) + " no owner that can commit a write",
                      .next = kSeeStatus};
    }
    return std::nullopt;
  }

  // The ring says where replicas belong, which is not where they are while a job moves or creates
  // them. That does not matter if every group has at least three voters, none of them missing, and
  // every other node is complete. Nor does it matter for a node that is down, because nobody relies
  // on it any more.
  [[nodiscard]] Verdict TestPlacement() const {
    if (CountLost() == 1 && IsDown()) return std::nullopt;
    if (std::ranges::any_of(views_, &ClusterStatus::weakened_system_group)) {
      return Obstacle{.what = "the system group has yet to get all its voters"};
    }
    uint32_t weakened = 0;
    for (const auto* view : views_) weakened = std::max(weakened, view->weakened_partitions);
    if (weakened == 0 && CountLost() == 1 && status_.replication >= 3) return std::nullopt;
    if (!survey_.moving || !survey_.moving->empty()) {
      const std::string others = CountLost() > 1 ? DescribeIncomplete() + ", and " : "";
      return Obstacle{.kind = Obstacle::Kind::kUnknownPlacement,
                      .what = others + "not all replicas are known to be in their places",
                      .next = "see kvctl jobs"};
    }
    if (weakened == 0 || OnlyTheIncompleteLag()) return std::nullopt;
    return Obstacle{.what = PartitionsHave(weakened) + " a replica that is not up to date"};
  }

  // From seven members on the group has five voters. A job may be about to change their number.
  [[nodiscard]] Verdict TestSystemGroup() const {
    const bool is_settled =
        survey_.jobs && std::ranges::all_of(*survey_.jobs, &client::Job::has_ended);
    const size_t voters = is_settled && status_.nodes.size() >= 7 ? 5 : 3;
    if (KeepsMajority(voters, CountLost())) return std::nullopt;
    return Obstacle{.what = fmt::format("{}, so the system group may have no majority without {}",
                                        DescribeIncomplete(), node_),
                    .next = kSeeStatus};
  }

  [[nodiscard]] bool IsLost(const std::string& name) const {
    return name == node_ || incomplete_.contains(name);
  }

  // A node and its replacement have the same name, and both count.
  [[nodiscard]] size_t CountLost() const {
    return std::ranges::count_if(status_.nodes, [&](auto& member) { return IsLost(member.name); });
  }

  [[nodiscard]] bool IsDown() const {
    return std::ranges::any_of(status_.nodes, [&](const NodeStatus& member) {
      return member.name == node_ && member.state == client::NodeState::kDown;
    });
  }

  // The number of partitions that have no majority without the nodes that `is_lost` selects.
  template <typename Predicate>
  [[nodiscard]] size_t CountStopped(const Predicate& is_lost) const {
    const client::Ring& ring = *survey_.ring;
    return std::ranges::count_if(ring.partitions, [&](const client::RingPartition& partition) {
      const size_t lost = std::ranges::count_if(
          partition.replicas, [&](uint32_t index) { return is_lost(ring.nodes[index].name); });
      return !KeepsMajority(partition.replicas.size(), lost);
    });
  }

  // Whether the nodes that do not count anyway explain why partitions are weakened.
  [[nodiscard]] bool OnlyTheIncompleteLag() const {
    constexpr uint64_t kInFlightEntries = 1000;  // An owner calls a replica behind from here on.
    const auto lags = [&](const NodeStatus& member) {
      return !IsLost(member.name) && member.behind.value_or(0) > kInFlightEntries;
    };
    return !incomplete_.empty() && std::ranges::none_of(views_, [&](const ClusterStatus* view) {
      return std::ranges::any_of(view->nodes, lags);
    });
  }

  // "n2 is down, n3 is catching up"
  [[nodiscard]] std::string DescribeIncomplete() const {
    std::vector<std::string> parts;
    for (const auto& [name, why] : incomplete_) {
      if (name != node_) parts.push_back(fmt::format("{} {}", name, why));
    }
    return parts.empty() ? node_ + " is being replaced" : absl::StrJoin(parts, ", ");
  }

  [[nodiscard]] static std::string PartitionsHave(size_t count) {
    return Plural(count, "partition") + (count == 1 ? " has" : " have");
  }

  const Survey& survey_;
  const ClusterStatus& status_;
  const std::string& node_;
  const std::vector<const ClusterStatus*> views_;
  std::map<std::string, std::string_view> incomplete_;  // Why a node does not count, by its name.
};

enum class UntestedPaths : uint8_t { kPass, kFail };

Verdict TestPaths(const Survey& survey, UntestedPaths untested) {
  if (!survey.paths || survey.paths->views().empty()) {
    return Obstacle{.what = "no large message has reached the other nodes yet",
                    .next = "see kvctl doctor"};
  }
  const std::vector<UnprovenPath> unproven = FindUnprovenPaths(survey.status, *survey.paths);
  std::vector<UnprovenPath> failed = unproven;
  std::erase_if(failed, [](const UnprovenPath& path) { return !path.is_tested; });
  if (!failed.empty()) {
    return Obstacle{.what = "no large message has passed yet " + PathListText(failed),
                    .next = "see kvctl doctor"};
  }
  if (unproven.empty() || untested == UntestedPaths::kPass) return std::nullopt;
  return Obstacle{
      .what = fmt::format("large messages cannot be tested {}, because kvctl reaches neither end",
                          PathListText(unproven)),
      .next =
          "run kvctl where it reaches the addresses that kvctl nodes shows, or name a tunnel "
          "to each node in --endpoints"};
}

}  // namespace

std::optional<Obstacle> WhyNotSpare(const Survey& survey, const std::string& node) {
  return StopQuestion(survey, node).Decide();
}

std::optional<Obstacle> WhyNotStop(const Survey& survey, const std::string& node) {
  if (Verdict obstacle = WhyNotSpare(survey, node)) return obstacle;
  return TestPaths(survey, UntestedPaths::kFail);
}

std::optional<Obstacle> WhyNotWhole(const client::ClusterStatus& status, uint64_t nodes) {
  const Health health = CheckHealth({.status = status});
  std::string why = fmt::format("{}/{} nodes up", health.nodes_up, status.nodes.size());
  if (health.state() != Health::State::kHealthy) {
    for (const Finding& problem : health.problems()) why += "; " + problem.what;
  } else if (health.nodes_up < nodes) {
    why += fmt::format(", {} wanted", nodes);
  } else if (status.settling) {
    why += "; the cluster is still settling after its founding or the removal of a node";
  } else {
    return std::nullopt;
  }
  return Obstacle{.what = std::move(why)};
}

std::optional<Obstacle> WhyNotReady(const Survey& survey, uint64_t nodes) {
  for (const ClusterStatus* view : AllViews(survey)) {
    if (Verdict obstacle = WhyNotWhole(*view, nodes)) return obstacle;
  }
  return TestPaths(survey, UntestedPaths::kPass);
}

}  // namespace kvd::kvctl
