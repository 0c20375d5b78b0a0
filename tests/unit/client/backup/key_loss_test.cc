// Frequent backups of a cluster whose number of keys changes, and the pins that they leave.

#include "client/backup/key_loss.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "tests/unit/client/backup/backup_world.h"

namespace kvd::backup {
namespace {

using ::testing::ElementsAre;

class KeyLossTest : public BackupWorld {
 protected:
  KeyLossTest() { cadence_ = Cadence::kFrequent; }

  void BackUpWith(const std::vector<uint64_t>& counts, UnixMillis pause = 300'000) {
    for (const uint64_t keys : counts) {
      source_.entries.clear();
      Fill(keys, 1);
      source_.head.started_at += pause;
      BackUp();
    }
  }

  // The numbers of the backups that a prune by `keep` leaves.
  std::vector<uint64_t> LeftBy(Retention keep = {}) {
    keep.now = source_.head.started_at;
    EXPECT_EQ(PruneBy(keep).status(), OkStatus());
    Folder folder(path_);
    EXPECT_EQ(folder.Open(Folder::Access::kRead), OkStatus());
    std::vector<uint64_t> numbers;
    for (const ManifestId& id : folder.backups()) numbers.push_back(id.number());
    return numbers;
  }
};

TEST_F(KeyLossTest, ABackupWithinTheDeletionIsNotPinned) {
  BackUpWith({100, 100, 60, 25, 0, 0});
  EXPECT_THAT(LeftBy(), ElementsAre(2, 6));
}

TEST_F(KeyLossTest, TheLastBackupBeforeTheFallIsPinnedBesideAnEarlierPeak) {
  BackUpWith({130, 100, 100, 60, 0});
  EXPECT_THAT(LeftBy(), ElementsAre(1, 3, 5));
}

TEST_F(KeyLossTest, APeakBeforeTheLastDayIsNoMark) {
  BackUpWith({100, 70, 45}, kMillisPerDay);
  EXPECT_THAT(LeftBy(), ElementsAre(3));
}

TEST_F(KeyLossTest, AQueueKeepsThePinsOfItsFirstAndLastLoss) {
  for (int i = 0; i < 6; ++i) BackUpWith({50, 0});
  EXPECT_THAT(LeftBy(), ElementsAre(1, 11, 12));
}

TEST_F(KeyLossTest, AQueueDoesNotDisplaceThePinOfAFlush) {
  BackUpWith({80, 20, 80, 20, 80, 0, 60, 0, 60, 0});
  EXPECT_THAT(LeftBy(), ElementsAre(1, 5, 9, 10));
}

TEST_F(KeyLossTest, TheMarkStaysWhileTheKeysFallButNotAfterItIsUnpinned) {
  BackUpWith({200, 199});
  EXPECT_THAT(LeftBy(), ElementsAre(2));
  BackUpWith({180});
  EXPECT_THAT(LeftBy(), ElementsAre(2, 3));
  source_.entries.clear();
  ASSERT_EQ(Folder(path_).SetPinned(BackUp().before_loss.at(0).id, false), OkStatus());
  EXPECT_THAT(LeftBy(), ElementsAre(4));
}

TEST_F(KeyLossTest, OneBackupWithALateTimeEndsNoPinAndAgesNoBackup) {
  BackUpWith({10, 0, 0});
  BackUpWith({0}, 30 * kMillisPerDay);
  EXPECT_THAT(LeftBy({.within = std::chrono::hours(2)}), ElementsAre(1, 2, 3, 4));
  BackUpWith({0});
  EXPECT_THAT(LeftBy({.within = std::chrono::hours(2)}), ElementsAre(4, 5));
}

TEST_F(KeyLossTest, AClockAheadOfTheClustersIsBelievedOnlyAfterAWeek) {
  BackUpWith({10, 0});
  cluster_time_ = source_.head.started_at;
  source_.head.started_at += 30 * kMillisPerDay;
  for (int day = 1; day <= 8; ++day) {
    *cluster_time_ += kMillisPerDay;
    BackUpWith({0}, kMillisPerDay);
    EXPECT_EQ(LeftBy().front() == 1, day < 8) << day;
  }
}

TEST_F(KeyLossTest, AClockThatIsBehindDoesNotShortenAPin) {
  BackUpWith({10});
  cluster_time_ = source_.head.started_at;
  source_.head.started_at -= 30 * kMillisPerDay;
  BackUpWith({0});
  source_.head.started_at = *cluster_time_;
  BackUpWith({0, 0});
  EXPECT_THAT(LeftBy(), ElementsAre(1, 4));
}

}  // namespace
}  // namespace kvd::backup
