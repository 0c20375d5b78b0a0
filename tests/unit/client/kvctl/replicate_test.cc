// The pure parts of kvctl replicate: the merge of pages, the lag and the state file.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <bit>
#include <chrono>
#include <set>
#include <string>

#include "client/kvctl/replicate/copy_report.h"
#include "client/kvctl/replicate/copy_state.h"
#include "client/kvctl/replicate/page_merge.h"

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

EntryPage TwoKeysBehind(const std::set<std::string>& keys, const std::string& behind) {
  EntryPage page;
  auto it = keys.upper_bound(behind);
  for (; it != keys.end() && page.entries.size() < 2; ++it) page.entries.push_back({.key = *it});
  page.is_last = it == keys.end();
  return page;
}

TEST(PageMergeTest, EveryKeyIsComparedOnceWhereverPagesEnd) {
  for (unsigned of_source = 0; of_source < 64; ++of_source) {
    for (unsigned of_target = 0; of_target < 64; ++of_target) {
      std::set<std::string> missing;
      std::set<std::string> surplus;
      uint64_t equal = 0;
      for (MergedPages merged{.behind = ""}; merged.behind; equal += merged.equal) {
        const EntryPage source = TwoKeysBehind(KeysOfBits(of_source), *merged.behind);
        const EntryPage target = TwoKeysBehind(KeysOfBits(of_target), *merged.behind);
        merged = MergePages(source, target);
        for (const EntryPair& pair : merged.unequal) {
          ASSERT_TRUE((pair.source != nullptr ? missing : surplus).insert(pair.key()).second);
        }
      }
      ASSERT_EQ(missing, KeysOfBits(of_source & ~of_target)) << of_source << " " << of_target;
      ASSERT_EQ(surplus, KeysOfBits(of_target & ~of_source)) << of_source << " " << of_target;
      ASSERT_EQ(static_cast<int>(equal), std::popcount(of_source & of_target));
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

TEST(CopyLagTest, ACopyThatHasLostWritesIsCompleteUpToNoTime) {
  using std::chrono::seconds;
  CopyLag lag;
  lag.OnCopied(40'000, seconds(100));
  lag.OnLost(seconds(101));
  EXPECT_EQ(lag.as_of_ms(), 0U);
  EXPECT_EQ(lag.At(seconds(105)), seconds(4));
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
                        .needs_sweep = false,
                        .needs_repair = true,
                        .target_token = "mark"};
  const std::string text = CopyStateText(state);
  EXPECT_EQ(ParseCopyState(text), state);
  EXPECT_EQ(ParseCopyState(CopyStateText({})), CopyState());
  EXPECT_EQ(ParseCopyState(text.substr(0, text.size() / 2)), std::nullopt);
  EXPECT_EQ(ParseCopyState(R"({"format":"kvctl-replicate-1"})"), std::nullopt);
}

TEST(CopyStateTest, TheStateOfAStandbyHasAFormatThatEarlierReleasesRefuse) {
  const CopyState state{.copy_id = 7};
  EXPECT_EQ(ParseCopyState(CopyStateText(state)), state);
  EXPECT_TRUE(CopyStateText(state).starts_with(R"({"format":"kvctl-replicate-2")"));
}

TEST(CopyStateTest, TheStateOfAnEarlierReleaseIsRead) {
  const std::string ids = R"({"format":"kvctl-replicate-1","source":")" + Uuid{{1}}.ToString() +
                          R"(","target":")" + Uuid{{2}}.ToString();
  const CopyState state{
      .source = {{1}}, .target = {{2}}, .prefix = "a/", .token = "t", .as_of_ms = 3};
  EXPECT_EQ(
      ParseCopyState(ids + R"(","prefix":"YS8=","as_of_ms":3,"needs_sweep":true,"token":"dA=="})"),
      state);
  EXPECT_EQ(ParseCopyState(ids + R"(","prefix":"YS8=","as_of_ms":3,"needs_sweep":true,)" +
                           R"("was_strict":true,"token":"dA=="})"),
            state);
}

TEST(CopyStateTest, AnUnknownHistoryIsNotCalledLost) {
  const Failure stop = ExplainStop({.reason = "HISTORY_LOST", .metadata = {{"history", "unknown"}}},
                                   {}, "copy.json");
  EXPECT_THAT(stop.message, HasSubstr("too often to tell"));
  EXPECT_THAT(stop.message, HasSubstr("remove copy.json"));
}

}  // namespace
}  // namespace kvd::kvctl
