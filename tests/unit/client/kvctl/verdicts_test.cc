// Tests WhyNotStop() and WhyNotReady() against a model that knows the real voters of every group.

#include "client/kvctl/health/verdicts.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <numeric>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace kvd::kvctl {
namespace {

// What a cluster really is. The surveys that it gives show only what the protocol tells.
struct ModelCluster {
  enum class Fault : uint8_t {
    kNone,
    kDown,
    kDraining,
    kBehind,
    kAwaitsSnapshot,
    kDamaged,
    kStalled,
    kFullDisk,
    kCrashLoop,
    kNoInodes,
  };
  static constexpr uint32_t kFaults = 10;
  using Nodes = std::vector<uint32_t>;
  using Link = std::pair<uint32_t, uint32_t>;  // The lower node comes first.

  struct Group {
    Nodes desired;
    Nodes voters;
    Nodes outgoing{};  // The former voters during a joint change, which need a majority too.

    [[nodiscard]] bool IsWeakened() const {
      return !outgoing.empty() || voters.size() < desired.size();
    }
  };

  // Partition p is on the nodes from p on, and the first nodes vote in the system group.
  ModelCluster(uint32_t nodes, uint32_t replicas, uint32_t partitions)
      : faults(nodes), replication(replicas) {
    for (uint32_t p = 0; p < partitions; ++p) {
      Nodes holders;
      for (uint32_t i = 0; i < replicas; ++i) holders.push_back((p + i) % nodes);
      groups.push_back({holders, holders});
    }
    system.voters.resize(nodes < 7 ? std::min(nodes, 3U) : 5);
    std::iota(system.voters.begin(), system.voters.end(), 0U);
    system.desired = system.voters;
  }

  static std::string Name(uint32_t node) { return "n" + std::to_string(node + 1); }
  [[nodiscard]] uint32_t size() const { return static_cast<uint32_t>(faults.size()); }

  // Whether some healthy voter can commit a large write with a majority of healthy voters.
  [[nodiscard]] bool Commits(const Group& group, uint32_t stopped) const {
    const auto works = [&](uint32_t node) {
      return node != stopped && faults[node] == Fault::kNone;
    };
    return std::ranges::any_of(group.voters, [&](uint32_t leader) {
      const auto has_majority = [&](const Nodes& voters) {
        const size_t acks = std::ranges::count_if(voters, [&](uint32_t node) {
          return works(node) && !narrow.contains(std::minmax(leader, node));
        });
        return voters.empty() || 2 * acks > voters.size();
      };
      return works(leader) && has_majority(group.voters) && has_majority(group.outgoing);
    });
  }

  [[nodiscard]] bool SurvivesStopOf(uint32_t node) const {
    return Commits(system, node) &&
           std::ranges::all_of(groups, [&](const Group& group) { return Commits(group, node); });
  }

  [[nodiscard]] client::NodeStatus StatusOf(uint32_t node) const {
    client::NodeStatus status;
    status.name = Name(node);
    const Fault fault = faults[node];
    status.state =
        fault == Fault::kDraining ? client::NodeState::kDraining : client::NodeState::kUp;
    if (fault == Fault::kDown) status.state = client::NodeState::kDown;
    client::NodeLoad& load = status.load.emplace();
    load.catch_up_bytes = fault == Fault::kBehind ? 1U << 30U : 0;
    load.awaited_snapshots = fault == Fault::kAwaitsSnapshot ? 1 : 0;
    load.damaged = fault == Fault::kDamaged;
    load.disk_stalled = fault == Fault::kStalled;
    load.disk_full = fault == Fault::kFullDisk;
    if (fault == Fault::kCrashLoop || fault == Fault::kNoInodes) {
      load.incidents.push_back(
          {.kind = fault == Fault::kNoInodes ? Incident::Kind::kNoInodes : Incident::Kind::kCrash,
           .count = 3,
           .is_ongoing = true});
    }
    return status;
  }

  [[nodiscard]] client::ClusterStatus ViewOf(uint32_t self) const {
    client::ClusterStatus view;
    view.answered_by = Name(self);
    view.epoch = epoch;
    view.checks_paths = true;
    view.partitions = static_cast<uint32_t>(groups.size());
    view.replication = view.replication_wished = replication;
    for (uint32_t node = 0; node < size(); ++node) view.nodes.push_back(StatusOf(node));
    view.weakened_system_group = system.IsWeakened();
    for (const Group& group : groups) view.weakened_partitions += group.IsWeakened() ? 1 : 0;
    return view;
  }

  // The view of `self` is that of `known`, but only its real messages can prove a path.
  [[nodiscard]] Probe ProbeAt(uint32_t self, const ModelCluster& known) const {
    Probe probe{.address = Name(self), .status = known.ViewOf(self)};
    probe.status->nodes[self] = StatusOf(self);
    for (uint32_t peer = 0; peer < size(); ++peer) {
      if (peer == self || faults[peer] == Fault::kDown) continue;
      if (narrow.contains(std::minmax(self, peer))) continue;
      probe.status->nodes[peer].large_ago = std::chrono::milliseconds(1);
    }
    return probe;
  }

  [[nodiscard]] Survey Surveyed(uint32_t asked = 0) const {
    Survey survey{.status = ViewOf(asked)};
    client::Ring& ring = survey.ring.emplace();
    ring.epoch = epoch;
    for (const auto& node : survey.status.nodes) {
      ring.nodes.push_back({.name = node.name, .address = "", .zone = "", .state = node.state});
    }
    survey.moving.emplace();
    for (const Group& group : groups) {
      ring.partitions.push_back({.replicas = group.desired});
      if (group.IsWeakened() || group.voters != group.desired) survey.moving->emplace_back();
    }
    survey.jobs.emplace(has_job ? 1 : 0);
    survey.paths.emplace();
    for (uint32_t node = 0; node < size(); ++node) {
      if (faults[node] != Fault::kDown) survey.paths->probes.push_back(ProbeAt(node, *this));
    }
    return survey;
  }

  std::vector<Fault> faults;
  uint32_t replication;
  std::vector<Group> groups;
  Group system;
  std::set<Link> narrow;  // The links that lose large packets.
  Epoch epoch{1};
  bool has_job = false;
};

using ModelFault = ModelCluster::Fault;

class ModelMaker {
 public:
  explicit ModelMaker(uint32_t seed) : random_(seed) {}

  uint32_t Below(uint32_t bound) { return static_cast<uint32_t>(random_() % bound); }

  ModelCluster Healthy() {
    const uint32_t nodes = 1 + Below(9);
    ModelCluster cluster(nodes, std::min(nodes, Below(4) == 0 ? 1 + Below(5) : 3), 1 + Below(4));
    for (auto& group : cluster.groups)
      group.voters = group.desired = Pick(nodes, cluster.replication);
    cluster.system.voters = cluster.system.desired = Pick(nodes, cluster.system.voters.size());
    return cluster;
  }

  void AddFault(ModelCluster& cluster) {
    const uint32_t node = Below(cluster.size());
    const uint32_t other = Below(cluster.size());
    const uint32_t kind = Below(6);
    if (kind == 0 && node != other) cluster.narrow.insert(std::minmax(node, other));
    if (kind == 1) BeginChange(cluster);
    if (kind > 1) cluster.faults[node] = static_cast<ModelFault>(Below(ModelCluster::kFaults));
  }

  // kvctl misses some members and some answers. Any member may still have the view of `past`,
  // except `witness`, because a fault that nobody has noticed cannot be found.
  Survey Blurred(const ModelCluster& now, const ModelCluster& past, uint32_t witness) {
    Survey survey = (Below(2) == 0 ? past : now).Surveyed(witness);
    const Survey fresh = now.Surveyed(witness);
    survey.moving = Below(8) == 0 ? std::nullopt : fresh.moving;
    survey.jobs = Below(8) == 0 ? std::nullopt : fresh.jobs;
    survey.paths->probes.clear();
    for (uint32_t node = 0; node < now.size(); ++node) {
      if (now.faults[node] == ModelFault::kDown || (node != witness && Below(8) == 0)) continue;
      survey.paths->probes.push_back(now.ProbeAt(node, node == witness || Below(2) ? now : past));
    }
    return survey;
  }

 private:
  ModelCluster::Nodes Pick(uint32_t nodes, size_t count) {
    ModelCluster::Nodes picked;
    while (picked.size() < count) {
      const uint32_t node = Below(nodes);
      if (std::ranges::count(picked, node) == 0) picked.push_back(node);
    }
    return picked;
  }

  // A job has changed the ring, and the voters of one group have yet to follow it.
  void BeginChange(ModelCluster& cluster) {
    cluster.has_job = true;
    ++cluster.epoch.value;
    if (Below(3) == 0) {
      auto& system = cluster.system;
      system.voters = Pick(cluster.size(), std::min(cluster.size(), 3U));
      if (Below(2) == 0) system.desired = system.voters;
      if (system.desired != system.voters && Below(2) == 0) system.voters.resize(1);
      return;
    }
    auto& group = cluster.groups[Below(static_cast<uint32_t>(cluster.groups.size()))];
    group.voters = Pick(cluster.size(), 1 + Below(std::min(cluster.size(), 5U)));
    if (Below(3) == 0) group.outgoing = std::exchange(group.voters, group.desired);
  }

  std::mt19937 random_;
};

std::string StopVerdict(const Survey& survey, const std::string& node) {
  const auto obstacle = WhyNotStop(survey, node);
  return obstacle ? obstacle->what : "passes";
}

TEST(VerdictsTest, NoStopIsAllowedThatWouldStopAKey) {
  int passed_with_faults = 0;
  for (uint32_t seed = 0; seed < 6'000; ++seed) {
    ModelMaker maker(seed);
    ModelCluster past = maker.Healthy();
    for (uint32_t faults = maker.Below(2); faults > 0; --faults) maker.AddFault(past);
    ModelCluster now = past;
    for (uint32_t faults = maker.Below(3); faults > 0; --faults) maker.AddFault(now);
    const uint32_t witness = maker.Below(now.size());
    const uint32_t node = maker.Below(now.size());
    if (now.faults[witness] == ModelFault::kDown) continue;
    if (WhyNotStop(maker.Blurred(now, past, witness), ModelCluster::Name(node))) continue;
    // A node that is down may have taken a changing group with it. Its stop changes nothing.
    const bool is_down = now.faults[node] == ModelFault::kDown;
    ASSERT_TRUE(now.SurvivesStopOf(node) || (is_down && now.has_job)) << "seed " << seed;
    const size_t healthy = std::ranges::count(now.faults, ModelFault::kNone);
    if (healthy < now.size()) ++passed_with_faults;
  }
  EXPECT_GT(passed_with_faults, 60) << "a check that never passes would be safe too";
}

TEST(VerdictsTest, AHealthyClusterIsReadyAndSparesAnyNodeIfItHasThreeReplicas) {
  for (uint32_t seed = 0; seed < 300; ++seed) {
    const ModelCluster cluster = ModelMaker(seed).Healthy();
    Survey survey = cluster.Surveyed();
    if (cluster.replication >= 3) survey.moving.reset();
    survey.jobs.reset();
    ASSERT_FALSE(WhyNotReady(survey, cluster.size())) << "seed " << seed;
    for (uint32_t node = 0; node < cluster.size(); ++node) {
      const auto obstacle = WhyNotStop(survey, ModelCluster::Name(node));
      ASSERT_TRUE(!obstacle || obstacle->kind == Obstacle::Kind::kNoSpare) << "seed " << seed;
      ASSERT_TRUE(!obstacle || cluster.replication < 3) << "seed " << seed;
    }
  }
}

TEST(VerdictsTest, TheNodeThatIsDownMayStopButNoOther) {
  ModelCluster cluster(3, 3, 4);
  cluster.faults[2] = ModelFault::kDown;
  Survey survey = cluster.Surveyed();
  survey.status.weakened_partitions = 4;
  EXPECT_EQ(StopVerdict(survey, "n3"), "passes");
  EXPECT_EQ(StopVerdict(survey, "n1"),
            "n3 is unreachable, so 4 partitions have no majority without n1");
  survey.status.leaderless = 1;
  EXPECT_EQ(StopVerdict(survey, "n3"), "1 partition has no owner that can commit a write");
}

TEST(VerdictsTest, TheSystemGroupSparesASecondNodeOnlyFromSevenMembersOn) {
  for (const uint32_t nodes : {6U, 7U}) {
    ModelCluster cluster(nodes, 5, nodes);
    cluster.faults[2] = ModelFault::kDown;
    EXPECT_EQ(StopVerdict(cluster.Surveyed(), "n1"),
              nodes == 7
                  ? "passes"
                  : "n3 is unreachable, so the system group may have no majority without n1");
  }
}

TEST(VerdictsTest, AnUnstableNodeFailsBothChecksEvenIfItIsTheOneToStop) {
  for (const ModelFault fault : {ModelFault::kCrashLoop, ModelFault::kNoInodes}) {
    ModelCluster cluster(3, 3, 4);
    cluster.faults[1] = fault;
    EXPECT_TRUE(WhyNotReady(cluster.Surveyed(), 3));
    EXPECT_TRUE(WhyNotStop(cluster.Surveyed(), "n1"));
    EXPECT_TRUE(WhyNotStop(cluster.Surveyed(), "n2"));
  }
}

TEST(VerdictsTest, TheCrashesOfANodeThatStaysDownStopCounting) {
  ModelCluster cluster(3, 3, 4);
  cluster.faults[2] = ModelFault::kCrashLoop;
  Survey survey = cluster.Surveyed();
  survey.paths.reset();
  survey.status.nodes[2].state = client::NodeState::kDown;
  EXPECT_TRUE(WhyNotSpare(survey, "n3"));
  survey.status.nodes[2].silent = std::chrono::seconds(15);
  EXPECT_FALSE(WhyNotSpare(survey, "n3"));
}

TEST(VerdictsTest, ABadPathBetweenTwoOtherNodesFailsBothChecks) {
  ModelCluster cluster(3, 3, 4);
  cluster.narrow.insert({1, 2});
  EXPECT_TRUE(WhyNotReady(cluster.Surveyed(), 3));
  EXPECT_EQ(StopVerdict(cluster.Surveyed(), "n1"),
            "no large message has passed yet between n2 and n3");
}

TEST(VerdictsTest, BehindATunnelAClusterIsReadyButNoNodeMayStop) {
  Survey survey = ModelCluster(3, 3, 4).Surveyed();
  survey.paths->probes.resize(2);
  EXPECT_EQ(StopVerdict(survey, "n1"), "passes");
  survey.paths->probes.resize(1);
  EXPECT_FALSE(WhyNotReady(survey, 3));
  EXPECT_THAT(StopVerdict(survey, "n1"), ::testing::HasSubstr("kvctl reaches neither end"));
  survey.paths->probes.clear();
  EXPECT_TRUE(WhyNotReady(survey, 3));
}

TEST(VerdictsTest, NoNodeMayStopWhileALinkIsCut) {
  Survey survey = ModelCluster(3, 3, 4).Surveyed();
  survey.paths->probes[1].status->nodes[2].state = client::NodeState::kDown;
  EXPECT_EQ(StopVerdict(survey, "n3"), "n2 does not reach the same nodes as n1");
  survey.status.cut_links = {{"n2", "n3"}};
  EXPECT_EQ(StopVerdict(survey, "n3"), "n2 and n3 cannot reach each other");
}

}  // namespace
}  // namespace kvd::kvctl
