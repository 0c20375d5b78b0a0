// Keys that are placed by their tags.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "server/partition/sessions.h"
#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

Command BatchOfOneTag() {
  Batch batch;
  for (const char* key : {"{u42}:cart", "total:{u42}", "a{u42}{b}"}) {
    batch.items.emplace_back(Put{.key = key, .value = "v"});
  }
  return {.id = {}, .mutation = batch};
}

TEST(KeyTagsTest, KeysOfOneTagAreWrittenInOneBatchAtAnyNode) {
  World world(3);
  for (const NodeId node : world.nodes()) {
    const Version version = world.VersionOf(world.Call(node, BatchOfOneTag()));
    EXPECT_EQ(world.OutcomeOf(world.Get(kN1, "total:{u42}")), FoundAt("v", version));
  }
}

TEST(KeyTagsTest, ClusterFoundedWithoutTagsSaysThatItHasNone) {
  World world(World::Options{.key_tags = false});
  EXPECT_THAT(world.OutcomeOf(world.Call(kN1, BatchOfOneTag())),
              HasSubstr("key tags, which need a cluster that was founded with them"));
}

TEST(KeyTagsTest, ForgottenRequestWithTheBaseOfAnotherPartitionIsNotAppliedAgain) {
  World world(3);
  const std::string key = "{" + world.KeyOf(kN2) + "}:count";
  const auto increment = [&](NodeId node, uint64_t sequence, Index base) {
    return world.Call(node,
                      Command{.id = RequestId{.client = 9, .sequence = sequence, .base = base},
                              .mutation = Increment{.key = key, .by = 1}});
  };
  constexpr Index kForeignBase = 1'000'000;
  uint64_t count = 0;
  while (count <= partition::Sessions::kMaxRecords) {
    ASSERT_THAT(world.OutcomeOf(increment(kN2, ++count, kForeignBase)), StartsWith("incremented"));
  }
  for (const NodeId node : world.nodes()) {
    const CallId retry = increment(node, 1, kForeignBase);
    ASSERT_THAT(world.OutcomeOf(retry), StartsWith("BASE_TOO_OLD"));
    const Index told = std::stoull(world.RefusalOf(retry).metadata.at("base"));
    EXPECT_GT(told, kForeignBase) << "clients send the larger one";
    for (int i = 0; i < 3; ++i) {  // With each of them the partition forgets another request.
      const CallId fresh = increment(node, ++count, told);
      EXPECT_EQ(world.OutcomeOf(fresh), "incremented to " + std::to_string(count));
    }
  }
  EXPECT_EQ(world.OutcomeOf(world.Increment(kN1, key)),
            "incremented to " + std::to_string(count + 1))
      << "under an id of the forwarding node";
}

TEST(KeyTagsTest, CallThatWasGivenToTheWrongShardIsRefused) {
  const World world(3);
  Node first(std::move(Divide(world.OptionsOf(kN1), 2).front()), world.now());
  first.OnCall(CallId{1}, Get{.key = world.KeyIn(PartitionId{1})}, std::nullopt, world.now());
  const Effects effects = first.TakeEffects();
  ASSERT_EQ(effects.answers.size(), 1U);
  EXPECT_THAT(Show(effects.answers.front().second.result), HasSubstr("when the request arrived"));
}

}  // namespace
}  // namespace kvd::node
