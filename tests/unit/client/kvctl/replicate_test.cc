// The pure parts of kvctl replicate: the sweep, the lag and the state file.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <set>
#include <string>

#include "client/kvctl/replicate/copy_report.h"
#include "client/kvctl/replicate/copy_state.h"
#include "client/kvctl/replicate/sweep.h"

namespace kvd::kvctl {
namespace {

using ::testing::HasSubstr;

// The keys of "a" to "f" whose bit is set.
std::set<std::string> KeysOfBits(unsigned bits) {
  std::set<std::string> keys;
  for (int bit = 0; bit < 6; ++bit) {
    if ((bits >> bit & 1U) != 0) keys.emplace(1, static_cast<char>('a' + bit));
  }
  return keys;
}

SweepPage TwoKeysBehind(const std::set<std::string>& keys, const std::string& behind) {
  SweepPage page;
  auto it = keys.upper_bound(behind);
  for (; it != keys.end() && page.keys.size() < 2; ++it) page.keys.push_back(*it);
  page.is_last = it == keys.end();
  return page;
}

TEST(SweepTest, ExactlyTheKeysThatTheSourceLacksAreDeletedWhereverPagesEnd) {
  for (unsigned of_source = 0; of_source < 64; ++of_source) {
    for (unsigned of_target = 0; of_target < 64; ++of_target) {
      const std::set<std::string> source = KeysOfBits(of_source);
      std::set<std::string> target = KeysOfBits(of_target);
      for (SweepStep step{.behind = ""}; step.behind;) {
        step =
            ComparePages(TwoKeysBehind(source, *step.behind), TwoKeysBehind(target, *step.behind));
        for (const std::string& key : step.surplus) target.erase(key);
      }
      ASSERT_EQ(target, KeysOfBits(of_source & of_target)) << of_source << " " << of_target;
    }
  }
}

TEST(CopyLagTest, TheLagIsTheSourcesTimeSinceTheLastCopiedUpdate) {
  using std::chrono::seconds;
  CopyLag lag;
  lag.OnSourceTime(100'000, seconds(1));
  lag.OnCopied(40'000, seconds(1));
  EXPECT_EQ(lag.At(seconds(1)), seconds(60));
  lag.OnCopied(0, seconds(2));
  EXPECT_EQ(lag.At(seconds(5)), seconds(64));
  lag.OnCopied(104'000, seconds(5));
  EXPECT_EQ(lag.At(seconds(5)), seconds(0));
}

TEST(CopyLagTest, TheLagGrowsWithoutTheSourcesClockAndBeforeTheFirstCopy) {
  using std::chrono::seconds;
  CopyLag lag;
  EXPECT_EQ(lag.At(seconds(7)), seconds(7));
  lag.OnCopied(40'000, seconds(7));
  EXPECT_EQ(lag.At(seconds(10)), seconds(3));
}

TEST(CopyReportTest, NoPrefixBreaksTheFileOfMetrics) {
  const std::string labels = CopyLabels("a\"\n", "h:1");
  EXPECT_THAT(CopyMetrics({.lag = std::chrono::milliseconds(1500)}, labels, 0),
              HasSubstr("\n"
                        R"(kvd_replicate_lag_seconds{prefix="a\"\\x0a",target="h:1"} 1.5)"
                        "\n"));
}

TEST(CopyStateTest, AStateIsReadAsItWasWrittenAndNothingElseIs) {
  const CopyState state{.source = {{1}},
                        .target = {{2}},
                        .prefix = "\xff",
                        .token = std::string(2, '\0'),
                        .as_of_ms = 3,
                        .needs_sweep = false};
  const std::string text = CopyStateText(state);
  EXPECT_EQ(ParseCopyState(text), state);
  EXPECT_EQ(ParseCopyState(CopyStateText({})), CopyState());
  EXPECT_EQ(ParseCopyState(text.substr(0, text.size() / 2)), std::nullopt);
  EXPECT_EQ(ParseCopyState(R"({"format":"kvctl-replicate-1"})"), std::nullopt);
}

}  // namespace
}  // namespace kvd::kvctl
