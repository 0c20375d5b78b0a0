#include "server/heartbeat/slowness_judge.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <random>
#include <vector>

namespace kvd::heartbeat {
namespace {

using namespace std::chrono_literals;

// Judges that hear each other's times, and each other's verdicts of the period before.
class JudgedCluster {
 public:
  explicit JudgedCluster(size_t size) : own(size), judges_(size) {
    for (SlownessJudge::Period& each : own) each.own = {.log_write = 2ms, .probe = 1ms};
  }

  void Pass(Duration duration) {
    for (const Instant end = now_ + duration; now_ < end;) {
      now_ += SlownessJudge::kPeriod;
      std::vector<SlownessJudge::Peer> all;
      for (uint32_t i = 0; i < own.size(); ++i) {
        if (i != down) all.push_back({NodeId{i + 1}, own[i].own, IsSlow(i)});
      }
      for (uint32_t i = 0; i < own.size(); ++i) {
        SlownessJudge::Period period = own[i];
        period.self = NodeId{i + 1};
        period.members = own.size();
        period.peers = all;
        std::erase_if(period.peers, [&](const auto& peer) { return peer.id == period.self; });
        judges_[i].Judge(period, now_);
      }
    }
  }

  // Lets time pass until the node's verdict is `is_slow`, for an hour at most.
  Duration PassUntil(size_t node, bool is_slow) {
    const Instant began = now_;
    while (IsSlow(node) != is_slow && now_ - began < 1h) Pass(1s);
    return now_ - began;
  }

  [[nodiscard]] const std::optional<Slowness>& VerdictOf(size_t node) const {
    return judges_[node].verdict();
  }
  [[nodiscard]] bool IsSlow(size_t node) const { return VerdictOf(node).has_value(); }
  [[nodiscard]] size_t CountSlow() const {
    return std::ranges::count_if(judges_,
                                 [](const auto& judge) { return judge.verdict().has_value(); });
  }

  std::vector<SlownessJudge::Period> own;
  std::optional<uint32_t> down;

 private:
  std::vector<SlownessJudge> judges_;
  Instant now_ = Instant{} + 1h;
};

TEST(SlownessJudgeTest, ASlowDiskIsNamedAfterEightPeriodsAndReturnsTwentySecondsAfterItsRepair) {
  JudgedCluster cluster(3);
  cluster.own[2].own.log_write = 150ms;
  EXPECT_EQ(cluster.PassUntil(2, true), 8s);
  EXPECT_EQ(cluster.VerdictOf(2), (Slowness{Slowness::Part::kDisk, 150ms, 2ms}));
  cluster.Pass(1h);
  EXPECT_EQ(cluster.CountSlow(), 1U);

  cluster.own[2].own.log_write = 2ms;
  EXPECT_EQ(cluster.PassUntil(2, false), 20s);
}

TEST(SlownessJudgeTest, NobodyIsSlowIfMostAreOrIfTheTimesAreShort) {
  for (const std::vector<Duration>& times :
       std::vector<std::vector<Duration>>{{150ms, 150ms, 150ms},
                                          {150ms, 150ms, 1ms},
                                          {150ms, 60ms, 60ms},
                                          {40ms, 1ms, 1ms},
                                          {150ms, 1ms},
                                          {150ms, 150ms, 1ms, 1ms}}) {
    JudgedCluster cluster(times.size());
    for (size_t i = 0; i < times.size(); ++i) cluster.own[i].own = {times[i], times[i]};
    EXPECT_EQ(cluster.PassUntil(0, true), 1h);
  }
}

TEST(SlownessJudgeTest, ABusyMachineIsExcused) {
  JudgedCluster cluster(3);
  cluster.own[0] = {.self = {}, .own = {150ms, 150ms}, .late = 60ms};
  EXPECT_EQ(cluster.PassUntil(0, true), 1h);
}

TEST(SlownessJudgeTest, ADiskThatWritesMuchMoreIsExcused) {
  JudgedCluster cluster(7);
  cluster.own[0] = {.self = {}, .own = {.log_write = 150ms}, .bytes_per_second = 16'000'000};
  EXPECT_EQ(cluster.PassUntil(0, true), 1h);
}

TEST(SlownessJudgeTest, AFullLinkIsSlowOnlyIfThoseOfThePeersCouldCarryItsLoad) {
  JudgedCluster cluster(3);
  for (auto& each : cluster.own) each.own.probe = 9ms;  // 30 Mbit/s.
  cluster.own[0].own.probe = 200ms;
  cluster.own[0].bytes_per_second = 3'750'000;
  EXPECT_EQ(cluster.PassUntil(0, true), 1h);

  cluster.own[0].bytes_per_second = 500'000;
  EXPECT_EQ(cluster.PassUntil(0, true), 8s);
  EXPECT_EQ(cluster.VerdictOf(0)->part, Slowness::Part::kLink);
}

TEST(SlownessJudgeTest, ALinkStaysSlowWithoutItsQueueAndWhileItsNodeIsBehind) {
  JudgedCluster cluster(3);
  cluster.own[0].own.probe = 200ms;
  (void)cluster.PassUntil(0, true);
  cluster.own[0].own.probe = 35ms;
  EXPECT_EQ(cluster.PassUntil(0, false), 1h);

  cluster.own[0].own.probe.reset();
  cluster.own[0].is_behind = true;
  EXPECT_EQ(cluster.PassUntil(0, false), 1h);
}

TEST(SlownessJudgeTest, WhileAPeerIsDownNoNodeBecomesSlowOrRecoversForThatReason) {
  JudgedCluster cluster(3);
  cluster.own[0].own.log_write = 150ms;
  cluster.down = 1;
  EXPECT_EQ(cluster.PassUntil(0, true), 1h);
  cluster.down.reset();
  (void)cluster.PassUntil(0, true);
  cluster.down = 1;
  EXPECT_EQ(cluster.PassUntil(0, false), 1h);
}

TEST(SlownessJudgeTest, ANodeThatLooksFineWithoutPartitionsWaitsTwiceAsLongEachTime) {
  JudgedCluster cluster(3);
  const auto relapse = [&] {
    cluster.own[0].own.log_write = 150ms;
    (void)cluster.PassUntil(0, true);
    cluster.own[0].own.log_write = 2ms;
    return cluster.PassUntil(0, false);
  };
  for (const Duration wait : {20s, 40s, 80s, 160s, 320s, 600s, 600s}) EXPECT_EQ(relapse(), wait);
  cluster.Pass(10min);
  EXPECT_EQ(relapse(), 20s);
}

TEST(SlownessJudgeTest, IfTooManyStepBackAtOnceTheHigherIdWithdraws) {
  JudgedCluster cluster(3);
  cluster.own[0].own.log_write = 150ms;
  cluster.own[1].own.probe = 150ms;
  cluster.Pass(9s);
  EXPECT_TRUE(cluster.IsSlow(0));
  EXPECT_EQ(cluster.PassUntil(1, true), 1h);
}

// The times of the nodes change at random, in phases of very different lengths.
void CheckRandomTimesOfJudges(uint32_t seed) {
  std::mt19937 random(seed);
  const size_t size = 1 + random() % 7;
  const size_t phase = size_t{3} << (random() % 7);
  const std::vector<std::optional<Duration>> times = {std::nullopt, 1ms, 2ms, 5ms, 60ms, 300ms};
  JudgedCluster cluster(size);
  std::vector<int> steps_back(size);
  bool was_too_many = false;
  for (int second = 0; second < 1800; ++second) {
    std::vector<bool> was_slow;
    for (size_t i = 0; i < size; ++i) {
      Speed& speed = cluster.own[i].own;
      if (random() % phase == 0) speed.log_write = times[random() % times.size()];
      if (random() % phase == 0) speed.probe = times[random() % times.size()];
      was_slow.push_back(cluster.IsSlow(i));
    }
    cluster.Pass(1s);
    for (size_t i = 0; i < size; ++i) steps_back[i] += cluster.IsSlow(i) && !was_slow[i] ? 1 : 0;

    // Nodes that step back in the same period learn of each other in the next one.
    const bool are_too_many = 2 * cluster.CountSlow() >= size;
    ASSERT_FALSE(are_too_many && was_too_many) << "after " << second << " s";
    was_too_many = are_too_many;
  }
  // The waits of 20, 40, 80, 160, 320, 600 and 600 s fill the half hour.
  EXPECT_LE(std::ranges::max(steps_back), 8);
}

TEST(SlownessJudgeTest, OnlyAMinorityStepsBackAndNobodyFlaps) {
  for (uint32_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(seed);
    CheckRandomTimesOfJudges(seed);
  }
}

}  // namespace
}  // namespace kvd::heartbeat
