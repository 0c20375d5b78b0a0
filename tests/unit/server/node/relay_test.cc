// Two nodes do not hear each other, and others hear both: what one is asked for the other's keys
// goes by way of a third. Time is virtual.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <utility>
#include <vector>

#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::_;
using ::testing::Contains;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::Pair;
using ::testing::StartsWith;

class RelayTest : public ::testing::Test {
 protected:
  // n1 and n2 do not hear each other any more, and have noticed.
  void CutPair() {
    world_.Cut(kN1, kN2);
    world_.Pass(2s);
  }

  // Who forwards to whom from now on, and whether it is to be handed on.
  void NoteForwards() {
    world_.SetFilter([this](World::Sent& sent) {
      for (const Forward& forward : sent.frame.forwards) {
        ways_.emplace_back(std::pair(sent.from, sent.to), forward.relay);
      }
      return true;
    });
  }

  World world_{3};
  const std::string key_ = world_.KeyOf(kN2);
  std::vector<std::pair<std::pair<NodeId, NodeId>, bool>> ways_;
};

TEST_F(RelayTest, EveryNodeServesEveryKeyAtOnce) {
  CutPair();
  for (const NodeId node : world_.nodes()) {
    for (const NodeId owner : world_.nodes()) {
      const std::string key = world_.KeyOf(owner, static_cast<int>(node.value));
      const CallId put = world_.Put(node, key, "v");
      EXPECT_LE(world_.Await(put), Duration(20ms)) << node.value << " to " << owner.value;
      const CallId get = world_.Get(node, key);
      EXPECT_LE(world_.Await(get), Duration(20ms));
      EXPECT_EQ(world_.OutcomeOf(get), FoundAt("v", world_.VersionOf(put)));
    }
  }
}

TEST_F(RelayTest, OneOfThemHandsTheOperationOnAndTheAnswerNamesTheOwner) {
  CutPair();
  NoteForwards();
  const CallId put = world_.Put(kN1, key_, "v");
  EXPECT_THAT(world_.InTime(put), StartsWith("written"));
  EXPECT_THAT(ways_,
              ElementsAre(Pair(std::pair(kN1, kN3), true), Pair(std::pair(kN3, kN2), false)));
  EXPECT_EQ(world_.AnswerTo(put)->owner, "n2");
  EXPECT_EQ(world_.AnswerTo(put)->hops, 2U);
}

TEST_F(RelayTest, TheRelayStaysInUseWhenTheSilentLinkBreaks) {
  CutPair();
  world_.Break(kN1, kN2);
  const CallId put = world_.Put(kN1, key_, "v");
  EXPECT_EQ(world_.Await(put), Duration::zero());
  EXPECT_THAT(world_.OutcomeOf(put), StartsWith("written"));
}

TEST_F(RelayTest, NoPartitionCountsAsOneWithoutAnOwner) {
  CutPair();
  for (const NodeId node : world_.nodes()) {
    EXPECT_EQ(world_.at(node).ViewCluster(world_.now()).leaderless, 0U) << node.value;
  }
  world_.Cut(kN1, kN3);
  world_.Pass(2s);
  EXPECT_GT(world_.at(kN1).ViewCluster(world_.now()).leaderless, 0U);
}

TEST_F(RelayTest, WhatWasUnderwayWhenTheyLostEachOtherIsAppliedOnce) {
  world_.SetFilter([](World::Sent& sent) {  // It arrives, and the answer does not.
    if (sent.from == kN2 && sent.to == kN1) sent.frame.replies.clear();
    return true;
  });
  const CallId increment = world_.Increment(kN1, key_, 1, 5s);
  world_.SetFilter({});
  world_.Cut(kN1, kN2);
  EXPECT_LE(world_.Await(increment), Duration(1500ms));
  EXPECT_EQ(world_.OutcomeOf(increment), "incremented to 1");
}

TEST_F(RelayTest, TheLeaderOfTheSystemGroupIsReachedAsWell) {
  const auto leader = world_.ServerOf(topology::kSystemPartition);
  ASSERT_TRUE(leader);
  const NodeId other = *leader == kN1 ? kN2 : kN1;
  world_.Cut(*leader, other);
  world_.Pass(2s);
  const CallId jobs = world_.Call(other, Administer{ListJobs{}});
  EXPECT_LE(world_.Await(jobs), Duration(20ms));
  EXPECT_EQ(world_.OutcomeOf(jobs), "jobs");
}

// n2 is asked by n3, refuses, and says no better: n3 looks for the owner as it does for a client.
TEST_F(RelayTest, WhoRelaysAsksNobodyElseToRelay) {
  world_.SetFilter([this](World::Sent& sent) {
    for (const Forward& forward : sent.frame.forwards) {
      ways_.emplace_back(std::pair(sent.from, sent.to), forward.relay);
    }
    for (ForwardReply& reply : sent.frame.replies) {
      if (sent.from == kN2)
        reply = {.id = reply.id, .result = Refusal{.reason = Reason::kNotOwner, .message = {}}};
    }
    return true;
  });
  Frame frame;
  frame.forwards.push_back({.id = 77,
                            .remaining = 1s,
                            .partition = world_.PartitionOfKey(key_),
                            .replica = {},
                            .operation = Get{.key = key_},
                            .relay = true});
  world_.Deliver(kN1, kN3, std::move(frame));
  world_.Pass(2s);
  EXPECT_THAT(ways_, Contains(Pair(std::pair(kN3, kN2), false)));
  EXPECT_THAT(ways_, Each(Pair(_, false)));
  EXPECT_TRUE(world_.at(kN3).IsIdle());
}

// Nine nodes, of which one hears a single other one.
TEST(RelayOfManyTest, ANodeServesWhatOnlyOneNeighbourReaches) {
  World world({.nodes = 9, .partitions = 64});
  const NodeId cut_off{1};
  const NodeId neighbour{9};
  for (const NodeId node : world.nodes()) {
    if (node != cut_off && node != neighbour) world.Cut(cut_off, node);
  }
  world.Pass(4s);
  for (const NodeId owner : world.nodes()) {
    const CallId put = world.Put(cut_off, world.KeyOf(owner == cut_off ? neighbour : owner), "v");
    EXPECT_LE(world.Await(put), Duration(100ms)) << owner.value;
    EXPECT_THAT(world.OutcomeOf(put), StartsWith("written"));
  }
}

TEST_F(RelayTest, EveryNodeNamesTheCutAndNoneIsReadyWhileItLasts) {
  CutPair();
  world_.Pass(1s);
  for (const NodeId node : world_.nodes()) {
    EXPECT_THAT(world_.at(node).ViewCluster(world_.now()).cut_links, ElementsAre(Pair("n1", "n2")));
    EXPECT_NE(world_.WhyNotReady(node), "");
  }
  EXPECT_EQ(world_.WhyNotReady(kN3), "links: n1 and n2 cannot reach each other");
  world_.Heal();
  EXPECT_LE(world_.PassUntil([this] { return world_.WhyNotReady(kN3).empty(); }), Duration(1s));
}

TEST_F(RelayTest, ANodeThatStopsOrReturnsIsNoCut) {
  const auto expect_no_cut = [this] {
    for (int i = 0; i < 60; ++i) {
      world_.Pass(50ms);
      ASSERT_THAT(world_.at(kN1).ViewCluster(world_.now()).cut_links, ::testing::IsEmpty());
    }
  };
  world_.Freeze(kN3);
  expect_no_cut();
  world_.Restart(kN3);
  expect_no_cut();
}

}  // namespace
}  // namespace kvd::node
