// Three nodes are asked for fewer replicas, or to let n2 leave, while n3 cannot be relied on.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <variant>

#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::StartsWith;

class WaitingJobTest : public ::testing::TestWithParam<bool> {
 protected:
  WaitingJobTest() { world_.Pass(1s); }

  JobView Ask(decltype(Administer::request) request) {
    const CallId call = world_.Call(kN1, Administer{std::move(request)});
    (void)world_.Await(call);
    return std::get<Jobs>(world_.ResultOf(call)).jobs.at(0);
  }

  void StartJob() {
    const Change change = GetParam() ? Change(LeaveNode{"n2", true}) : SetReplicas{2, true};
    (void)Ask(StartChange{change, "me"});
    world_.Pass(2s);
  }

  void AwaitStage(JobStage stage) {
    (void)world_.PassUntil([&] { return Ask(ListJobs{}).stage == stage; });
  }

  void WriteEveryPartition() {
    for (uint32_t p = 0; p < world_.topology().partitions(); ++p) {
      ASSERT_THAT(world_.InTime(world_.Put(kN1, world_.KeyIn(PartitionId{p}), "v")),
                  StartsWith("written"));
    }
  }

  World world_{World::Options{.partitions = 4, .reconciles = true}};
};

TEST_P(WaitingJobTest, ItWaitsForANodeThatCatchesUpAndAllKeysAreServed) {
  world_.Kill(kN3);
  for (int i = 0; i < 5; ++i) {
    WriteEveryPartition();
    world_.Pass(1s);
    for (const NodeId node : {kN1, kN2}) world_.Flush(node);
  }
  bool is_lagging = true;
  world_.SetFilter([&](World::Sent& sent) {
    if (is_lagging) sent.frame.chunks.clear();
    return true;
  });
  world_.Restart(kN3);
  world_.Pass(1s);
  StartJob();
  EXPECT_THAT(Ask(ListJobs{}).reason, StartsWith("n3 has not caught up; partition"));
  WriteEveryPartition();
  is_lagging = false;
  AwaitStage(JobStage::kDone);
}

TEST_P(WaitingJobTest, ItWaitsForADamagedNodeWhichIsRepairedAfterAnAbort) {
  world_.RestartDamaged(kN3);
  world_.Pass(1s);
  StartJob();
  const JobView job = Ask(ListJobs{});
  EXPECT_EQ(job.stage, JobStage::kWaiting);
  EXPECT_THAT(job.reason, StartsWith("n3 is damaged, so partition"));
  EXPECT_THAT(job.reason, ::testing::EndsWith("; abort the job, or replace n3"));
  world_.at(kN3).OnDamage(MakeStatus(StatusCode::kDataLoss, "a bad block"), world_.now());
  world_.Pass(1s);
  EXPECT_EQ(world_.at(kN1).ViewCluster(world_.now()).nodes.back().load->damage.renewal_obstacle,
            "job 1 runs; see kvctl jobs");
  EXPECT_THAT(Ask(AbortJob{job.id}).reason, ::testing::Not(::testing::HasSubstr("abort")));
  AwaitStage(JobStage::kAborted);
  (void)world_.PassUntil([this] { return world_.WantsRenewal(kN3); });
}

INSTANTIATE_TEST_SUITE_P(Changes, WaitingJobTest, ::testing::Bool(),
                         [](const auto& leaves) { return leaves.param ? "Leave" : "Replicas"; });

}  // namespace
}  // namespace kvd::node
