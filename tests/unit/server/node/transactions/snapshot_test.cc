// Snapshots: some ranges at one moment, in any number of pages.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <variant>
#include <vector>

#include "tests/unit/server/node/transactions/ranging.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class RangeSnapshotTest : public Ranging {
 protected:
  explicit RangeSnapshotTest(const World::Options& options = {}) : Ranging(options) {
    ExpectWritten(Transact({Set(ra_, "a"), Set(rb_, "b")}));
  }

  std::string ReleaseSnapshot(const SnapshotToken& token) {
    const RangeRead read{.ranges = {{token.ranges.front(), {}, token.cluster}},
                         .release = token.id};
    return world_.InTime(world_.Call(kN2, read));
  }
};

TEST_F(RangeSnapshotTest, EachPageIsOfTheMomentOfTheCallAtAnyNodeAndInBothDirections) {
  const std::string token = TakeSnapshot();
  ExpectWritten(Transact({Set(ra_, "new"), {.key = rb_, .action = KeyWrite::Action::kDelete}}));
  PutNow("r/c");
  ScanRequest request{
      .prefix = "r/", .limit = 1, .direction = Direction::kReverse, .snapshot_token = token};
  const auto first = std::get<ScanPage>(ScanNow(request, kN1));
  EXPECT_TRUE(first.is_of_snapshot);
  EXPECT_EQ(first.entries.at(0).value, "b");
  request.after = first.next;
  EXPECT_EQ(ValuesOf(request, kN2), " a");
  EXPECT_EQ(ValuesIn(token), " a b");
  const Result count =
      ScanNow({.prefix = "r/b", .want = ScanWant::kCount, .snapshot_token = token});
  EXPECT_EQ(std::get<ScanPage>(count).count, 1U);
}

TEST_F(RangeSnapshotTest, NothingIsLogged) {
  world_.Pass(12s);
  const uint64_t batches = world_.BatchesOf(kN1);
  EXPECT_EQ(ValuesIn(TakeSnapshot()), " a b");
  EXPECT_EQ(world_.BatchesOf(kN1), batches);
}

TEST_F(RangeSnapshotTest, ItWaitsForACommittedTransaction) {
  Lose<partition::Finish, Ask>();
  ExpectWritten(Transact({Set(ra_, "new"), Set(rb_, "new")}));
  const CallId snapshot = AskForSnapshot();
  EXPECT_EQ(world_.AnswerTo(snapshot), nullptr);
  LoseNothing();
  EXPECT_EQ(ValuesIn(TokenOf(snapshot)), " new new");
}

TEST_F(RangeSnapshotTest, OnlyWritersOfItsRangesWaitAndOnlyBrieflyIfItsNodeDies) {
  const std::string fresh = KeyAt(kN1, "r/new");
  Lose<Release>();
  (void)AskForSnapshot();
  world_.Kill(kN3);
  const CallId inside = world_.Put(kN1, fresh, "v");
  EXPECT_EQ(world_.AnswerTo(inside), nullptr);
  const std::string beside = world_.KeyIn(world_.PartitionOfKey(fresh));
  for (const std::string& key : {beside, KeyAt(kN1, "r."), KeyAt(kN1, "r0")})
    EXPECT_THAT(world_.OutcomeOf(world_.Put(kN1, key, "v")), StartsWith("written"));
  EXPECT_THAT(world_.OutcomeOf(Transact({Set(beside, "w"), Set(b_, "w")}, std::nullopt, kN1)),
              StartsWith("written"));
  EXPECT_THAT(world_.OutcomeOf(world_.Get(kN1, ra_)), StartsWith("found"));
  EXPECT_EQ(Locks().waiters, 1U);
  EXPECT_LT(world_.Await(inside), 500ms);
  ExpectWritten(inside);
}

TEST_F(RangeSnapshotTest, ARoundThatAWriterHasBrokenIsRepeated) {
  Delay<RangeHold>(kN3, kN2);
  const CallId snapshot = AskForSnapshot();
  PutNow(ra_, "first");
  PutNow(rb_, "second");
  SendDelayed(kN3, kN2);
  EXPECT_EQ(ValuesIn(TokenOf(snapshot)), " first second");
}

TEST_F(RangeSnapshotTest, AKeyThatHasExpiredBeforeIsAbsentAndOneThatExpiresLaterStays) {
  PutWithTtl(ra_, 50);
  PutWithTtl(rb_, 2000);
  world_.Pass(100ms);
  const std::string token = TakeSnapshot();
  world_.Pass(5s);
  EXPECT_EQ(Show(ScanNow({.prefix = "r/", .snapshot_token = token})), "page " + rb_);
}

TEST_F(RangeSnapshotTest, ATagNeedsOnlyItsOwnPartition) {
  const std::string tag = "{" + a_ + "}";
  PutNow(tag + "1", "old");
  Lose<RangeHold>();
  const std::string token = TokenOf(AskForSnapshot({tag}, kN1));
  PutNow(tag + "1", "new");
  EXPECT_EQ(ValuesIn(token, tag), " old");
  EXPECT_EQ(ValuesOf({.prefix = tag, .partition = participant_, .snapshot_token = token}), "");
}

TEST_F(RangeSnapshotTest, AScanMayJoinAdjacentRangesButNotLeaveThem) {
  const std::string token = TokenOf(AskForSnapshot({"r/b", "r/a", "s"}));
  EXPECT_EQ(ValuesOf({.start = "r/a", .end = "r/c", .snapshot_token = token}), " a b");
  for (const char* prefix : {"r/", "", "r/c"})
    EXPECT_THAT(ValuesIn(token, prefix), HasSubstr("leaves the ranges of its snapshot"));
  EXPECT_THAT(ValuesOf({.prefix = "s", .stale = true, .snapshot_token = token}),
              HasSubstr("cannot be stale"));
}

TEST_F(RangeSnapshotTest, ARangeWithoutRoomForAKeyHasAnEmptyPage) {
  const std::string token = TokenOf(world_.Call(kN3, RangeRead{.ranges = {{{"k", "k"}}}}));
  const Result page = ScanNow({.start = "k", .end = "k", .snapshot_token = token});
  EXPECT_TRUE(std::get<ScanPage>(page).is_of_snapshot);
}

TEST_F(RangeSnapshotTest, NoRangeAndSeventeenAreRefused) {
  EXPECT_THAT(world_.InTime(AskForSnapshot({})), StartsWith("BAD_REQUEST"));
  EXPECT_EQ(world_.InTime(AskForSnapshot(std::vector<std::string>(16, "r/"))), "snapshot");
  EXPECT_THAT(world_.InTime(AskForSnapshot(std::vector<std::string>(17, "r/"))),
              HasSubstr("more than 16 ranges"));
}

TEST_F(RangeSnapshotTest, ATokenThatIsDamagedOrOfAnotherClusterIsRefused) {
  const auto is_refused = AllOf(StartsWith("BAD_REQUEST"), HasSubstr("damaged, or of another"));
  const std::string token = TakeSnapshot();
  for (size_t i = 0; i < token.size(); ++i) {
    std::string damaged = token;
    damaged[i] ^= 1;
    EXPECT_THAT(ValuesIn(damaged), is_refused) << i;
    EXPECT_THAT(ValuesIn(token.substr(i) + "x"), is_refused) << i;
  }
  EXPECT_THAT(ValuesIn(EncodeStamp(Unchanged())), is_refused);
  SnapshotToken foreign = DecodeSnapshotToken(token).value();
  foreign.cluster += 2;
  EXPECT_THAT(ValuesIn(EncodeSnapshotToken(foreign)), is_refused);
  EXPECT_THAT(ReleaseSnapshot(foreign), is_refused);
  EXPECT_THAT(Renew(EncodeSnapshotToken(foreign)), is_refused);
  EXPECT_EQ(ValuesIn(token), " a b");
}

TEST_F(RangeSnapshotTest, AReleasedOneIsLostAtAllNodesAndMayBeReleasedAgain) {
  const std::string token = TakeSnapshot();
  for (int i = 0; i < 2; ++i)
    EXPECT_EQ(ReleaseSnapshot(DecodeSnapshotToken(token).value()), "ranges");
  for (const std::string& key : {ra_, rb_}) {
    EXPECT_THAT(
        ValuesOf(
            {.prefix = "r/", .partition = world_.PartitionOfKey(key), .snapshot_token = token}),
        StartsWith("NOT_FOUND"));
  }
}

TEST_F(RangeSnapshotTest, ItLastsAMinuteAfterItsLastPageOrRenewal) {
  const std::string forgotten = TakeSnapshot();
  const std::string read = TakeSnapshot();
  const std::string renewed = TakeSnapshot();
  for (int i = 1; i <= 13; ++i) {
    world_.Pass(50s);
    EXPECT_EQ(ValuesIn(read), " a b");
    EXPECT_EQ(Renew(renewed), "ranges");
    if (i == 2) {
      EXPECT_EQ(Renew(forgotten), "ranges");
      EXPECT_THAT(ValuesIn(forgotten), StartsWith("NOT_FOUND"));
    }
  }
  EXPECT_EQ(ValuesIn(renewed), " a b");
  world_.Pass(61s);
  EXPECT_THAT(ValuesIn(read), AllOf(StartsWith("NOT_FOUND"), HasSubstr("take a new one")));
}

TEST_F(RangeSnapshotTest, AfterAHandoverPagesGoToTheFormerOwners) {
  const std::string token = TakeSnapshot();
  HandAllOverTo(kN3);
  ExpectWritten(Transact({Set(ra_, "new"), Set(rb_, "new")}));
  for (const NodeId node : world_.nodes())
    EXPECT_EQ(ValuesOf({.prefix = "r/", .snapshot_token = token}, node), " a b") << node.value;
}

TEST_F(RangeSnapshotTest, APageReachesItsOwnerThroughARelay) {
  const std::string token = TakeSnapshot();
  world_.Cut(kN3, kN1);
  world_.Pass(3s);
  EXPECT_EQ(ValuesIn(token), " a b");
}

TEST_F(RangeSnapshotTest, AnOwnerThatDiesBetweenTwoPagesLosesIt) {
  ScanRequest request{.prefix = "r/", .limit = 1, .snapshot_token = TakeSnapshot()};
  request.after = std::get<ScanPage>(ScanNow(request)).next;
  world_.Kill(kN2);
  EXPECT_THAT(ValuesOf(request), AllOf(StartsWith("NOT_FOUND"), HasSubstr("snapshot is lost")));
  EXPECT_EQ(ValuesIn(TakeSnapshot()), " a b");
}

TEST_F(RangeSnapshotTest, ANodeThatIsCutOffGivesNone) {
  world_.Isolate(kN1);
  EXPECT_THAT(world_.InTime(AskForSnapshot({"{" + a_ + "}"}, kN1)), StartsWith("NO_MAJORITY"));
  EXPECT_THAT(world_.InTime(AskForSnapshot({"r/"}, kN1)), StartsWith("NO_MAJORITY"));
}

// Each node has memory for about 160 snapshots.
class CrowdedSnapshotsTest : public RangeSnapshotTest {
 protected:
  CrowdedSnapshotsTest() : RangeSnapshotTest({.limits = {.max_inflight_bytes = 1U << 20U}}) {}
};

TEST_F(CrowdedSnapshotsTest, AbandonedOnesRefuseNobodyAndDisplaceNeitherACutNorOneThatIsRead) {
  const CallId cut = world_.Call(kN3, Cut{});
  ASSERT_EQ(world_.InTime(cut), "cut");
  const std::string read = TakeSnapshot();
  const std::string abandoned = TakeSnapshot();
  PutNow(ra_, "new");
  const PartitionId of_rb = world_.PartitionOfKey(rb_);
  for (int i = 0; i < 400; ++i) {
    (void)TakeSnapshot();
    world_.Pass(5ms);
    // Like a backup, this reader asks for one partition at a time, so n1 serves none of its pages.
    if (i % 10 != 0) continue;
    ASSERT_EQ(ValuesOf({.prefix = "r/", .partition = of_rb, .snapshot_token = read}), " b") << i;
  }
  EXPECT_EQ(ValuesIn(read), " a b");
  EXPECT_THAT(ValuesIn(abandoned), AllOf(StartsWith("NOT_FOUND"), HasSubstr("displaced")));
  EXPECT_EQ(ValuesIn(TakeSnapshot()), " new b");
  EXPECT_EQ(world_.InTime(AskForSnapshot({"{t}"})), "snapshot");
  const std::string of_cut = std::get<CutTokens>(world_.ResultOf(cut)).tokens.at(of_rb.value);
  EXPECT_EQ(ValuesOf({.partition = of_rb, .backup = BackupQuery{}, .cut = of_cut}), " b");

  const Counts counts = world_.at(kN1).CountsAt(world_.now());
  EXPECT_GT(counts.range_snapshots, 100U);
  EXPECT_GT(counts.range_snapshots_displaced, 100U);
  EXPECT_LE(counts.range_snapshot_bytes, 512U << 10U);
  const std::vector<Incident> incidents =
      world_.at(kN1).ViewCluster(world_.now()).nodes.at(0).load.value().incidents;
  EXPECT_EQ(incidents.at(0).kind, Incident::Kind::kSnapshotLimit);
}

}  // namespace
}  // namespace kvd::node
