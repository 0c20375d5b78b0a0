#include "server/rpc/transport/flood_meter.h"

#include <gtest/gtest.h>

#include <chrono>

#include "config/units.h"

namespace kvd::rpc {
namespace {

class FloodMeterTest : public ::testing::Test {
 protected:
  void ReadInOneSecond(uint64_t mib) {
    meter_.OnRead(mib * config::kMiB, now_ += std::chrono::seconds(1));
  }
  bool Sheds(uint64_t mib) { return meter_.Sheds(mib * config::kMiB); }

  FloodMeter meter_{256 * config::kMiB};
  Instant now_{};
};

TEST_F(FloodMeterTest, LargeSendersAreClosedUntilTheBacklogFits) {
  ReadInOneSecond(150);
  EXPECT_FALSE(Sheds(150));
  ReadInOneSecond(150);
  EXPECT_FALSE(Sheds(5));
  EXPECT_TRUE(Sheds(100));
  EXPECT_TRUE(Sheds(100));
  EXPECT_FALSE(Sheds(100));
}

TEST_F(FloodMeterTest, DeliveredRequestsAndTheirHeadersAreNoBacklog) {
  for (int i = 0; i < 100; ++i) {
    meter_.OnDelivered(1000 * config::kMiB);
    ReadInOneSecond(1020);
  }
  EXPECT_FALSE(meter_.has_backlog());
}

TEST_F(FloodMeterTest, TheHeadersOfVeryManySmallCallsAreNoBacklog) {
  for (int i = 0; i < 250'000; ++i) meter_.OnDelivered(20);
  ReadInOneSecond(60);
  EXPECT_FALSE(meter_.has_backlog());
}

}  // namespace
}  // namespace kvd::rpc
