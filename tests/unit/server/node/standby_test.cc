// A cluster of three nodes, all of whose keys become a standby of the cluster "east".

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>

#include "common/reserved_keys.h"
#include "tests/unit/server/node/appends.h"
#include "tests/unit/server/node/transactions/transacting.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class StandbyTest : public Transacting {
 protected:
  static constexpr uint64_t kIdOfCopy = 7;

  StandbyTest() { world_.Pass(1s); }

  static Administer SetOfAllKeys(bool is_promoted) {
    return Administer{SetStandby{Standby{"", kIdOfCopy, Uuid{{1}}, "east", is_promoted}}};
  }
  uint32_t Confirmed() {
    uint32_t least = ~0U;
    for (const NodeView& node : world_.at(kN1).ViewCluster(world_.now()).nodes) {
      least = std::min(least, node.load ? node.load->standby_revision : 0U);
    }
    return least;
  }
  void BeginStandby() {
    ASSERT_EQ(world_.InTime(world_.Call(kN2, SetOfAllKeys(false))), "written 1");
    world_.PassUntil([this] { return Confirmed() == 1; });
  }
  void PromoteStandby() {
    ASSERT_EQ(world_.InTime(world_.Call(kN2, SetOfAllKeys(true))), "written 2");
    world_.PassUntil([this] { return Confirmed() == 2; });
  }
  CallId PutAsCopy(const KeyWrite& write) {
    return world_.Call(kN3, Command{.mutation = write, .copy_id = kIdOfCopy}, 10s);
  }
  std::string ProgressAfter(std::optional<UnixMillis> report, const std::string& prefix = "") {
    return world_.InTime(world_.Call(kN3, Administer{StandbyProgress{prefix, kIdOfCopy, report}}));
  }
  std::string ReportNumbered(uint64_t sequence, UnixMillis complete_at, bool is_mid_update) {
    const StandbyProgress report{"", kIdOfCopy, complete_at, sequence, is_mid_update};
    return world_.InTime(world_.Call(kN3, Administer{report}));
  }
  std::string PauseCopy(Duration duration) {
    const StandbyProgress pause{.prefix = "", .copy_id = kIdOfCopy, .pause = duration};
    return world_.InTime(world_.Call(kN2, Administer{pause}));
  }
  void ExpectReadOnly(CallId call) {
    EXPECT_THAT(world_.InTime(call), HasSubstr("read-only standby of the cluster \"east\""));
  }
  void ExpectBarred(CallId call) {
    EXPECT_THAT(world_.InTime(call), StartsWith("PERMISSION_DENIED: the standby was promoted"));
  }
};

TEST_F(StandbyTest, OnlyTheCopyWritesUntilThePromotionAndThenOnlyOthers) {
  EXPECT_THAT(world_.InTime(PutAsCopy(Set(a_, "early"))), StartsWith("OVERLOADED"));
  BeginStandby();
  ExpectWritten(PutAsCopy(Set(a_, "copied")));
  ExpectReadOnly(world_.Delete(kN1, a_));
  ExpectReadOnly(world_.Increment(kN3, b_));
  ExpectReadOnly(SetBoth("v"));
  EXPECT_EQ(world_.InTime(ReadBoth()), "values copied -");
  PromoteStandby();
  ExpectWritten(SetBoth("new"));
  ExpectBarred(PutAsCopy(Set(a_, "late")));
}

TEST_F(StandbyTest, AStandbyOfOnlyTheEventsOfALogRefusesItsAppends) {
  const Standby standby{"{t}/", kIdOfCopy, Uuid{{1}}, "east"};
  ExpectWritten(world_.Call(kN2, Administer{SetStandby{standby}}));
  world_.PassUntil([this] { return Confirmed() == 1; });
  ExpectReadOnly(Transact({AppendOf("{t}", {"v"})}));
  ExpectWritten(Transact({AppendOf("{t}x", {"v"})}));
}

TEST_F(StandbyTest, ChecksMessagesAndExpiryPass) {
  BeginStandby();
  KeyWrite expiring = Set(a_, "v");
  expiring.lifetime = {.kind = partition::Lifetime::Kind::kTtl, .ms = 1000};
  ExpectWritten(PutAsCopy(expiring));
  const KeyWrite check{.key = a_, .action = KeyWrite::Action::kCheck, .if_exists = true};
  ExpectWritten(Transact({Set(std::string(kMessagePrefix) + "1", "v"), check}));
  world_.Pass(2s);
  EXPECT_EQ(world_.InTime(world_.Get(kN3, a_)), "absent");
}

TEST_F(StandbyTest, ADecidedTransactionEndsAndAWriteThatWaitedForItIsJudgedAgain) {
  CommitUnfinished("decided");
  const CallId waiting = world_.Put(kN3, b_, "waited", 10s);
  BeginStandby();
  LoseNothing();
  ExpectReadOnly(waiting);
  EXPECT_EQ(world_.InTime(ReadBoth()), "values decided decided");
}

TEST_F(StandbyTest, ANodeThatLacksThePromotionDoesNotConfirmItAndLetsNoCopyThrough) {
  BeginStandby();
  world_.SetFilter([](World::Sent& sent) {
    if (sent.to == kN3) sent.frame.membership.topology.clear();
    return true;
  });
  ASSERT_EQ(world_.InTime(world_.Call(kN2, SetOfAllKeys(true))), "written 2");
  world_.Pass(1s);
  EXPECT_EQ(Confirmed(), 1U);
  ExpectBarred(PutAsCopy(Set(a_, "forwarded")));
  const CallId own = PutAsCopy(Set(world_.KeyOf(kN3), "own"));
  world_.Pass(200ms);
  LoseNothing();
  ExpectBarred(own);
}

TEST_F(StandbyTest, ACopysWriteThatWaitedForALockAlsoWaitsForAPromotionThatItsOwnerHasHeardOf) {
  const std::string key = world_.KeyOf(kN3);
  Lose<partition::Finish, Ask>();
  ExpectWritten(Transact({Set(a_, "decided"), Set(key, "decided")}));
  BeginStandby();
  const CallId waiting = PutAsCopy(Set(key, "late"));
  bool stays_locked = true;
  world_.SetFilter([&stays_locked](World::Sent& sent) {
    if (sent.to == kN3) sent.frame.membership.topology.clear();
    std::erase_if(sent.frame.forwards, [&stays_locked](const Forward& forward) {
      return stays_locked && std::holds_alternative<Errand>(forward.operation);
    });
    return true;
  });
  EXPECT_EQ(world_.InTime(world_.Call(kN2, SetOfAllKeys(true))), "written 2");
  world_.Pass(200ms);
  stays_locked = false;
  AwaitUnlocked();
  world_.Pass(100ms);
  LoseNothing();
  ExpectBarred(waiting);
}

TEST_F(StandbyTest, ANodeConfirmsOnlyWhatAllItsShardsHave) {
  BeginStandby();
  const ClusterView behind = world_.at(kN1).ViewCluster(world_.now());
  PromoteStandby();
  ClusterView view = world_.at(kN1).ViewCluster(world_.now());
  Merge(view, behind);
  EXPECT_EQ(view.nodes[0].load->standby_revision, 1U);
}

TEST_F(StandbyTest, TwoPromotionsAtOnceAreOne) {
  BeginStandby();
  world_.HoldNetwork();
  const CallId first = world_.Call(kN2, SetOfAllKeys(true));
  const CallId second = world_.Call(kN3, SetOfAllKeys(true));
  world_.ReleaseNetwork();
  EXPECT_EQ(world_.InTime(first), "written 2");
  EXPECT_EQ(world_.InTime(second), "written 2");
}

TEST_F(StandbyTest, ItAndItsProgressOutliveRestartsAndTheCopy) {
  EXPECT_THAT(ProgressAfter(5), StartsWith("NOT_FOUND"));
  BeginStandby();
  EXPECT_EQ(ProgressAfter(std::nullopt), "complete at 0");
  EXPECT_EQ(ProgressAfter(5), "complete at 5");
  EXPECT_THAT(ProgressAfter(6, "other/"), StartsWith("NOT_FOUND"));
  for (const NodeId node : {kN1, kN2, kN3}) world_.Restart(node);
  world_.Pass(CopyClaim::kLifetime + 1s);
  ExpectReadOnly(world_.Put(kN3, a_, "v"));
  PromoteStandby();
  EXPECT_THAT(ProgressAfter(6), StartsWith("PERMISSION_DENIED"));
  EXPECT_EQ(ProgressAfter(std::nullopt), "complete at 5");
}

TEST_F(StandbyTest, TheNoteOfAnUpdateOutlivesRestartsAndADelayedReport) {
  BeginStandby();
  EXPECT_EQ(ReportNumbered(2, 5, /*is_mid_update=*/true), "complete at 5, mid-update");
  for (const NodeId node : {kN1, kN2, kN3}) world_.Restart(node);
  world_.Pass(CopyClaim::kLifetime + 1s);
  EXPECT_EQ(ReportNumbered(1, 4, /*is_mid_update=*/false), "complete at 5, mid-update");
  EXPECT_EQ(ReportNumbered(3, 6, /*is_mid_update=*/false), "complete at 6");
  EXPECT_EQ(ProgressAfter(7), "complete at 7") << "the copies of 0.13.0 number no report";
}

TEST_F(StandbyTest, APausedCopyFinishesItsUpdateButBeginsNoOther) {
  BeginStandby();
  ASSERT_EQ(ReportNumbered(1, 5, /*is_mid_update=*/true), "complete at 5, mid-update");
  EXPECT_EQ(PauseCopy(1min), "complete at 5, mid-update, paused");
  EXPECT_EQ(ReportNumbered(2, 6, /*is_mid_update=*/false), "complete at 6, paused");
  EXPECT_EQ(ReportNumbered(3, 6, /*is_mid_update=*/true), "complete at 6, paused");
  EXPECT_EQ(PauseCopy(0s), "complete at 6");
  EXPECT_EQ(ReportNumbered(4, 6, /*is_mid_update=*/true), "complete at 6, mid-update");
}

TEST_F(StandbyTest, APauseEndsByItselfUnlessItIsRenewed) {
  BeginStandby();
  EXPECT_THAT(PauseCopy(61s), StartsWith("BAD_REQUEST"));
  for (int renewal = 0; renewal < 2; ++renewal) {
    EXPECT_EQ(PauseCopy(10s), "complete at 0, paused");
    world_.Pass(6s);
  }
  EXPECT_EQ(ProgressAfter(std::nullopt), "complete at 0, paused");
  world_.Pass(6s);
  EXPECT_EQ(ProgressAfter(std::nullopt), "complete at 0");
}

TEST(HalfUpgradedStandbyTest, ItKeepsOnlyTheTimeOfAReport) {
  World world(World::Options{.partitions = 2, .old_nodes = 1});
  world.Pass(1s);
  const auto ask = [&](const Administer& asked) { return world.InTime(world.Call(kN2, asked)); };
  ASSERT_EQ(ask({SetStandby{Standby{"", 7, Uuid{{1}}, "east"}}}), "written 1");
  EXPECT_EQ(ask({StandbyProgress{.prefix = "", .copy_id = 7, .pause = 10s}}), "written 0");
  EXPECT_EQ(ask({StandbyProgress{"", 7, UnixMillis{5}, 2, true}}), "written 5");
  EXPECT_EQ(ask({StandbyProgress{"", 7, UnixMillis{6}, 1, false}}), "written 6");
}

TEST_F(StandbyTest, ItNeedsACopyASourceAndAShortPrefix) {
  for (const Standby& bad :
       {Standby{"", 0, Uuid{{1}}}, Standby{"", 1}, Standby{std::string(1025, 'p'), 1, Uuid{{1}}}}) {
    const CallId call = world_.Call(kN1, Administer{SetStandby{bad}});
    EXPECT_THAT(world_.InTime(call), StartsWith("BAD_REQUEST"));
  }
}

}  // namespace
}  // namespace kvd::node
