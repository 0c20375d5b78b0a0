#include "server/runtime/yielder.h"

#include <gtest/gtest.h>

#include <chrono>

namespace kvd::runtime {
namespace {

using namespace std::chrono_literals;

class YielderTest : public ::testing::Test, public Clock {
 protected:
  [[nodiscard]] Instant Now() const override { return now_; }

  // How often 100 ms of work yield, if other threads then run for `others`.
  int YieldsBeside(Duration others) {
    int yields = 0;
    Yielder yielder(*this, now_, [&] {
      ++yields;
      now_ += others;
    });
    for (Duration worked{}; worked < 100ms; worked += 10us) {
      now_ += 10us;
      yielder.YieldIfDue();
    }
    EXPECT_EQ(yielder.given(), yields * others);
    return yields;
  }

  Instant now_ = {};
};

TEST_F(YielderTest, WorkYieldsOnceInEachSlice) {
  EXPECT_EQ(YieldsBeside(0ms), 100ms / Yielder::kMinSlice);
}

TEST_F(YielderTest, WorkKeepsItsShareOfABusyCore) {
  EXPECT_EQ(YieldsBeside(3ms) * 3ms, 100ms * Yielder::kMaxGiven);
}

}  // namespace
}  // namespace kvd::runtime
