// Progress is told of one look after another; the tests are timelines, and no time passes.

#include "client/kvctl/jobs/progress.h"

#include <gtest/gtest.h>

namespace kvd::kvctl {
namespace {

using client::Job;
using client::JobState;
using std::chrono::milliseconds;
using std::chrono::seconds;

Job At(uint64_t done, JobState state = JobState::kRunning) {
  return {.id = 7,
          .kind = client::JobKind::kJoin,
          .state = state,
          .copies = 100,
          .copies_left = 100 - done};
}

TEST(ProgressTest, FirstLookIsWorthALine) {
  JobTracker progress;
  EXPECT_TRUE(progress.OnPoll(At(0), seconds(0)));
}

TEST(ProgressTest, LinesAreFiveSecondsApart) {
  JobTracker progress;
  EXPECT_TRUE(progress.OnPoll(At(1), seconds(0)));
  EXPECT_FALSE(progress.OnPoll(At(2), milliseconds(4999)));
  EXPECT_TRUE(progress.OnPoll(At(2), seconds(5)));
  EXPECT_FALSE(progress.OnPoll(At(2), milliseconds(9999)));
  EXPECT_TRUE(progress.OnPoll(At(2), seconds(10)));
}

TEST(ProgressTest, LinesAreTenPercentApart) {
  JobTracker progress;
  EXPECT_TRUE(progress.OnPoll(At(5), seconds(0)));
  EXPECT_FALSE(progress.OnPoll(At(14), milliseconds(1)));
  EXPECT_TRUE(progress.OnPoll(At(15), milliseconds(2)));
  EXPECT_FALSE(progress.OnPoll(At(24), milliseconds(3)));
  EXPECT_TRUE(progress.OnPoll(At(70), milliseconds(4)));
}

TEST(ProgressTest, NewStateIsToldAtOnce) {
  JobTracker progress;
  EXPECT_TRUE(progress.OnPoll(At(5), seconds(0)));
  EXPECT_TRUE(progress.OnPoll(At(5, JobState::kWaiting), milliseconds(1)));
  EXPECT_FALSE(progress.OnPoll(At(5, JobState::kWaiting), milliseconds(2)));
  EXPECT_TRUE(progress.OnPoll(At(5, JobState::kAborting), milliseconds(3)));
}

TEST(ProgressTest, AgeIsTheLongestThatFollowsFromAnyLook) {
  JobTracker progress;
  EXPECT_EQ(progress.age(), Duration::zero());
  Job job = At(5);
  job.age = seconds(60);
  EXPECT_TRUE(progress.OnPoll(job, seconds(1)));
  EXPECT_EQ(progress.age(), Duration(seconds(60)));
  job.age = seconds(2);  // Another leader, which has just begun to lead.
  EXPECT_FALSE(progress.OnPoll(job, seconds(4)));
  EXPECT_EQ(progress.age(), Duration(seconds(63)));
  EXPECT_TRUE(progress.OnPoll(At(100, JobState::kDone), seconds(7)));  // Nobody watches it now.
  EXPECT_EQ(progress.age(), Duration(seconds(66)));
}

TEST(ProgressTest, HowFarItCameIsKeptWhenItIsUndone) {
  JobTracker progress;
  EXPECT_FALSE(progress.forward());
  EXPECT_TRUE(progress.OnPoll(At(5, JobState::kAborting), seconds(0)));
  EXPECT_FALSE(progress.forward());
  EXPECT_TRUE(progress.OnPoll(At(40), seconds(1)));
  EXPECT_TRUE(progress.OnPoll(At(55, JobState::kWaiting), seconds(2)));
  EXPECT_TRUE(progress.OnPoll(At(10, JobState::kAborting), seconds(3)));
  EXPECT_TRUE(progress.OnPoll(At(100, JobState::kAborted), seconds(4)));
  EXPECT_EQ(progress.forward()->copies_done(), 55U);
}

TEST(MilestonesTest, AfterAResetTheNextLookIsWorthALine) {
  Milestones milestones;
  EXPECT_TRUE(milestones.OnPoll(5, seconds(0)));
  EXPECT_FALSE(milestones.OnPoll(5, milliseconds(1)));
  milestones.Reset();
  EXPECT_TRUE(milestones.OnPoll(5, milliseconds(2)));
}

TEST(SpeedometerTest, IsSteadyForASecondAtATime) {
  Speedometer speedometer;
  EXPECT_EQ(speedometer.OnPoll(0, seconds(0)), 0);
  EXPECT_EQ(speedometer.OnPoll(50, milliseconds(500)), 100) << "since it began";
  EXPECT_EQ(speedometer.OnPoll(400, seconds(2)), 200);
  EXPECT_EQ(speedometer.OnPoll(900, milliseconds(2999)), 200) << "of the last window that ended";
  EXPECT_EQ(speedometer.OnPoll(1000, seconds(3)), 600) << "of this one alone";
  EXPECT_EQ(speedometer.OnPoll(1000, seconds(4)), 0);
}

}  // namespace
}  // namespace kvd::kvctl
