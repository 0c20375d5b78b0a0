// What kvctl compare concludes from two readings of a key, and how it says so.

#include "client/kvctl/replicate/comparison.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

namespace kvd::kvctl {
namespace {

constexpr ClusterTimes kBothAtTen{.source = 10'000, .target = 10'000};

client::ScanEntry Stored(const std::string& value, Version version, UnixMillis expires_at = 0) {
  client::ScanEntry entry{.key = "k", .value = value, .version = version};
  if (expires_at != 0) entry.expires = client::Expires{.at = expires_at};
  return entry;
}

TEST(ComparisonTest, ValuesAndExpiryTimesCountAndVersionsDoNot) {
  const auto plain = Stored("a", 1);
  const auto copied = Stored("a", 7);
  const auto other = Stored("b", 1);
  const auto expiring = Stored("a", 1, 99'000);
  EXPECT_EQ(JudgeKey({&plain, &copied}, kBothAtTen), KeyVerdict::kEqual);
  EXPECT_EQ(JudgeKey({&plain, &other}, kBothAtTen), KeyVerdict::kOtherValue);
  EXPECT_EQ(JudgeKey({&plain, &expiring}, kBothAtTen), KeyVerdict::kOtherExpiry);
  EXPECT_EQ(JudgeKey({&plain, nullptr}, kBothAtTen), KeyVerdict::kOnlyInSource);
  EXPECT_EQ(JudgeKey({nullptr, &plain}, kBothAtTen), KeyVerdict::kOnlyInTarget);
}

TEST(ComparisonTest, AMissingKeyIsExcusedOnlyIfItIsAboutToExpireWhereItLives) {
  const auto key = Stored("a", 1, 50'000);
  const ClusterTimes target_ahead{.source = 10'000, .target = 46'000};
  const ClusterTimes source_ahead{.source = 46'000, .target = 10'000};
  EXPECT_EQ(JudgeKey({&key, nullptr}, target_ahead), KeyVerdict::kOnlyInSource);
  EXPECT_EQ(JudgeKey({nullptr, &key}, source_ahead), KeyVerdict::kOnlyInTarget);
  EXPECT_EQ(JudgeKey({&key, nullptr}, source_ahead), KeyVerdict::kExpired);
  EXPECT_EQ(JudgeKey({nullptr, &key}, target_ahead), KeyVerdict::kExpired);
}

TEST(ComparisonTest, ASuspectIsDifferentOnlyIfItHasChangedInNeitherCluster) {
  const auto source = Stored("new", 5);
  const auto target = Stored("old", 2);
  const auto copied = Stored("new", 3);
  const auto newer = Stored("newer", 6);
  const SuspectKey suspect = SuspectOf({&source, &target});
  EXPECT_EQ(JudgeSuspect(suspect, {&source, &target}, kBothAtTen), KeyVerdict::kOtherValue);
  EXPECT_EQ(JudgeSuspect(suspect, {&source, &copied}, kBothAtTen), KeyVerdict::kEqual);
  EXPECT_EQ(JudgeSuspect(suspect, {nullptr, nullptr}, kBothAtTen), KeyVerdict::kEqual);
  EXPECT_EQ(JudgeSuspect(suspect, {&newer, &target}, kBothAtTen), KeyVerdict::kChanging);
  EXPECT_EQ(JudgeSuspect(suspect, {&source, &newer}, kBothAtTen), KeyVerdict::kChanging);
  EXPECT_EQ(JudgeSuspect(suspect, {nullptr, &target}, kBothAtTen), KeyVerdict::kChanging);
}

TEST(ComparisonTest, TheWorstKeyDecidesTheResult) {
  Comparison found;
  found.AddEqual(2);
  found.Add("gone", KeyVerdict::kExpired);
  EXPECT_EQ(found.exit_code(), ExitCode::kDone);
  EXPECT_EQ(found.Text(), "equal: 2 keys; 1 expired in one cluster\n");
  found.Add("hot", KeyVerdict::kChanging);
  EXPECT_EQ(found.exit_code(), ExitCode::kStillChanging);
  found.Add("\xff", KeyVerdict::kOnlyInSource);
  EXPECT_EQ(found.exit_code(), ExitCode::kDifferent);
  EXPECT_EQ(found.Json(),
            R"({"result":"different","equal":2,"different":1,"changing":1,"expired":1,"keys":[)"
            R"({"key":"/w==","encoding":"base64","difference":"only_in_source"},)"
            R"({"key":"hot","encoding":"utf-8","difference":"changing"}]})"
            "\n");
}

TEST(ComparisonTest, FewKeysAreNamedAndThoseThatDifferComeFirst) {
  Comparison found;
  for (int i = 0; i < 100; ++i) found.Add("hot", KeyVerdict::kChanging);
  found.Add("two\nlines", KeyVerdict::kOtherValue);
  const std::string text = found.Text();
  EXPECT_THAT(text, ::testing::StartsWith("another value"));
  EXPECT_THAT(
      text, ::testing::EndsWith("and 81 more\ndifferent: 1 of 101 keys, and 100 still changing\n"));
  EXPECT_EQ(std::ranges::count(text, '\n'), 22);
}

}  // namespace
}  // namespace kvd::kvctl
