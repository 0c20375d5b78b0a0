// A log with old segments. Segments are of 4 KiB, and only the last two are recent.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <string>
#include <thread>
#include <vector>

#include "server/storage/segments/changes.h"
#include "server/storage/segments/segment_file.h"
#include "server/storage/segments/segment_log.h"
#include "tests/unit/server/storage/temp_dir.h"

namespace kvd::storage {
namespace {

class LongLogTest : public ::testing::Test {
 protected:
  static constexpr GroupId kKept{1};
  static constexpr GroupId kOther{257};  // Shares a bucket of the index files with kKept.
  static constexpr Index kLast = 60;
  static constexpr uint64_t kFileBytes = 4096;

  void SetUp() override {
    ASSERT_EQ(Reopen(), OkStatus());
    for (Index index = 1; index <= kLast; ++index) {
      Add({{.group = kKept, .entries = {Numbered(index, 100)}},
           {.group = kOther, .entries = {Numbered(index, 1000)}}});
    }
  }

  static LogEntry Numbered(Index index, size_t bytes) {
    std::string payload = "<" + std::to_string(index) + ">";
    payload.resize(bytes, 'x');
    return {.index = index, .term = 1 + index / 50, .payload = payload};
  }

  Status Reopen() {
    log_.reset();
    KVD_ASSIGN_OR_RETURN(
        auto opened, OpenSegmentLog(path_, {.segment_bytes = kFileBytes, .recent_segments = 2}));
    log_ = std::move(opened.log);
    return OkStatus();
  }

  void Add(const std::vector<GroupWrite>& writes) { ASSERT_EQ(log_->Append(writes), OkStatus()); }

  void DropOtherAndCompact() {
    ASSERT_EQ(log_->TruncatePrefix(kOther, kLast), OkStatus());
    for (int step = 0; step < 100 && log_->CanCompact(); ++step) {
      ASSERT_EQ(log_->Compact(), OkStatus());
    }
    EXPECT_FALSE(log_->CanCompact());
  }

  void ExpectKept(Index from = 1) {
    std::vector<LogEntry> expected;
    for (Index index = from; index <= kLast; ++index) expected.push_back(Numbered(index, 100));
    const auto entries = log_->Read(kKept, from, kLast, UINT64_MAX);
    ASSERT_EQ(entries.status(), OkStatus());
    EXPECT_EQ(*entries, expected);
  }

  static void Overwrite(const std::string& path, size_t at, const std::string& bytes) {
    std::fstream(path, std::ios::in | std::ios::out).seekp(static_cast<std::streamoff>(at))
        << bytes;
  }

  // Another thread removes the files.
  bool ShrinksTo(uint64_t bytes) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(30);
    while (log_->disk_bytes() > bytes) {
      if (std::chrono::steady_clock::now() > deadline) return false;
      std::this_thread::yield();
    }
    return true;
  }

  void DamageSecondEntry() { Overwrite(oldest_, ReadFile(oldest_)->find("<2>x"), "?"); }
  StatusCode ReadSecondEntry() { return log_->Read(kKept, 2, 2, 1).status().code(); }
  Status Verify() {
    return log_->VerifyFiles([] { return false; });
  }

  TempDir dir_;
  const std::string path_ = dir_ / "log";
  const std::string oldest_ = path_ + "/" + SegmentName(1);
  std::unique_ptr<Log> log_;
};

TEST_F(LongLogTest, OnlyRecentSegmentsAreOpen) {
  ExpectKept();
  const size_t while_open = NamesIn("/proc/self/fd").size();
  log_.reset();
  EXPECT_LE(while_open, NamesIn("/proc/self/fd").size() + 4);
}

TEST_F(LongLogTest, TermsAndSizesAreKnownAfterAStart) {
  ASSERT_EQ(log_->TruncatePrefix(kKept, 10), OkStatus());
  ASSERT_EQ(Reopen(), OkStatus());
  EXPECT_THAT(log_->TermsOf(kKept), ::testing::ElementsAre(TermChange{11, 1}, TermChange{50, 2}));
  EXPECT_EQ(log_->BytesOf(kKept), 50 * (100 + EntryOverheadBytes()));
  EXPECT_EQ(log_->BytesOf(GroupId{9}), 0U);
  EXPECT_LE(FolderBytes(path_) - log_->disk_bytes(), kFileBytes);
}

TEST_F(LongLogTest, SpaceComesBackWithoutFurtherWrites) {
  DropOtherAndCompact();
  ExpectKept();
  EXPECT_TRUE(ShrinksTo(2 * log_->BytesOf(kKept) + 5 * kFileBytes));
  EXPECT_FALSE(std::filesystem::exists(oldest_));
}

TEST_F(LongLogTest, WritesBesideARetainedGroupKeepTheLogWithinTwiceItsEntries) {
  for (Index index = kLast + 1; index <= 160; ++index) {
    Add({{.group = kKept, .entries = {Numbered(index, 3500)}}});
    ASSERT_EQ(log_->TruncatePrefix(kKept, index), OkStatus());
    // Index files add a third to such small segments.
    ASSERT_TRUE(ShrinksTo((2 * log_->BytesOf(kOther) + 4 * kFileBytes) / 3 * 4));
  }
}

TEST_F(LongLogTest, ReadsGoOnWhileOldSegmentsAreRemoved) {
  std::atomic<bool> stop = false;
  std::thread reader([&] {
    while (!stop) ExpectKept();
  });
  DropOtherAndCompact();
  stop = true;
  reader.join();
}

TEST_F(LongLogTest, AnyByteOfAnIndexFileMayBeDamaged) {
  const std::string path = IndexPathOf(oldest_);
  const std::string intact = ReadFile(path).value();
  for (size_t at = 0; at < intact.size(); ++at) {
    Overwrite(path, at, std::string(1, static_cast<char>(~intact[at])));
    ASSERT_EQ(ReadSecondEntry(), StatusCode::kOk) << at;
    Overwrite(path, 0, intact);
  }
}

TEST_F(LongLogTest, AReadRebuildsAMissingIndexFile) {
  std::filesystem::remove(IndexPathOf(oldest_));
  ExpectKept();
  EXPECT_TRUE(std::filesystem::exists(IndexPathOf(oldest_)));
}

TEST_F(LongLogTest, APassingReadErrorLosesNoEntry) {
  std::filesystem::rename(oldest_, dir_ / "away");
  DropOtherAndCompact();
  std::filesystem::rename(dir_ / "away", oldest_);
  ExpectKept();
}

TEST_F(LongLogTest, ASegmentThatStaysUnreadableIsGivenUpAndReported) {
  std::filesystem::remove(oldest_);
  DropOtherAndCompact();
  for (Index index = kLast + 1; index <= kLast + 6; ++index) {
    Add({{.group = kOther, .entries = {Numbered(index, 3500)}}});
  }
  EXPECT_EQ(Verify().code(), StatusCode::kDataLoss);
  ASSERT_EQ(Reopen(), OkStatus());
  EXPECT_EQ(ReadSecondEntry(), StatusCode::kDataLoss);
  ExpectKept(4);
}

TEST_F(LongLogTest, AStartReplacesWrongIndexFilesAndRemovesStaleOnes) {
  const std::string path = IndexPathOf(oldest_);
  const std::string intact = ReadFile(path).value();
  const std::string stale = IndexPathOf(path_ + "/" + SegmentName(999));
  std::filesystem::rename(path, stale);
  std::filesystem::rename(IndexPathOf(path_ + "/" + SegmentName(2)), path);
  EXPECT_EQ(Verify(), OkStatus());
  ASSERT_EQ(Reopen(), OkStatus());
  ExpectKept();
  EXPECT_EQ(ReadFile(path).value(), intact);
  EXPECT_FALSE(std::filesystem::exists(stale));
}

TEST_F(LongLogTest, ADamagedOldEntryFailsOnlyItsOwnReads) {
  DamageSecondEntry();
  EXPECT_EQ(ReadSecondEntry(), StatusCode::kDataLoss);
  EXPECT_EQ(Verify().code(), StatusCode::kDataLoss);
  ASSERT_EQ(Reopen(), OkStatus());
  DropOtherAndCompact();
  EXPECT_EQ(Verify().code(), StatusCode::kDataLoss);
  ASSERT_EQ(Reopen(), OkStatus());
  EXPECT_EQ(ReadSecondEntry(), StatusCode::kDataLoss);
  ExpectKept(3);
  EXPECT_EQ(log_->TruncatePrefix(kKept, 2), OkStatus());
}

TEST_F(LongLogTest, AnEmptiedOldSegmentFailsOnlyItsOwnReads) {
  std::filesystem::resize_file(oldest_, 0);
  ASSERT_EQ(Reopen(), OkStatus());
  EXPECT_EQ(ReadSecondEntry(), StatusCode::kDataLoss);
  DropOtherAndCompact();
  EXPECT_EQ(ReadSecondEntry(), StatusCode::kDataLoss);
  ExpectKept(4);
}

TEST_F(LongLogTest, ADamagedSegmentWithoutItsIndexIsRefused) {
  DamageSecondEntry();
  std::filesystem::remove(IndexPathOf(oldest_));
  EXPECT_EQ(Verify().code(), StatusCode::kDataLoss);
  EXPECT_EQ(Reopen().code(), StatusCode::kDataLoss);
}

TEST_F(LongLogTest, NoIndexIsBuiltFromASegmentThatLostItsLastBatch) {
  Overwrite(oldest_, ReadFile(oldest_)->rfind("kvdB"), std::string(kBatchHeaderBytes, '\0'));
  std::filesystem::remove(IndexPathOf(oldest_));
  EXPECT_THAT(std::string(Message(Reopen())), ::testing::HasSubstr("does not go on after batch"));
}

}  // namespace
}  // namespace kvd::storage
