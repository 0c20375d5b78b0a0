// What a node asks of its log writer, in any order, and what becomes of it.

#include "server/driver/log_batch.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/server/runtime/ids.h"

namespace kvd::driver {
namespace {

using runtime::kP0;
using runtime::kP5;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Pair;
using ::testing::SizeIs;

std::vector<raft::Write> OneEntry(PartitionId partition, Index index, uint64_t number) {
  return {{.number = number,
           .write = {.group = GroupOf(partition),
                     .entries = {{.index = index, .term = 1, .payload = "x"}}}}};
}

topology::Topology AtEpoch(uint64_t epoch) {
  topology::Topology topology;
  topology.epoch = Epoch{epoch};
  return topology;
}

TEST(LogBatchTest, NothingToDoIsNoStep) {
  EXPECT_THAT(StepsOf({}), IsEmpty());
}

TEST(LogBatchTest, TheLogComesBeforeTheTopologyAndTruncationsComeLast) {
  std::vector<LogJob> jobs;
  jobs.emplace_back(LogTruncations{{GroupOf(kP0), 1}});
  jobs.emplace_back(AtEpoch(1));
  jobs.emplace_back(OneEntry(kP5, 1, 7));
  jobs.emplace_back(AtEpoch(2));
  jobs.emplace_back(IncarnationsRecord{"incarnations"});
  jobs.emplace_back(OneEntry(kP5, 2, 8));
  const std::vector<LogStep> steps = StepsOf(std::move(jobs));
  ASSERT_THAT(steps, SizeIs(4));
  EXPECT_EQ(std::get<IncarnationsRecord>(steps[0]).bytes, "incarnations");
  const auto& append = std::get<LogAppend>(steps[1]);
  EXPECT_THAT(append.durable, ElementsAre(Pair(GroupOf(kP5), 8)));
  ASSERT_THAT(append.writes, SizeIs(1));
  EXPECT_THAT(append.writes[0].entries, SizeIs(2));
  EXPECT_EQ(std::get<topology::Topology>(steps[2]).epoch, Epoch{2});
  EXPECT_EQ(std::get<LogTruncations>(steps[3]).front().group, GroupOf(kP0));
}

TEST(LogBatchTest, OfARemovedReplicaNothingIsTruncated) {
  std::vector<LogJob> jobs;
  jobs.emplace_back(LogTruncations{{GroupOf(kP5), 1}});
  jobs.emplace_back(std::vector<raft::Write>{
      {.number = 9, .write = {.group = GroupOf(kP5), .remove = ReplicaId{3}}}});
  jobs.emplace_back(OneEntry(kP5, 1, 10));
  EXPECT_THAT(StepsOf(std::move(jobs)), SizeIs(1));
}

TEST(LogBatchTest, GroupsBeyondEnoughBytesGoIntoTheNextAppend) {
  std::vector<LogJob> jobs;
  for (uint32_t p = 0; p < 5; ++p) {
    std::vector<raft::Write> writes = OneEntry(PartitionId{p}, 1, 1);
    writes[0].write.entries[0].payload = std::string(kEnoughAppendBytes / 2, 'x');
    jobs.emplace_back(std::move(writes));
  }
  std::vector<size_t> groups;
  for (const LogStep& step : StepsOf(std::move(jobs))) {
    groups.push_back(std::get<LogAppend>(step).writes.size());
  }
  EXPECT_THAT(groups, ElementsAre(2, 2, 1));
}

}  // namespace
}  // namespace kvd::driver
