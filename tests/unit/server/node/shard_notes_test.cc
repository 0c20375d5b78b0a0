// How the shards of a node cooperate: by notes, turns and shared amounts.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <utility>
#include <vector>

#include "server/node/catch_up/turns.h"
#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

TEST(ShardNotesTest, ANoteThatOvertakesTheTopologyWaitsForIt) {
  const World plan(World::Options{.linked = false});
  Node::Options options = plan.OptionsOf(kN1);
  options.founding.topology.reset();
  Node shard(Divide(options, 2).back(), plan.now());
  Membership early;
  early.steps.emplace_back().partition = PartitionId{1};
  shard.OnShardMessage({CutInUse{7}, early, DamageFound()}, plan.now());
  EXPECT_TRUE(shard.IsDamaged());
  EXPECT_TRUE(shard.TakeEffects().shard_mail.by_shard.empty());

  shard.OnShardMessage({plan.topology()}, plan.now());
  size_t answers = 0;
  Effects effects = shard.TakeEffects();
  for (const ShardNote& note : effects.shard_mail.by_shard[kFirstShard]) {
    if (const auto* sent = std::get_if<Membership>(&note)) answers += sent->step_answers.size();
  }
  EXPECT_EQ(answers, 1U);
}

TEST(ShardNotesTest, AShardMayUseWhatTheOthersLeaveAndAtLeastItsPart) {
  Context context{.shard = {.index = 1, .count = 4}};
  context.other_shards.scan_bytes = 30;
  EXPECT_EQ(context.ShareOf(100, &ShardUsage::scan_bytes), 70U);
  context.other_shards.scan_bytes = 130;
  EXPECT_EQ(context.ShareOf(100, &ShardUsage::scan_bytes), 25U);
}

class TurnsTest : public ::testing::Test {
 protected:
  std::vector<uint32_t> GrantedAfter(Duration time = {}) {
    context_.now += time;
    turns_.Advance();
    std::vector<uint32_t> shards;
    for (const auto& [shard, notes] : std::exchange(mail_.by_shard, {})) shards.push_back(shard);
    return shards;
  }

  Context context_;
  ShardMail mail_;
  Turns turns_{context_, mail_};
};

TEST_F(TurnsTest, OneShardAtATimeSendsToAPeerInTheOrderOfAsking) {
  const TurnKey to_n2{TurnKey::Kind::kSnapshotToVoter, kN2};
  for (const uint32_t shard : {1U, 3U, 2U}) turns_.OnRequest({to_n2, shard});
  turns_.OnRequest({{TurnKey::Kind::kSnapshotToLearner, kN2}, 5});
  EXPECT_THAT(GrantedAfter(), ElementsAre(1, 5));
  turns_.OnRelease({to_n2, 1});
  EXPECT_THAT(GrantedAfter(), ElementsAre(3));
}

TEST_F(TurnsTest, TheChunksOfAllShardsShareOneRate) {
  constexpr Duration kCost = std::chrono::seconds(1);
  for (const uint32_t shard : {2U, 1U})
    turns_.OnRequest({{TurnKey::Kind::kChunkAck}, shard, kCost});
  EXPECT_THAT(GrantedAfter(), IsEmpty());
  EXPECT_THAT(GrantedAfter(kCost), ElementsAre(2));
  EXPECT_THAT(GrantedAfter(kCost), ElementsAre(1));
}

}  // namespace
}  // namespace kvd::node
