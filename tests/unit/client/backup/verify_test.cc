#include "client/backup/verify.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <map>
#include <string>

#include "tests/unit/client/backup/backup_world.h"

namespace kvd::backup {
namespace {

using BackupVerifyTest = BackupWorld;

TEST_F(BackupVerifyTest, AFlippedBitInAnyByteOfAnyFileIsFoundAndNamed) {
  Fill(4, 5);
  BackUp();
  Fill(4, 5);
  InterruptBackupAt(1);
  for (const auto& [path, bytes] : Files()) {
    for (size_t at = 0; at < bytes.size(); ++at) {
      std::filesystem::remove(path);  // To truncate a file may flush it.
      testing::WriteWholeFile(path, WithFlippedBit(bytes, 8 * at + random_.Below(8)));
      ASSERT_THAT(BadFiles(), ::testing::ElementsAre(path)) << at;
    }
    testing::WriteWholeFile(path, bytes);
  }
  EXPECT_TRUE(BadFiles().empty());
}

TEST_F(BackupVerifyTest, EveryBadFileIsNamedAtOnce) {
  Fill(10);
  BackUp();
  for (const auto& [path, bytes] : Files()) testing::WriteWholeFile(path, bytes + "x");
  EXPECT_EQ(BadFiles().size(), Files().size());
}

TEST_F(BackupVerifyTest, WrongContentUnderRightChecksumsIsFound) {
  source_.head.partition_count = 1;
  Fill(2);
  BackUp();
  const Backup good = BackUp().backup;
  Folder folder(path_);
  ASSERT_EQ(folder.Open(Folder::Access::kCreate), OkStatus());
  const std::map<std::string, void (*)(KeyList&)> mistakes = {
      {"out of order", [](KeyList& list) { list.keys[0].key = "k2"; }},
      {"wrong counts", [](KeyList& list) { list.keys.pop_back(); }},
      {"a version above", [](KeyList& list) { list.keys[0].version = 3; }},
      {"malformed", [](KeyList& list) { list.keys[0].piece = 1; }},
      {"value differs", [](KeyList& list) { list.keys[0].slot = 1; }},
      {"value is missing", [](KeyList& list) { list.keys[0].slot = 2; }},
  };
  for (const auto& [message, make] : mistakes) {
    Manifest manifest = good.manifest;
    KeyList changed = folder.ReadKeyList(manifest.partitions[0].key_lists[0]).value();
    make(changed);
    manifest.partitions[0].key_lists[0] = EncodeKeyList(changed).digest;
    ASSERT_EQ(folder.WritePiece(EncodeKeyList(changed)), OkStatus());
    ASSERT_EQ(folder.WriteManifest(good.id, manifest), OkStatus());
    EXPECT_EQ(BadFiles().size(), 1U) << message;
    EXPECT_THAT(Message(Read().status()), ::testing::HasSubstr(message));
  }
}

}  // namespace
}  // namespace kvd::backup
