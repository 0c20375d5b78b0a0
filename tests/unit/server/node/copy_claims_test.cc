// The claims of copies: made and listed at any node, kept by the system group, and hidden from
// keys.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <variant>
#include <vector>

#include "server/node/cluster/copy_claim_table.h"
#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using ::testing::StartsWith;

constexpr Uuid kCopySource{{7}};
constexpr UnixMillis kClaimedAt = 1'800'000'000'000;

CopyClaim ClaimOfCopier(std::string copier, std::string prefix = "app/") {
  return {.prefix = std::move(prefix), .source = kCopySource, .copier = std::move(copier)};
}

TEST(CopyClaimTableTest, AClaimIsStoredWholeAndLapsesThirtySecondsFromItsTime) {
  CopyClaim claim = ClaimOfCopier("c\xff", std::string("a\0", 2));
  claim.upstream = {{Uuid{{8}}, claim.prefix + "b"}};
  CopyClaimTable table("", kClaimedAt);
  ASSERT_FALSE(table.Apply({claim}));
  const auto at = [&](UnixMillis now) {
    return CopyClaimTable(table.Encode(), now).Overlapping("");
  };
  claim.lapses_in = 1ms;
  EXPECT_THAT(at(kClaimedAt + 29'999).claims, ElementsAre(claim));
  EXPECT_THAT(at(kClaimedAt + 30'000).claims, IsEmpty());
  EXPECT_THAT(at(kClaimedAt - 1000).claims, SizeIs(1)) << "the next leader's time may be behind";
  EXPECT_THAT(at(kClaimedAt - 3'600'000).claims, IsEmpty()) << "the clocks were set back";
}

TEST(CopyClaimTableTest, AListHasOnlyWhatSharesKeysWithItsPrefix) {
  CopyClaim all = ClaimOfCopier("all", "");
  all.upstream = {{Uuid{{8}}, "a"}, {Uuid{{8}}, "other/"}, {Uuid{{9}}, "app/x"}};
  CopyClaimTable table("", kClaimedAt);
  for (const CopyClaim& claim : {all, ClaimOfCopier("in", "app/x"), ClaimOfCopier("out", "apq")}) {
    ASSERT_FALSE(table.Apply({claim}));
  }
  const CopyClaims found = table.Overlapping("app/");
  ASSERT_EQ(Show(found), "claims all in");
  EXPECT_THAT(found.claims[0].upstream, ElementsAre(all.upstream[0], all.upstream[2]));
}

TEST(CopyClaimTableTest, AFullTableTakesRenewalsAndReleasesOnly) {
  for (const auto& [prefix_bytes, fitting] : {std::pair{1U, 256}, std::pair{16'000U, 16}}) {
    const std::string prefix(prefix_bytes, 'p');
    CopyClaimTable table("", kClaimedAt);
    for (int i = 0; i < fitting; ++i) {
      ASSERT_FALSE(table.Apply({ClaimOfCopier(std::to_string(i), prefix)}));
    }
    const CopyClaim late = ClaimOfCopier("late", prefix);
    EXPECT_EQ(table.Apply({late}).value_or(Refusal()).reason, Reason::kOverloaded);
    EXPECT_FALSE(table.Apply({ClaimOfCopier("0", prefix)}));
    EXPECT_FALSE(CopyClaimTable(table.Encode(), kClaimedAt + 30'000).Apply({late}));
    EXPECT_FALSE(table.Apply({ClaimOfCopier("0", prefix), /*release=*/true}));
    EXPECT_FALSE(table.Apply({late}));
  }
}

class CopyClaimsTest : public ::testing::Test {
 protected:
  std::string Send(NodeId node, CopyClaim claim, bool release = false) {
    return world_.InTime(world_.Call(node, Administer{ClaimCopy{std::move(claim), release}}));
  }
  std::string Listed(NodeId node) {
    return world_.InTime(world_.Call(node, Administer{ListCopyClaims{"app/"}}));
  }
  [[nodiscard]] NodeId Leader() const { return *world_.ServerOf(topology::kSystemPartition); }
  [[nodiscard]] NodeId Other() const { return Leader() == kN5 ? kN4 : kN5; }

  World world_{World::Options{.nodes = 5}};
};

TEST_F(CopyClaimsTest, EveryNodeListsAClaimUntilItIsReleased) {
  EXPECT_EQ(Send(kN4, ClaimOfCopier("one")), "claims");
  EXPECT_EQ(Send(kN5, ClaimOfCopier("two")), "claims");
  for (const NodeId node : world_.nodes()) EXPECT_EQ(Listed(node), "claims one two");
  EXPECT_EQ(Send(kN1, ClaimOfCopier("one"), /*release=*/true), "claims");
  EXPECT_EQ(Send(kN1, ClaimOfCopier("two", "app/x"), /*release=*/true), "claims");
  EXPECT_EQ(Listed(kN2), "claims two");
}

TEST_F(CopyClaimsTest, AClaimLapsesUnlessItIsRenewed) {
  (void)Send(kN1, ClaimOfCopier("dead"));
  (void)Send(kN1, ClaimOfCopier("alive"));
  world_.Pass(28s);
  (void)Send(kN2, ClaimOfCopier("alive"));
  EXPECT_EQ(Listed(kN3), "claims dead alive");
  world_.Pass(3s);
  EXPECT_EQ(Listed(kN3), "claims alive");
}

TEST_F(CopyClaimsTest, TheWrongClockOfTheLeaderLetsNoClaimLapse) {
  const NodeId leader = Leader();
  (void)Send(kN1, ClaimOfCopier("one"));
  world_.SetWallClock(leader, 5h);
  world_.Restart(leader);
  (void)world_.PassUntil([&] { return world_.ServerOf(topology::kSystemPartition) == leader; });
  EXPECT_EQ(Listed(leader), "claims one");
}

TEST_F(CopyClaimsTest, ClaimsOutliveTheirLeaderAndACrowdLosesNone) {
  const NodeId leader = Leader();
  const NodeId other = Other();
  (void)Send(other, ClaimOfCopier("first"));
  world_.HoldLog(leader);
  std::vector<CallId> calls;
  for (int i = 0; i < 150; ++i) {
    calls.push_back(world_.Call(other, Administer{ClaimCopy{ClaimOfCopier(std::to_string(i))}}));
  }
  world_.Kill(leader);
  for (const CallId call : calls) ASSERT_EQ(world_.InTime(call), "claims");
  const CallId list = world_.Call(other, Administer{ListCopyClaims{}});
  (void)world_.Await(list);
  EXPECT_THAT(std::get<CopyClaims>(world_.ResultOf(list)).claims, SizeIs(151));
}

TEST_F(CopyClaimsTest, ALeaderThatIsCutOffListsNothing) {
  const NodeId leader = Leader();
  world_.Isolate(leader);
  EXPECT_THAT(Listed(leader), StartsWith("NO_MAJORITY"));
  world_.Heal();
  world_.Pass(2s);
  EXPECT_EQ(Listed(leader), "claims");
  EXPECT_TRUE(world_.at(leader).IsIdle());
}

TEST_F(CopyClaimsTest, AClaimIsNoKey) {
  (void)Send(kN1, ClaimOfCopier("one", ""));
  EXPECT_EQ(world_.InTime(world_.Get(kN1, std::string(kCopyClaimsKey))), "absent");
  EXPECT_EQ(world_.InTime(world_.Call(kN1, Scan{})), "page");
  EXPECT_EQ(world_.at(Leader()).replicas()->CountKeys(), 0U);
}

TEST_F(CopyClaimsTest, AMalformedClaimIsRefused) {
  CopyClaim outside = ClaimOfCopier("one");
  outside.upstream = {{kCopySource, "a"}};
  CopyClaim crowded = ClaimOfCopier("one");
  crowded.upstream.assign(1000, {kCopySource, "app/"});
  for (const CopyClaim& claim : {outside, crowded, ClaimOfCopier(std::string(257, 'c')),
                                 ClaimOfCopier("one", std::string(16'385, 'p'))}) {
    EXPECT_THAT(Send(kN1, claim), StartsWith("BAD_REQUEST"));
  }
}

}  // namespace
}  // namespace kvd::node
