// The window alone, with writes of 1 MiB and a clock that the test moves.

#include "client/engine/send_window.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

namespace kvd::client {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

class SendWindowTest : public ::testing::Test {
 protected:
  using Feedback = SendWindow::Feedback;
  static constexpr size_t kBytes = size_t{1} << 20U;

  // Writes enter at time 0, and their tags count from 0.
  void Offer(int writes, Duration timeout = 1h) {
    for (int i = 0; i < writes; ++i, ++tag_) {
      const SendWindow::Write write{.tag = tag_, .bytes = kBytes, .deadline = Instant() + timeout};
      if (window_.Enter(write, Instant())) in_flight_.push_back(tag_);
    }
  }

  // Ends the writes in flight, and returns those that follow them.
  std::vector<uint64_t> End(Feedback feedback, Duration at) {
    for (const uint64_t tag : in_flight_) window_.Leave(tag, feedback, Instant() + at);
    in_flight_.clear();
    while (const auto tag = window_.AdmitNext(Instant() + at)) in_flight_.push_back(*tag);
    return in_flight_;
  }

  SendWindow window_;
  uint64_t tag_ = 0;
  std::vector<uint64_t> in_flight_;
};

TEST_F(SendWindowTest, OneWriteAlwaysPasses) {
  EXPECT_TRUE(window_.Enter({.tag = 99, .bytes = 5 * kBytes, .deadline = Instant()}, Instant()));
  Offer(1);
  EXPECT_THAT(in_flight_, IsEmpty());
}

TEST_F(SendWindowTest, OnlyQuickAnswersWidenIt) {
  Offer(20);
  EXPECT_THAT(End(Feedback::kAnswered, 10ms), ElementsAre(4, 5, 6, 7, 8));
  EXPECT_THAT(End(Feedback::kAnswered, 1s), ElementsAre(9, 10, 11, 12, 13));
}

TEST_F(SendWindowTest, WritesThatAreLostTogetherHalveItOnce) {
  Offer(20);
  EXPECT_THAT(End(Feedback::kCongested, 2s), ElementsAre(4, 5));
  EXPECT_EQ(window_.delay(), 2s);
}

TEST_F(SendWindowTest, WithoutTimeForTheOldestTheNewestIsSent) {
  Offer(8, 2s);
  Offer(1);
  EXPECT_THAT(End(Feedback::kAnswered, 1s), ElementsAre(8));
  EXPECT_THAT(End(Feedback::kNone, 1s), ElementsAre(7));
}

TEST_F(SendWindowTest, MoreBytesInFlightAreExpectedToTakeLonger) {
  Offer(4);
  window_.Leave(0, Feedback::kAnswered, Instant() + 125ms);
  EXPECT_EQ(window_.delay(), 375ms);
}

TEST_F(SendWindowTest, AnUnansweredWriteGoesFirstAndOneThatLeftNever) {
  Offer(6);
  EXPECT_FALSE(window_.Enter({.tag = 99, .bytes = kBytes, .is_unanswered = true}, Instant()));
  window_.Leave(4, Feedback::kNone, Instant());
  EXPECT_THAT(End(Feedback::kNone, 1s), ElementsAre(99, 5));
  End(Feedback::kNone, 1s);
  EXPECT_EQ(window_.delay(), 0s);
}

}  // namespace
}  // namespace kvd::client
