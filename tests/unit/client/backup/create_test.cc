#include "client/backup/create.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <filesystem>
#include <string>

#include "client/backup/piece_writer.h"
#include "tests/support/eventually.h"
#include "tests/unit/client/backup/backup_world.h"

namespace kvd::backup {
namespace {

using BackupCreateTest = BackupWorld;

// For the rest of this process.
bool LetEveryCloseFail() {
  std::array<sock_filter, 4> steps = {{
      {BPF_LD | BPF_W | BPF_ABS, 0, 0, offsetof(seccomp_data, nr)},
      {BPF_JMP | BPF_JEQ | BPF_K, 0, 1, SYS_close},
      {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ERRNO | EIO},
      {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ALLOW},
  }};
  const sock_fprog filter{steps.size(), steps.data()};
  return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
         prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) == 0;
}

TEST_F(BackupCreateTest, AnErrorAtTheCloseOfAFileIsNoSuccess) {
  Fill(4);
  const auto back_up = [&] {
    if (!LetEveryCloseFail()) _exit(2);
    _exit(Message(TryBackUp().status()).ends_with("writing.tmp: input/output error") ? 0 : 1);
  };
  EXPECT_EXIT(back_up(), ::testing::ExitedWithCode(0), "");
}

TEST_F(BackupCreateTest, APieceThatFailsInTheBackgroundFailsAllThatFollows) {
  Folder folder(path_);
  ASSERT_EQ(folder.Open(Folder::Access::kCreate), OkStatus());
  const Piece large{DigestOf("large"), std::string(1U << 20U, 'v')};
  std::filesystem::create_directory(folder.PathOf(large.digest));
  PieceWriter writer(folder);
  EXPECT_EQ(writer.Add(large), OkStatus());
  const Status failed = writer.Flush();
  EXPECT_FALSE(failed.ok());
  EXPECT_EQ(writer.Add(Pack("small")), failed);
  EXPECT_EQ(writer.Flush(), failed) << "or a checkpoint would name the piece";
}

TEST_F(BackupCreateTest, ACheckpointHasAllPiecesThatItNames) {
  source_.head.partition_count = 16;
  Fill(200);
  InterruptBackupAt(12);
  const Created created = BackUp();
  EXPECT_EQ(created.resumed_partitions, 12U);
  EXPECT_EQ(created.damage, OkStatus());
  EXPECT_EQ(Read().value(), source_.contents());
}

TEST_F(BackupCreateTest, APieceThatIsGoneAtTheEndIsNoSuccess) {
  Fill(10);
  source_.before_page = [&](uint32_t partition) {
    if (partition == 0) return OkStatus();
    for (const auto& file : std::filesystem::directory_iterator(path_ + "/pieces")) {
      std::filesystem::remove(file);
    }
    return OkStatus();
  };
  EXPECT_THAT(Message(TryBackUp().status()), ::testing::HasSubstr("No backup was made"));
  EXPECT_EQ(Read().status().code(), StatusCode::kFailedPrecondition);
  source_.before_page = {};
  BackUp();
  EXPECT_EQ(Read().value(), source_.contents());
}

TEST_F(BackupCreateTest, AfterALostCutAllPartitionsAreReadAgainAndStoredValuesAreReused) {
  Fill(100);
  source_.before_page = [&](uint32_t partition) {
    if (partition == 0 || source_.has_cut) return OkStatus();
    source_.has_cut = true;
    source_.values_sent = 0;
    Fill(10);
    return MakeStatus(kStartOver, "lost");
  };
  const Created created = BackUp();
  EXPECT_TRUE(created.backup.manifest.is_one_moment);
  EXPECT_EQ(created.resumed_partitions, 0U);
  EXPECT_LT(source_.values_sent, 75U);
  EXPECT_EQ(Read().value(), source_.contents());
}

TEST_F(BackupCreateTest, OnlyABackupOfOneMomentHasTheSecondFormat) {
  for (const bool has_cut : {false, true}) {
    source_.has_cut = has_cut;
    const std::string bytes = testing::ReadWholeFile(Folder(path_).PathOf(BackUp().backup.id));
    EXPECT_EQ(bytes.substr(0, 9), has_cut ? "KVDBACK\n\x02" : "KVDBACK\n\x01");
    EXPECT_EQ(DecodeManifest(bytes).value().is_one_moment, has_cut);
  }
}

TEST_F(BackupCreateTest, AnEmptyClusterHasABackup) {
  EXPECT_EQ(BackUp().backup.id.name, "000001-20270115T080000Z");
  std::filesystem::remove(path_ + "/pieces");  // As after a copy that skips empty folders.
  EXPECT_EQ(Read().value(), Contents());
  EXPECT_TRUE(BadFiles().empty());
}

TEST_F(BackupCreateTest, AFurtherBackupCostsItsKeysAndWhatChanged) {
  Fill(500);
  const Created first = BackUp();
  EXPECT_EQ(BackUp().backup.manifest.written_bytes, 0U);
  Fill(5);
  EXPECT_LT(BackUp().backup.manifest.written_bytes, first.backup.manifest.written_bytes / 10);
  EXPECT_EQ(source_.values_sent, 5U);
  EXPECT_EQ(Read().value(), source_.contents());
}

TEST_F(BackupCreateTest, NoFileGrowsWithThePartition) {
  sizes_ = {.values = 3000, .key_list = 400};
  Fill(40);
  BackUp();
  for (const auto& [path, bytes] : Files()) EXPECT_LT(bytes.size(), 3100U);
  EXPECT_EQ(Read().value(), source_.contents());
}

TEST_F(BackupCreateTest, DoesNotBuildOnAMissingOrDamagedPiece) {
  Fill(10);
  BackUp();
  for (const auto& [path, bytes] : Files()) {
    if (path.ends_with(".manifest")) continue;
    std::filesystem::remove(path);
    EXPECT_EQ(BackUp().reread_partitions, 1U);
    testing::WriteWholeFile(path, WithFlippedBit(bytes, 99));
    EXPECT_TRUE(Message(BackUp().damage).starts_with(path));
    EXPECT_TRUE(BadFiles().empty());
  }
}

TEST_F(BackupCreateTest, DoesNotBuildOnAnotherClusterOrPrefix) {
  Fill(10);
  BackUp();
  source_.head.series.prefix = "k";
  BackUp();
  EXPECT_EQ(source_.values_sent, 10U);
  source_.head.series.cluster_id = Uuid::Draw(random_);
  BackUp();
  EXPECT_EQ(source_.values_sent, 10U);
  EXPECT_EQ(Read().status().code(), StatusCode::kInvalidArgument);  // "The latest" is ambiguous.
}

TEST_F(BackupCreateTest, NoticesAVersionThatWasGivenTwice) {
  source_.Put("k", "old");
  BackUp();
  source_.index = 0;
  source_.Put("k", "new");
  EXPECT_EQ(BackUp().reread_partitions, 1U);
  EXPECT_EQ(Read().value(), source_.contents());
}

TEST_F(BackupCreateTest, AResumedBackupReusesValuesAndIsAsFreshAsItsOwnStart) {
  source_.head.partition_count = 4;
  Fill(100);
  InterruptBackupAt(3);
  InterruptBackupAt(1);
  EXPECT_THAT(Message(Read().status()), ::testing::HasSubstr("only an unfinished backup"));
  Fill(10);
  source_.head.started_at += 86'400'000;
  const Created created = BackUp();
  EXPECT_EQ(created.resumed_partitions, 3U);
  EXPECT_LT(source_.values_sent, 50U);
  EXPECT_EQ(created.backup.id.name, "000001-20270116T080000Z");
  EXPECT_EQ(Read().value(), source_.contents());
  EXPECT_EQ(BackUp().resumed_partitions, 0U);
}

TEST_F(BackupCreateTest, AScatteredPartitionIsStoredAnew) {
  source_.head.partition_count = 1;
  sizes_.values = 1;
  Fill(49, 10);
  BackUp();
  sizes_ = {};
  BackUp();
  EXPECT_EQ(source_.values_sent, 49U);
  BackUp();
  EXPECT_EQ(source_.values_sent, 0U);
}

// One stream reads partition 0. It waits until the other has read partition 1 and has begun 2.
class BackupStreamsTest : public BackupWorld {
 protected:
  BackupStreamsTest() {
    source_.head.partition_count = 4;
    Fill(100);
  }

  // The first read of partition 0 returns `first`.
  StatusOr<Created> BackUpInTwoStreams(Status first) {
    std::atomic<bool> is_ahead = false;
    MemorySource held = source_;
    MemorySource second = source_;
    second.before_page = [&](uint32_t partition) {
      if (partition == 2) is_ahead = true;
      return OkStatus();
    };
    held.before_page = [&](uint32_t /*partition*/) {
      EXPECT_TRUE(testing::Eventually([&] { return is_ahead.load(); }));
      return std::exchange(first, OkStatus());
    };
    Folder folder(path_);
    KVD_RETURN_IF_ERROR(folder.Open(Folder::Access::kCreate));
    const std::vector<ReadStream> streams = {{held, {0}}, {second, {1, 2, 3}}};
    return Create(folder, streams, source_.head);
  }
};

TEST_F(BackupStreamsTest, AStreamGoesOnWhileAnotherWaits) {
  ASSERT_EQ(BackUpInTwoStreams(OkStatus()).status(), OkStatus());
  EXPECT_EQ(Read().value(), source_.contents());
}

TEST_F(BackupStreamsTest, ALostCutRestartsAllStreamsAndIsNoDamage) {
  EXPECT_EQ(BackUpInTwoStreams(MakeStatus(kStartOver, "lost")).value().damage, OkStatus());
  EXPECT_EQ(Read().value(), source_.contents());
}

TEST_F(BackupStreamsTest, AGapInACheckpointIsFilledFromTheLatestBackup) {
  BackUp();
  const Status failed = MakeStatus(StatusCode::kUnknown, "no");
  EXPECT_EQ(BackUpInTwoStreams(failed).status(), failed);
  EXPECT_TRUE(BadFiles().empty());
  EXPECT_EQ(PruneTo(1).status(), OkStatus());
  EXPECT_THAT(BackUp().resumed_partitions, ::testing::AnyOf(1U, 2U, 3U));
  EXPECT_EQ(source_.values_sent, 0U);
  EXPECT_EQ(Read().value(), source_.contents());
}

}  // namespace
}  // namespace kvd::backup
