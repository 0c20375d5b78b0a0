#include "server/daemon/setup/thread_counts.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kvd::daemon {
namespace {

using ::testing::FieldsAre;

TEST(ThreadCountsTest, ASmallMachineHasOneThreadOfEachKind) {
  for (uint32_t cpus = 1; cpus <= 4; ++cpus)
    EXPECT_THAT(CountThreads(cpus, 0), FieldsAre(1, 1, 0, 1));
}

TEST(ThreadCountsTest, CountsGrowWithTheCpusUpToEight) {
  EXPECT_THAT(CountThreads(8, 0), FieldsAre(3, 3, 2, 2));
  EXPECT_THAT(CountThreads(16, 0), FieldsAre(6, 5, 2, 4));
  EXPECT_THAT(CountThreads(256, 0), FieldsAre(8, 8, 8, 8));
}

TEST(ThreadCountsTest, AnExplicitNumberOfShardsHoldsOnAnyMachine) {
  EXPECT_THAT(CountThreads(2, 12), FieldsAre(12, 1, 0, 1));
  EXPECT_THAT(CountThreads(16, 12), FieldsAre(12, 5, 2, 4));
}

TEST(ThreadCountsTest, OneShardIsRunByOneLoop) {
  EXPECT_THAT(CountThreads(16, 1), FieldsAre(1, 1, 0, 1));
}

}  // namespace
}  // namespace kvd::daemon
