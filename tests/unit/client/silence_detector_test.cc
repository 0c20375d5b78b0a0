// When what a node has not answered is given up, while it answers other things, or nothing.

#include "client/engine/silence_detector.h"

#include <gtest/gtest.h>

#include <chrono>

namespace kvd::client {
namespace {

using namespace std::chrono_literals;

constexpr Duration kLimit = 300ms;
constexpr Instant kStart{1h};

TEST(SilenceDetectorTest, WhoWasNeverHeardIsGivenUpAfterTheLimit) {
  SilenceDetector silence;
  EXPECT_EQ(silence.LostAt(kStart, kLimit, kStart), kStart + kLimit);
  EXPECT_TRUE(silence.OnTimeout(kStart, kLimit, kStart + kLimit));
}

TEST(SilenceDetectorTest, WhileWhatWasSentBeforeIsAnsweredTheRestMayTakeLonger) {
  SilenceDetector silence;
  silence.OnResponse(kStart - 1s, kStart + 200ms);
  EXPECT_EQ(silence.LostAt(kStart, kLimit, kStart + kLimit), kStart + 200ms + kLimit);
  EXPECT_FALSE(silence.OnTimeout(kStart, kLimit, kStart + kLimit));
}

TEST(SilenceDetectorTest, WhatIsPassedOverByWhatCameMuchLaterIsGivenUp) {
  SilenceDetector silence;
  silence.OnResponse(kStart + kLimit - 1ms, kStart + 350ms);
  EXPECT_GT(silence.LostAt(kStart, kLimit, kStart + 350ms), kStart + 350ms);
  silence.OnResponse(kStart + kLimit, kStart + 360ms);
  EXPECT_EQ(silence.LostAt(kStart, kLimit, kStart + 360ms), kStart + 360ms);
  EXPECT_FALSE(silence.OnTimeout(kStart, kLimit, kStart + 360ms)) << "others are answered";
}

TEST(SilenceDetectorTest, AnswersToWhatWasSentEarlierUndoNothing) {
  SilenceDetector silence;
  silence.OnResponse(kStart + kLimit, kStart + 400ms);
  silence.OnResponse(kStart, kStart + 400ms);
  EXPECT_EQ(silence.LostAt(kStart, kLimit, kStart + 401ms), kStart + 401ms);
}

TEST(SilenceDetectorTest, WhoFallsSilentIsGivenUpTheLimitAfterTheLastWord) {
  SilenceDetector silence;
  silence.OnResponse(kStart, kStart + 100ms);
  EXPECT_FALSE(silence.OnTimeout(kStart, kLimit, kStart + 399ms));
  EXPECT_TRUE(silence.OnTimeout(kStart, kLimit, kStart + 400ms));
}

TEST(SilenceDetectorTest, TheSilenceOfBriefAttemptsAddsUpUntilAResponse) {
  SilenceDetector silence;
  EXPECT_FALSE(silence.OnTimeout(kStart, kLimit, kStart + 50ms));
  EXPECT_TRUE(silence.OnTimeout(kStart + 250ms, kLimit, kStart + 300ms));
  silence.OnResponse(kStart, kStart + 310ms);
  EXPECT_FALSE(silence.OnTimeout(kStart + 320ms, kLimit, kStart + 370ms));
}

TEST(SilenceDetectorTest, WithoutALimitNothingIsGivenUp) {
  SilenceDetector silence;
  silence.OnResponse(kStart + 1h, kStart + 1h);
  EXPECT_EQ(silence.LostAt(kStart, Duration::zero(), kStart + 2h), Instant::max());
  EXPECT_FALSE(silence.OnTimeout(kStart, Duration::zero(), kStart + 2h));
}

}  // namespace
}  // namespace kvd::client
