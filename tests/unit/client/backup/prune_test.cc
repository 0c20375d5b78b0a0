#include "client/backup/prune.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <map>
#include <string>

#include "tests/unit/client/backup/backup_world.h"

namespace kvd::backup {
namespace {

using BackupPruneTest = BackupWorld;

TEST_F(BackupPruneTest, KeepsTheLatestOfEverySeriesEvenIfTheClockWentBack) {
  Fill(4);
  const std::string whole = BackUp().backup.id.name;
  source_.head.series.prefix = "k1";
  BackUp();
  source_.head.started_at -= 60'000;
  const std::string latest = BackUp().backup.id.name;
  EXPECT_EQ(PruneTo(1).value().removed, 1U);
  EXPECT_EQ(Read(whole).value().size(), 4U);
  EXPECT_EQ(Read(latest).value().size(), 1U);
}

TEST_F(BackupPruneTest, InAMirrorOfTwoFoldersTheIndexesSayWhichIsTheLatest) {
  const std::string mirror = path_;
  for (int night = 0; night < 3; ++night) {
    Fill(4);
    BackUp();
    source_.head.started_at += 1000;
  }
  path_ = temp_.path() / "new-disk";
  Fill(4);
  BackUp();
  std::filesystem::copy(path_, mirror, std::filesystem::copy_options::recursive);
  path_ = mirror;
  EXPECT_EQ(Read().value(), source_.contents());
  EXPECT_EQ(PruneTo(1).value().removed, 3U);
  EXPECT_EQ(Read().value(), source_.contents());
}

TEST_F(BackupPruneTest, KeepsTheLatestBeforeAndAfterTheIndexesWentBack) {
  Fill(20);
  const std::string before = BackUp().backup.id.name;
  source_.entries.clear();
  source_.index = 0;
  std::string after;
  for (int night = 0; night < 2; ++night) {
    source_.head.started_at += 1000;
    Fill(2);
    after = BackUp().backup.id.name;
  }
  EXPECT_THAT(Message(Read().status()), ::testing::HasSubstr("--backup NAME"));
  EXPECT_EQ(PruneTo(1).value().removed, 1U);
  EXPECT_EQ(Read(before).value().size(), 20U);
  EXPECT_EQ(Read(after).value(), source_.contents());
}

TEST_F(BackupPruneTest, AManifestKeepsItsPiecesUnderAnyName) {
  std::map<std::string, Contents> renamed;
  for (const std::string name : {"before-upgrade.manifest", "old.manifest.bak", "keep"}) {
    Fill(50);
    std::filesystem::rename(Folder(path_).PathOf(BackUp().backup.id), path_ + "/" + name);
    renamed[name] = source_.contents();
  }
  Fill(50);
  BackUp();
  EXPECT_EQ(PruneTo(1).value().pinned, 3U);
  for (const auto& [name, contents] : renamed) EXPECT_EQ(Read(name).value(), contents);
  EXPECT_EQ(Read().value(), source_.contents());
}

TEST_F(BackupPruneTest, ADamagedRenamedManifestStopsItButHalfACopyDoesNot) {
  Fill(4);
  const std::string bytes = testing::ReadWholeFile(Folder(path_).PathOf(BackUp().backup.id));
  testing::WriteWholeFile(path_ + "/.copy.manifest.Xy12", bytes.substr(0, 20));
  EXPECT_EQ(PruneTo(1).status(), OkStatus());
  testing::WriteWholeFile(path_ + "/keep.manifest", WithFlippedBit(bytes, 0));
  EXPECT_TRUE(IsDamage(PruneTo(1).status()));
  EXPECT_TRUE(IsDamage(Read().status())) << "it may be the latest";
}

TEST_F(BackupPruneTest, ALatestBackupWithoutItsSuffixHasToBeNamed) {
  BackUp();
  Fill(4);
  std::filesystem::rename(Folder(path_).PathOf(BackUp().backup.id), path_ + "/aside");
  EXPECT_THAT(Message(Read().status()), ::testing::HasSubstr("--backup NAME"));
  EXPECT_EQ(Read("aside").value(), source_.contents());
}

TEST_F(BackupPruneTest, AgeCountsFromTheLatestBackupOrFromNowIfThatIsEarlier) {
  constexpr UnixMillis kDay = 86'400'000;
  const UnixMillis start = source_.head.started_at;
  for (const UnixMillis day : {0, 1, 2, 3}) {
    source_.head.started_at = start + day * kDay;
    BackUp();
  }
  const auto two_days = std::chrono::hours(48);
  EXPECT_EQ(PruneBy({.within = two_days, .now = start + 900 * kDay}).value().kept, 3U);
  source_.head.started_at = start + 900 * kDay;
  BackUp();
  EXPECT_EQ(PruneBy({.within = two_days, .now = start + 4 * kDay}).value().kept, 3U);
}

TEST_F(BackupPruneTest, ThinsToTheLastOfEachHourDayAndWeekThatHasABackup) {
  constexpr UnixMillis kMonday = 1'799'020'800'000;
  const std::map<int64_t, bool> stays_by_minute = {
      {-20'000, false}, {-2000, false}, {-1, true},    // The week before.
      {0, false},       {1439, true},                  // The last day before with a backup.
      {4320, false},    {4380, false},  {4439, true},  // The last such hour.
      {4620, false},    {4640, true},   {4645, true}};
  std::map<std::string, bool> stays;
  for (const auto& [minute, is_kept] : stays_by_minute) {
    source_.head.started_at = kMonday + minute * 60'000;
    stays[BackUp().backup.id.name] = is_kept;
  }
  const Retention keep{.within = std::chrono::minutes(10),
                       .now = source_.head.started_at,
                       .hourly = 2,
                       .daily = 2,
                       .weekly = 2};
  EXPECT_EQ(PruneBy(keep).status(), OkStatus());
  for (const auto& [name, is_kept] : stays) EXPECT_EQ(Read(name).ok(), is_kept) << name;
}

TEST_F(BackupPruneTest, KeepsTheOrdinaryBackupBeforeAFlush) {
  Fill(100, 1);
  const std::string good = BackUp().backup.id.name;
  source_.entries.clear();
  BackUp();
  BackUp();
  EXPECT_EQ(PruneTo(1).value().removed, 1U);
  EXPECT_EQ(Read(good).value().size(), 100U);
}

// As on a file system without locks: the files of a backup appear while the folder is locked.
TEST_F(BackupPruneTest, StopsForABackupThatEndsMeanwhile) {
  Fill(4);
  BackUp();
  Fill(4);
  const std::string manifest = Folder(path_).PathOf(BackUp().backup.id);
  const std::string bytes = testing::ReadWholeFile(manifest);
  std::filesystem::remove(manifest);
  const auto end_backup = [&](uint64_t, uint64_t, uint64_t) {
    testing::WriteWholeFile(manifest, bytes);
    return OkStatus();
  };
  EXPECT_EQ(PruneTo(1, end_backup).status().code(), StatusCode::kUnavailable);
  EXPECT_EQ(Read().value(), source_.contents());
}

TEST_F(BackupPruneTest, RewritesMostlyDeadPieces) {
  Fill(100);
  BackUp();
  Fill(80);
  BackUp();
  EXPECT_EQ(PruneTo(2).value().freed_bytes, 0U);
  EXPECT_GT(PruneTo(1).value().freed_bytes, 79'000U);
  EXPECT_EQ(PruneTo(1).value().rewritten_pieces, 0U);
  EXPECT_EQ(BackUp().backup.manifest.written_bytes, 0U);
  EXPECT_EQ(Read().value(), source_.contents());
}

TEST_F(BackupPruneTest, RemovesNothingIfAKeptBackupIsDamaged) {
  Fill(10);
  BackUp();
  const auto of_first = Files();
  Fill(10);
  BackUp();
  const auto before = Files();
  for (const auto& [path, bytes] : before) {
    if (of_first.contains(path)) continue;
    testing::WriteWholeFile(path, "");
    EXPECT_TRUE(IsDamage(PruneTo(1).status()));
    testing::WriteWholeFile(path, bytes);
    EXPECT_EQ(Files(), before);
  }
}

TEST_F(BackupPruneTest, RemovesNothingWhileAFileThatItNeedsCannotBeRead) {
  Fill(10);
  std::filesystem::rename(Folder(path_).PathOf(BackUp().backup.id), path_ + "/renamed");
  Fill(10);
  BackUp();
  BackUp();
  Fill(10);
  InterruptBackupAt(1);
  const auto before = Files();
  for (const auto& [path, bytes] : before) {
    MakeUnreadable(path);
    EXPECT_FALSE(PruneTo(1).ok()) << path;
    std::filesystem::remove(path);
    testing::WriteWholeFile(path, bytes);
    EXPECT_TRUE(Files() == before) << path;
  }
}

TEST_F(BackupPruneTest, KeepsACheckpointForAWeek) {
  BackUp();
  Fill(10);
  InterruptBackupAt(1);
  EXPECT_EQ(PruneTo(1).value().freed_bytes, 0U);
  source_.head.series.prefix = "other";
  source_.head.started_at += UnixMillis{8} * 86'400'000;
  BackUp();
  EXPECT_GT(PruneTo(1).value().freed_bytes, 0U);
  EXPECT_EQ(Files().size(), 2U);
}

TEST_F(BackupPruneTest, EveryBackupIsWholeAtEveryStep) {
  for (const uint64_t changed : {60, 50, 5}) {
    Fill(changed);
    BackUp();
  }
  const auto check_a_copy = [&](uint64_t, uint64_t, uint64_t) {
    const testing::TempFolder copy;
    std::filesystem::copy(path_, copy.path(), std::filesystem::copy_options::recursive);
    Folder folder(copy.path());
    KVD_RETURN_IF_ERROR(folder.Open(Folder::Access::kRead));
    EXPECT_GE(folder.backups().size(), 2U);
    EXPECT_TRUE(VerifyFolder(folder, GoOn).value().faults.empty());
    return OkStatus();
  };
  EXPECT_EQ(PruneTo(2, check_a_copy).value().rewritten_pieces, 2U);
}

TEST_F(BackupPruneTest, KeptBackupsStayExactThroughARandomHistory) {
  sizes_ = {.values = 12'000, .key_list = 900};
  std::map<std::string, Contents> kept;
  uint64_t rewritten = 0;
  for (int night = 0; night < 12; ++night) {
    for (int i = 0; i < 40; ++i) PutRandom(random_.Below(90), random_.Below(4) * 600);
    for (int i = 0; i < 10; ++i) source_.entries.erase("k" + std::to_string(random_.Below(90)));
    if (night % 4 == 3) {
      InterruptBackupAt(1);
    } else {
      source_.before_page = [&](uint32_t) {
        return random_.Chance(20'000) ? MakeStatus(StatusCode::kAborted, "lost") : OkStatus();
      };
      const Created created = BackUp();
      EXPECT_EQ(created.reread_partitions, 0U);
      kept[created.backup.id.name] = source_.contents();
    }
    if (kept.size() > 2) kept.erase(kept.begin());
    rewritten += PruneTo(2).value().rewritten_pieces;
    for (const auto& [name, contents] : kept) ASSERT_EQ(Read(name).value(), contents) << night;
  }
  EXPECT_GT(rewritten, 0U);
}

}  // namespace
}  // namespace kvd::backup
