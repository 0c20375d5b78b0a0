// A sampler in virtual time.

#include "server/gateway/activity.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <string>

namespace kvd::gateway {
namespace {

class ActivitySamplerTest : public ::testing::Test {
 protected:
  void Read(std::string_view host, uint64_t key, uint64_t bytes = 10) {
    const uint64_t weight = sampler_.Draw();
    if (weight == 0) return;
    SampledAccess access({.host = host}, std::to_string(key), weight);
    access.bytes = bytes;
    sampler_.Add(access);
    ++sampled_;
  }
  void EndSecond() { sampler_.Tick(now_ += std::chrono::seconds(1)); }

  Instant now_{};
  ActivitySampler sampler_{now_};
  int sampled_ = 0;
};

TEST_F(ActivitySamplerTest, FindsAKeyWithFivePercentAmongAMillionFromASmallSample) {
  Random random(1);
  for (int second = 0; second < 3; ++second) {
    for (int i = 0; i < 100'000; ++i) {
      i % 20 == 0 ? Read("hot", 7) : Read("even", random.Below(1'000'000));
    }
    EndSecond();
  }
  const ActivityReport report = sampler_.Report(now_);
  EXPECT_EQ(report.keys.at(0).name, "7");
  EXPECT_EQ(report.keys.at(0).source, "hot");
  EXPECT_NEAR(report.keys.at(0).rates.reads, 5000, 2000);
  EXPECT_NEAR(report.total.reads, 100'000, 10'000);
  EXPECT_EQ(report.clients.at(0).name, "even");
  EXPECT_LT(sampled_, 3000);
}

TEST_F(ActivitySamplerTest, CountsLightLoadExactlyAndForgetsIt) {
  for (int i = 0; i < 100; ++i) Read("a", 1);
  EndSecond();
  EXPECT_DOUBLE_EQ(sampler_.Report(now_).total.bytes, 1000);
  for (int i = 0; i < 3; ++i) EndSecond();
  EXPECT_TRUE(sampler_.Report(now_).keys.empty());
}

TEST_F(ActivitySamplerTest, ReportsARareKeyWithManyBytes) {
  Read("a", 0, 1'000'000);
  for (uint64_t key = 1; key < 10'000; ++key) Read("a", key);
  const auto keys = sampler_.Report(now_).keys;
  EXPECT_EQ(keys.size(), 2 * ActivitySampler::kRows);
  EXPECT_EQ(std::ranges::count(keys, "0", &ActivityReport::Row::name), 1);
}

}  // namespace
}  // namespace kvd::gateway
