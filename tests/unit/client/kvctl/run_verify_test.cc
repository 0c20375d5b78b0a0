// Runs of verify against a fake node with 16 partitions.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>
#include <string>

#include "tests/unit/client/kvctl/run_world.h"

namespace kvd::kvctl {
namespace {

using client::FakeAdmin;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class RunVerifyTest : public RunWorld {
 protected:
  FakeAdmin& admin() { return node_.admin(); }

  // The replicas of n1 and n2 are equal.
  static FakeAdmin::Verified Third(int state) {
    return {.states = {FakeAdmin::kEqual, FakeAdmin::kEqual, state}};
  }

  const FakeAdmin::Verified equal_ = Third(FakeAdmin::kEqual);
  const FakeAdmin::Verified missing_ = Third(FakeAdmin::kMissing);
};

TEST_F(RunVerifyTest, EveryPartitionAndTheSystemGroupArePolledInOneRun) {
  admin().Verify({Third(FakeAdmin::kReading), equal_});
  EXPECT_THAT(Out({"verify"}),
              StartsWith("no damage in 16 partitions and the system group (160 keys"));
  const auto asked = admin().asked();
  ASSERT_EQ(asked.size(), 18U);
  EXPECT_EQ(asked[0], asked[1]);
  EXPECT_THAT(asked.back(), HasSubstr("partition: 4294967295"));
  Out({"verify"});
  std::set<std::string> runs;
  for (const std::string& call : admin().asked()) runs.insert(call.substr(call.find("run:")));
  EXPECT_EQ(runs.size(), 2U);
}

TEST_F(RunVerifyTest, OnePartitionCanBeNamed) {
  admin().Verify({equal_});
  EXPECT_THAT(Out({"verify", "--partition", "15"}), HasSubstr("in partition 15 (10 keys"));
  EXPECT_THAT(Out({"verify", "--partition", "system"}), HasSubstr("in the system group;"));
  EXPECT_THAT(Err(ExitCode::kUsage, {"verify", "--partition", "16"}), HasSubstr("0 to 15"));
  EXPECT_EQ(admin().asked().size(), 2U);
}

TEST_F(RunVerifyTest, DamageAndDifferencesAreNamed) {
  admin().Verify({Third(FakeAdmin::kDamaged), Third(FakeAdmin::kDifferent), equal_});
  EXPECT_EQ(Do({"verify"}), ExitCode::kDamaged);
  EXPECT_THAT(console_.out, HasSubstr("n3 cannot read all of partition 0\n"));
  EXPECT_THAT(console_.out, HasSubstr("n3 differs from other replicas in partition 1\n"));
  EXPECT_THAT(console_.out, HasSubstr("give it an empty one"));
}

TEST_F(RunVerifyTest, ADamagedFileCountsThoughTheReplicasAreEqual) {
  admin().Verify({FakeAdmin::Verified{.states = equal_.states, .damaged_files = true}});
  EXPECT_EQ(Do({"verify", "-o", "json"}), ExitCode::kDamaged);
  EXPECT_THAT(console_.out, StartsWith(R"({"result":"damaged","complete":true,"partitions":16,)"));
  EXPECT_THAT(console_.out, HasSubstr(R"({"node":"n1","damaged_files":true,"damaged":[],)"));
}

TEST_F(RunVerifyTest, WithoutAMajorityNoNodeIsToBeEmptied) {
  admin().Verify({FakeAdmin::Verified{.states = {FakeAdmin::kDifferent, FakeAdmin::kDifferent}}});
  EXPECT_EQ(Do({"verify"}), ExitCode::kDamaged);
  EXPECT_THAT(console_.out, HasSubstr("keep all data directories"));
  EXPECT_THAT(console_.out, Not(HasSubstr("give it an empty one")));
}

TEST_F(RunVerifyTest, AMissingReplicaGetsTwoMoreAttempts) {
  admin().Verify({missing_, missing_, equal_});
  EXPECT_EQ(Do({"verify"}), ExitCode::kDone);
}

TEST_F(RunVerifyTest, ANodeThatKeepsMissingIsRetriedInOnePartition) {
  admin().Verify({missing_});
  EXPECT_EQ(Do({"verify"}), ExitCode::kDegraded);
  EXPECT_EQ(admin().asked().size(), 19U);
  EXPECT_THAT(console_.out, HasSubstr("in 16 partitions (0, 1, 2, 3, ...) and the system group\n"));
}

TEST_F(RunVerifyTest, AnUnreachableReplicaOrAnUnknownStateIsNoSuccess) {
  for (const int state : {FakeAdmin::kUnreachable, 77}) {
    admin().Verify({Third(state), equal_});
    EXPECT_EQ(Do({"verify"}), ExitCode::kDegraded);
    EXPECT_THAT(console_.out, StartsWith("incomplete"));
  }
}

TEST_F(RunVerifyTest, AnErrorDoesNotHideEarlierDamage) {
  const FakeAdmin::Verified without_replicas{};
  admin().Verify({equal_, without_replicas});
  EXPECT_EQ(Do({"verify"}), ExitCode::kError);
  EXPECT_THAT(console_.out, StartsWith("incomplete"));
  admin().Verify({Third(FakeAdmin::kDamaged), without_replicas});
  Err(ExitCode::kDamaged, {"verify"});
  EXPECT_THAT(console_.out, HasSubstr("n3 cannot read"));
}

}  // namespace
}  // namespace kvd::kvctl
