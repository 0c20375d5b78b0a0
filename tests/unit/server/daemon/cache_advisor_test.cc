// The advisor gets the samples of a node at given seconds.

#include "server/daemon/data/cache_advisor.h"

#include <gtest/gtest.h>

#include <chrono>

namespace kvd::daemon {
namespace {

TEST(CacheAdvisorTest, FiltersAreMeasuredAgainOnlyWhenTheDataHasGrownOrShrunk) {
  CacheAdvisor advisor(10);
  const auto needed_at = [&](uint64_t data_bytes) {
    advisor.Note({.at = {}, .data_bytes = data_bytes}, [&] { return data_bytes / 10; });
    return advisor.needs().for_filters_bytes;
  };
  EXPECT_EQ(needed_at(1000), 100U);
  EXPECT_EQ(needed_at(1050), 100U);
  EXPECT_EQ(needed_at(1100), 110U);
  EXPECT_EQ(needed_at(500), 50U);
}

TEST(CacheAdvisorTest, ReadsNeedMoreOnlyWhileManyAndMostOfThemMiss) {
  CacheAdvisor advisor(10);
  const auto needed_at = [&](int second, uint64_t hits, uint64_t misses) {
    advisor.Note({Instant{std::chrono::seconds(second)}, 5000, hits, misses},
                 [] { return uint64_t{0}; });
    return advisor.needs().for_reads_bytes;
  };
  EXPECT_EQ(needed_at(0, 0, 0), 0U);
  EXPECT_EQ(needed_at(10, 0, 500), 0U) << "few miss";
  EXPECT_EQ(needed_at(20, 90'000, 5000), 0U) << "most hit";
  EXPECT_EQ(needed_at(30, 91'000, 9000), 500U);
  EXPECT_EQ(needed_at(31, 91'000, 9000), 500U);
  EXPECT_EQ(needed_at(40, 91'000, 9000), 0U);
}

}  // namespace
}  // namespace kvd::daemon
