#include "server/node/catch_up/congestion_window.h"

#include <gtest/gtest.h>

#include <deque>
#include <utility>

namespace kvd::node {
namespace {

using namespace std::chrono_literals;

struct LinkUse {
  double share = 0;          // Of the link's rate.
  Duration longest_queue{};  // What a chunk waited for earlier ones.
};

LinkUse SendChunks(int mib_per_second, Duration round_trip) {
  constexpr uint64_t kChunk = 256U << 10U;
  constexpr int kChunks = 8000;
  const Duration each = Duration(250ms) / mib_per_second;
  CongestionWindow window;
  std::deque<std::pair<Duration, Duration>> in_flight;  // When each is sent, and acknowledged.
  Duration now{};
  Duration link_free{};
  LinkUse use;
  for (int i = 0; i < kChunks; ++i) {
    for (; !window.Admits(in_flight.size() * kChunk, kChunk); in_flight.pop_front()) {
      now = in_flight.front().second;
      window.OnAck(kChunk, in_flight.size() * kChunk, now - in_flight.front().first);
    }
    use.longest_queue = std::max(use.longest_queue, link_free - now);
    link_free = std::max(link_free, now) + each;
    in_flight.emplace_back(now, link_free + round_trip);
  }
  use.share = std::chrono::duration<double>(kChunks * each) / link_free;
  return use;
}

TEST(CongestionWindowTest, ALongLinkIsFilled) {
  for (const int rate : {10, 100}) {
    EXPECT_GT(SendChunks(rate, 100ms).share, 0.85) << rate;
    EXPECT_LT(SendChunks(rate, 100ms).longest_queue, 250ms) << rate;
  }
}

TEST(CongestionWindowTest, OnASlowLinkOneChunkWaitsAtMost) {
  EXPECT_GT(SendChunks(1, 1ms).share, 0.95);
  EXPECT_LE(SendChunks(1, 1ms).longest_queue, 250ms);
}

}  // namespace
}  // namespace kvd::node
