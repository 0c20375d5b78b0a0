// The window on a modelled link, which has a rate, a round trip and a queue without a limit.

#include "server/rpc/peer/fragment_window.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <deque>

namespace kvd::rpc {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class FragmentWindowTest : public ::testing::Test {
 protected:
  struct Figures {
    double share_of_rate = 0;
    Duration longest_queue{};
  };

  // Sends as much as the window allows for `span`, and then waits for the last receipt.
  Figures Send(int64_t bytes_per_second, Duration round_trip, Duration span) {
    const Instant end = now_ + span;
    std::deque<Instant> receipts;
    Instant free_at = now_;
    Duration busy{};
    Figures figures;
    do {
      for (uint64_t size = 0; now_ < end && (size = window_.NextSize(now_)) > 0;) {
        window_.OnSent(size, now_);
        const Duration takes = Duration(seconds(1)) * static_cast<int64_t>(size) / bytes_per_second;
        free_at = std::max(free_at, now_) + takes;
        busy += takes;
        figures.longest_queue = std::max(figures.longest_queue, free_at - now_);
        receipts.push_back(free_at + round_trip);
      }
      now_ = receipts.front();
      receipts.pop_front();
      window_.OnReceipt(++received_, now_);
    } while (!receipts.empty() || now_ < end);
    figures.share_of_rate = static_cast<double>(busy.count()) / static_cast<double>(span.count());
    return figures;
  }

  FragmentWindow window_;
  Instant now_ = Instant() + seconds(100);
  uint64_t received_ = 0;
};

TEST_F(FragmentWindowTest, FillsALinkOfAnyRateAndLengthWithoutALongQueue) {
  for (const int64_t rate : {250'000, 3'750'000, 100'000'000}) {
    for (const int round_trip : {1, 20, 100}) {
      SCOPED_TRACE(::testing::Message() << rate << " B/s, " << round_trip << " ms");
      window_ = {};
      received_ = 0;
      const Figures figures = Send(rate, milliseconds(round_trip), seconds(20));
      EXPECT_GT(figures.share_of_rate, 0.7);
      EXPECT_LT(figures.longest_queue, milliseconds(400));
    }
  }
}

TEST_F(FragmentWindowTest, ALinkThatBecameSlowWhileIdleGetsNoLongQueue) {
  Send(100'000'000, milliseconds(1), seconds(1));
  now_ += seconds(10);
  EXPECT_LT(Send(250'000, milliseconds(1), seconds(5)).longest_queue, milliseconds(400));
}

TEST_F(FragmentWindowTest, ALinkThatBecomesLongerIsFilledAgain) {
  Send(3'750'000, milliseconds(1), seconds(2));
  Send(3'750'000, milliseconds(400), seconds(30));
  EXPECT_GT(Send(3'750'000, milliseconds(400), seconds(20)).share_of_rate, 0.7);
}

TEST_F(FragmentWindowTest, AReceiptForMoreThanWasSentDoesNoHarm) {
  window_.OnSent(window_.NextSize(now_), now_);
  window_.OnReceipt(1000, now_);
  received_ = 1;
  EXPECT_GT(Send(3'750'000, milliseconds(1), seconds(2)).share_of_rate, 0.7);
}

}  // namespace
}  // namespace kvd::rpc
