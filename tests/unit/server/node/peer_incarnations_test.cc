// Who comes back with an older disk, or with a copy of one, is not listened to, and stops.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Optional;

class PeerIncarnationsTest : public ::testing::Test {
 protected:
  [[nodiscard]] NodeState StateOfN3() {
    return world_.at(kN1).ViewCluster(world_.now()).nodes[2].state;
  }

  void PutSome() {
    for (int i = 0; i < 10; ++i) {
      (void)world_.InTime(world_.Put(kN1, world_.KeyOf(kN1), std::to_string(i)));
    }
    world_.Pass(200ms);
  }

  void RestartWithOlderLog() {
    auto copy = world_.log(kN3).Copy();
    PutSome();
    world_.Kill(kN3);
    world_.PutBack(kN3, std::move(copy));
    world_.Restart(kN3);
  }

  World world_{3};
};

TEST_F(PeerIncarnationsTest, ARestartIsNotRefused) {
  world_.Restart(kN3);
  world_.Pass(1s);
  EXPECT_EQ(world_.CondemnedOf(kN3), std::nullopt);
  EXPECT_EQ(StateOfN3(), NodeState::kUp);
}

TEST_F(PeerIncarnationsTest, ARolledBackDiskIsToldWhoHeardWhat) {
  world_.Restart(kN3);
  world_.Pass(1s);
  world_.Kill(kN3);
  world_.RollBack(kN3, 2);
  world_.Restart(kN3);
  EXPECT_THAT(world_.CondemnedOf(kN3),
              Optional(AllOf(HasSubstr("the disk of n3 is older than what n3 has said"),
                             HasSubstr("heard it under incarnation 3, this is incarnation 2"),
                             HasSubstr("empty data directory"))));
}

TEST_F(PeerIncarnationsTest, ACopyStartedBesideTheOriginalIsTold) {
  world_.Kill(kN3);
  world_.RollBack(kN3, 1);
  world_.Restart(kN3);
  EXPECT_THAT(world_.CondemnedOf(kN3),
              Optional(HasSubstr("under incarnation 2, this is incarnation 2 of another process")));
}

// As a machine does that is put back to a snapshot of when its node ran.
TEST_F(PeerIncarnationsTest, ALogThatHoldsLessThanWasHeardIsRefused) {
  RestartWithOlderLog();
  EXPECT_THAT(
      world_.CondemnedOf(kN3),
      Optional(AllOf(HasSubstr("the disk of n3 is older than what n3 has said"),
                     HasSubstr("heard that its log held"), HasSubstr("under this incarnation"),
                     HasSubstr("empty data directory"))));
  world_.Pass(3s);
  EXPECT_EQ(StateOfN3(), NodeState::kDown) << "not even its heartbeats count";
}

// The memory of the machine may be put back with its disk.
TEST_F(PeerIncarnationsTest, ALogThatGetsShorterWithinAnIncarnationIsRefused) {
  PutSome();
  world_.SetFilter([](World::Sent& sent) {
    if (sent.from == kN3) sent.frame.log->synced = 1;
    return true;
  });
  world_.Pass(200ms);
  EXPECT_THAT(world_.CondemnedOf(kN3), Optional(HasSubstr("under this incarnation it held 1")));
}

TEST_F(PeerIncarnationsTest, ARestartAfterManyWritesIsNotRefused) {
  for (int i = 0; i < 3; ++i) {
    PutSome();
    world_.Restart(kN3);
    world_.Pass(1s);
    EXPECT_EQ(world_.CondemnedOf(kN3), std::nullopt);
    EXPECT_EQ(StateOfN3(), NodeState::kUp);
  }
}

TEST_F(PeerIncarnationsTest, ACopyOfARunningDiskIsRefusedAndTheOriginalGoesOn) {
  Frame of_copy;
  of_copy.envelope = world_.EnvelopeOf(kN3, kN1);
  of_copy.log = {.synced = 9, .at_opening = 1};
  ++of_copy.envelope.from_incarnation.counter;
  PutSome();
  world_.at(kN1).OnFrame(kN3, std::move(of_copy), world_.now());
  world_.Pass(1s);
  EXPECT_EQ(world_.CondemnedOf(kN3), std::nullopt);
  EXPECT_EQ(StateOfN3(), NodeState::kUp);
}

TEST_F(PeerIncarnationsTest, WhoSaysNothingOfItsLogIsJudgedByItsIncarnations) {
  PutSome();
  world_.SetFilter([](World::Sent& sent) {
    if (sent.from == kN3) sent.frame.log.reset();
    return true;
  });
  world_.Restart(kN3);
  world_.Pass(1s);
  EXPECT_EQ(world_.CondemnedOf(kN3), std::nullopt);
  EXPECT_EQ(StateOfN3(), NodeState::kUp);
}

TEST_F(PeerIncarnationsTest, NothingThatAnOlderDiskSaysCounts) {
  world_.Kill(kN3);
  world_.RollBack(kN3, 1);
  world_.Restart(kN3);
  world_.Pass(3s);
  EXPECT_EQ(StateOfN3(), NodeState::kDown) << "not even its heartbeats";
  EXPECT_EQ(world_.OutcomeOf(world_.Put(kN1, world_.KeyOf(kN1), "1")).substr(0, 7), "written");
}

TEST_F(PeerIncarnationsTest, WhatWasHeardIsRememberedAcrossARestart) {
  world_.Kill(kN3);
  world_.Restart(kN1);
  world_.Restart(kN2);
  world_.RollBack(kN3, 1);
  world_.Restart(kN3);
  EXPECT_NE(world_.CondemnedOf(kN3), std::nullopt);
}

TEST_F(PeerIncarnationsTest, FramesWaitUntilTheirIncarnationIsOnTheDisk) {
  world_.Kill(kN2);
  world_.HoldLog(kN1);
  world_.Restart(kN3);
  world_.Pass(2s);
  EXPECT_NE(StateOfN3(), NodeState::kUp) << "n1 has not heard it yet";
  world_.ReleaseLog(kN1);
  world_.Pass(1s);
  EXPECT_EQ(StateOfN3(), NodeState::kUp);
}

TEST_F(PeerIncarnationsTest, WhoSaysThatAnOlderIncarnationSupersedesIsNotBelieved) {
  Frame frame;
  frame.membership.superseded_by = Incarnation{.counter = 1, .nonce = 9};
  world_.Deliver(kN2, kN1, std::move(frame));
  EXPECT_EQ(world_.CondemnedOf(kN1), std::nullopt);
}

}  // namespace
}  // namespace kvd::node
