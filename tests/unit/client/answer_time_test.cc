// How long a node may be silent, once it is known how long answers take.

#include "client/engine/answer_time.h"

#include <gtest/gtest.h>

#include <chrono>

namespace kvd::client {
namespace {

using namespace std::chrono_literals;

constexpr Duration kIfNear = 300ms;

TEST(AnswerTimeTest, ANodeThatIsNearIsGivenUpSoon) {
  AnswerTime time;
  time.Note(1ms);
  EXPECT_EQ(time.Extend(kIfNear), kIfNear + 2ms);
}

TEST(AnswerTimeTest, AnotherContinentIsWaitedForFromTheFirstAnswerOn) {
  AnswerTime time;
  EXPECT_GT(time.Extend(kIfNear), Duration(1s)) << "nothing is known yet";
  for (int i = 0; i < 100; ++i) {
    time.Note(600ms);
    EXPECT_GT(time.Extend(kIfNear), Duration(1s));
  }
}

// What is late once, or waits in a queue, is not far.
TEST(AnswerTimeTest, OneLateAnswerIsSoonForgotten) {
  AnswerTime time;
  time.Note(1ms);
  time.Note(2s);
  EXPECT_LT(time.Extend(kIfNear), Duration(600ms));
  time.Note(1ms);
  EXPECT_EQ(time.Extend(kIfNear), kIfNear + 2ms);
}

TEST(AnswerTimeTest, WithoutALimitThereIsNone) {
  EXPECT_EQ(AnswerTime().Extend(Duration::zero()), Duration::zero());
}

}  // namespace
}  // namespace kvd::client
