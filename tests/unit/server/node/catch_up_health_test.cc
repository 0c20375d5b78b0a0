// n3 answers heartbeats, but lacks a few large entries of a partition that n1 owns.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>

#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;

TEST(CatchUpHealthTest, AVoterThatLacksManyBytesDoesNotCount) {
  World world(3);
  const std::string key = world.KeyOf(kN1);
  const auto weakened = [&] { return world.at(kN3).ViewCluster(world.now()).weakened; };
  world.SetFilter([&](World::Sent& sent) {
    std::erase_if(sent.frame.raft, [&](const GroupMessage& each) {
      return sent.to == kN3 && each.group == GroupOf(world.PartitionOfKey(key)) &&
             std::holds_alternative<raft::AppendRequest>(each.message.body);
    });
    return true;
  });
  for (int i = 0; i < 24; ++i) {
    ASSERT_THAT(world.InTime(world.Put(kN1, key, std::string(1U << 20U, 'v'))),
                ::testing::StartsWith("written"));
  }
  world.Pass(1s);
  EXPECT_THAT(world.WhyNotReady(kN3), ::testing::HasSubstr("MiB have yet to arrive"));
  EXPECT_EQ(weakened(), (Weakened{.partitions = 1}));
  world.Kill(kN2);
  world.Pass(3s);
  EXPECT_EQ(weakened().stalled, 1U);
  world.SetFilter({});
  (void)world.PassUntil([&] { return weakened().stalled == 0 && world.WhyNotReady(kN3).empty(); });
}

}  // namespace
}  // namespace kvd::node
