#include "client/backup/folder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <string>

#include "tests/support/files.h"
#include "tests/unit/client/backup/backup_world.h"

namespace kvd::backup {
namespace {

using BackupFolderTest = BackupWorld;

TEST_F(BackupFolderTest, OnlyItsOwnerHasAccess) {
  Fill(4);
  BackUp();
  for (const auto& file : std::filesystem::recursive_directory_iterator(temp_.path())) {
    EXPECT_EQ(static_cast<int>(file.status().permissions()) & 0777,
              file.is_directory() ? 0700 : 0600);
  }
}

TEST_F(BackupFolderTest, WhatRootWritesBelongsToTheOwnerOfTheFolder) {
  if (const std::string why = testing::WhyOneUser(); !why.empty()) GTEST_SKIP() << why;
  constexpr uid_t kNobody = 65534;
  std::filesystem::create_directory(path_);
  ASSERT_EQ(chown(path_.c_str(), kNobody, kNobody), 0);
  Fill(4);
  BackUp();
  for (const auto& file : std::filesystem::recursive_directory_iterator(path_)) {
    struct stat info {};
    ASSERT_EQ(stat(file.path().c_str(), &info), 0);
    EXPECT_EQ(info.st_uid, kNobody) << file.path();
  }
}

TEST_F(BackupFolderTest, HasOneWriterAndIsPrunedAlone) {
  using enum Folder::Access;
  BackUp();
  for (const auto first : {kRead, kCreate, kPrune}) {
    for (const auto second : {kRead, kCreate, kPrune}) {
      Folder held(path_);
      ASSERT_EQ(held.Open(first), OkStatus());
      const bool conflict =
          first == kPrune || second == kPrune || (first == kCreate && second == kCreate);
      EXPECT_EQ(Folder(path_).Open(second).code(),
                conflict ? StatusCode::kUnavailable : StatusCode::kOk);
    }
  }
}

TEST_F(BackupFolderTest, AFolderOfOtherFilesIsLeftAlone) {
  std::filesystem::create_directories(path_ + "/pieces");
  testing::WriteWholeFile(path_ + "/notes.manifest", "mine");
  EXPECT_EQ(TryBackUp().status().code(), StatusCode::kInvalidArgument);
  EXPECT_EQ(PruneTo(1).status().code(), StatusCode::kFailedPrecondition);
  EXPECT_EQ(std::filesystem::remove_all(path_), 3U);
}

TEST_F(BackupFolderTest, ABackupThatStoppedBeforeItsFirstCheckpointCanRunAgain) {
  InterruptBackupAt(0);
  testing::WriteWholeFile(path_ + "/writing.tmp", "half");
  EXPECT_EQ(TryBackUp().status(), OkStatus());
}

TEST_F(BackupFolderTest, NotesAndPinsWithoutAManifestAreNoOtherFiles) {
  Fill(4);
  const ManifestId id = BackUp().backup.id;
  Folder folder(path_);
  ASSERT_EQ(folder.SetPinned(id, true), OkStatus());
  EXPECT_FALSE(folder.CheckPiece(DigestOf("absent")).ok());
  std::filesystem::remove(folder.PathOf(id));
  EXPECT_EQ(TryBackUp().status(), OkStatus());
}

TEST_F(BackupFolderTest, NoNameOrLinkLeadsOutside) {
  const std::string name = BackUp().backup.id.name;
  EXPECT_EQ(Read("../backups/" + name).status().code(), StatusCode::kFailedPrecondition);
  const auto outside = temp_.path() / std::string(64, 'a');
  testing::WriteWholeFile(outside, "mine");
  std::filesystem::create_symlink(outside, path_ + "/writing.tmp");
  std::filesystem::create_symlink(temp_.path(), path_ + "/damaged");
  BackUp();
  EXPECT_EQ(PruneTo(1).status(), OkStatus());
  std::filesystem::remove(path_ + "/pieces");
  std::filesystem::create_symlink(temp_.path(), path_ + "/pieces");
  EXPECT_FALSE(PruneTo(1).ok());
  EXPECT_EQ(testing::ReadWholeFile(outside), "mine");
}

TEST_F(BackupFolderTest, ANewerFormatIsNeitherReadNorChanged) {
  const std::string file = Folder(path_).PathOf(BackUp().backup.id);
  const std::string newer("KVDBACK\n\x7f\0\0\0", 12);
  testing::WriteWholeFile(file, newer + DigestOf(newer));
  const auto before = Files();
  for (const Status& status : {Read().status(), TryBackUp().status(), PruneTo(1).status()}) {
    EXPECT_THAT(Message(status), ::testing::EndsWith("use a newer kvctl"));
  }
  EXPECT_EQ(Files(), before);
}

}  // namespace
}  // namespace kvd::backup
