// When a copy claims its target and may write, and which copies form a loop.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "client/kvctl/replicate/copy_claim_rules.h"

namespace kvd::kvctl {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr Uuid kSiteA{{1}};
constexpr Uuid kSiteB{{2}};
constexpr Uuid kSiteC{{3}};
constexpr Uuid kSiteD{{4}};

// A copy of app/ from A to B.
class CopyClaimRulesTest : public ::testing::Test {
 protected:
  void Begin() {
    ASSERT_TRUE(rules_.OnLooked({}, 0s).ok());
    rules_.OnRenewed(0s, 0s);
    ASSERT_TRUE(rules_.OnLooked({}, 0s).ok());
  }

  CopyClaimRules rules_{{.prefix = "app/", .source = kSiteA, .copier = "here"}, kSiteB};
};

TEST_F(CopyClaimRulesTest, ACopyLooksThenClaimsThenLooksAgainBeforeItWrites) {
  EXPECT_FALSE(rules_.IsRenewalDue(0s));
  ASSERT_TRUE(rules_.OnLooked({}, 0s).ok());
  EXPECT_FALSE(rules_.MayWrite(0s));
  EXPECT_TRUE(rules_.IsRenewalDue(0s));
  rules_.OnRenewed(0s, 0s);
  EXPECT_FALSE(rules_.MayWrite(0s));
  ASSERT_TRUE(rules_.OnLooked({}, 0s).ok());
  EXPECT_TRUE(rules_.MayWrite(0s));
  EXPECT_FALSE(rules_.IsRenewalDue(4s));
}

TEST_F(CopyClaimRulesTest, ACopyThatRenewsInTimeGoesOnWithoutAnotherLook) {
  Begin();
  for (Duration now = 5s; now < 100s; now += 5s) {
    ASSERT_TRUE(rules_.IsRenewalDue(now));
    rules_.OnRenewed(now, now + 1s);
    ASSERT_TRUE(rules_.MayWrite(now + 1s));
  }
}

TEST_F(CopyClaimRulesTest, AfterASuspendACopyBeginsAnew) {
  Begin();
  EXPECT_TRUE(rules_.MayWrite(14s));
  EXPECT_FALSE(rules_.MayWrite(15s));
  EXPECT_FALSE(rules_.IsRenewalDue(1h)) << "a copy that has begun meanwhile would see the claim";
  ASSERT_TRUE(rules_.OnLooked({}, 1h).ok());
  EXPECT_FALSE(rules_.MayWrite(1h));
  rules_.OnRenewed(1h, 1h);
  EXPECT_FALSE(rules_.MayWrite(1h));
  ASSERT_TRUE(rules_.OnLooked({}, 1h).ok());
  EXPECT_TRUE(rules_.MayWrite(1h));
}

TEST_F(CopyClaimRulesTest, ARenewalThatIsAnsweredLateMayHaveFollowedALapse) {
  Begin();
  rules_.OnRenewed(14s, 16s);
  EXPECT_FALSE(rules_.MayWrite(16s));
}

TEST_F(CopyClaimRulesTest, ACopyInTheOtherDirectionIsNamed) {
  Begin();
  const Result<> looked = rules_.OnLooked(
      {{.prefix = "", .source = kSiteB, .copier = "there:/s\x1b", .lapses_in = 26'500ms}}, 1s);
  ASSERT_FALSE(looked.ok());
  EXPECT_EQ(looked.exit_code(), ExitCode::kUnsafe);
  EXPECT_EQ(looked.status().reason, "COPY_LOOP");
  EXPECT_THAT(
      looked.status().message,
      HasSubstr(R"(another copy, "there:/s\x1b", brings the keys of "app/" from the target)"));
  EXPECT_THAT(looked.status().message, HasSubstr("wait 27 s"));
  EXPECT_FALSE(rules_.MayWrite(1s));
}

TEST_F(CopyClaimRulesTest, ALoopThroughOtherClustersIsFound) {
  const Result<> looked =
      rules_.OnLooked({{.prefix = "a", .source = kSiteC, .upstream = {{kSiteB, "app/x"}}}}, 0s);
  ASSERT_FALSE(looked.ok());
  EXPECT_THAT(looked.status().message,
              HasSubstr("\"app/x\" to the source from the cluster " + kSiteC.ToString()));
}

TEST_F(CopyClaimRulesTest, AChainIsPassedOnAtOnceWithTheKeysThatItBrings) {
  Begin();
  const std::vector<CopyClaim> chain = {
      {.prefix = "", .source = kSiteC, .upstream = {{kSiteD, "app/d"}}}};
  ASSERT_TRUE(rules_.OnLooked(chain, 1s).ok());
  EXPECT_THAT(rules_.claim().upstream, ElementsAre(CopyClaim::Upstream{kSiteC, "app/"},
                                                   CopyClaim::Upstream{kSiteD, "app/d"}));
  EXPECT_TRUE(rules_.MayWrite(1s));
  EXPECT_TRUE(rules_.IsRenewalDue(1s));
  rules_.OnRenewed(1s, 1s);
  ASSERT_TRUE(rules_.OnLooked(chain, 2s).ok());
  EXPECT_FALSE(rules_.IsRenewalDue(2s));
  ASSERT_TRUE(rules_.OnLooked({}, 3s).ok());
  EXPECT_TRUE(rules_.claim().upstream.empty());
  EXPECT_TRUE(rules_.IsRenewalDue(3s));
}

TEST_F(CopyClaimRulesTest, AClaimStaysWithinItsLimit) {
  std::vector<CopyClaim> many;
  for (const char letter : std::string("abcdefgh")) {
    many.push_back({.prefix = "app/" + std::string(4000, letter), .source = kSiteC});
  }
  ASSERT_TRUE(rules_.OnLooked(many, 0s).ok());
  EXPECT_EQ(rules_.claim().upstream.size(), 4U);
}

}  // namespace
}  // namespace kvd::kvctl
