// Backups of a key whose 200 parts span several key lists, between plain keys.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/backup/restore_plan.h"
#include "client/backup/restore_scope.h"
#include "client/backup/stream.h"
#include "tests/support/noise.h"
#include "tests/unit/client/backup/backup_world.h"

namespace kvd::backup {
namespace {

class BackupPartsTest : public BackupWorld {
 protected:
  BackupPartsTest() {
    sizes_ = {.values = 40'000, .key_list = 3000};
    Fill(10, 10);
    ChangeParts(0, 200);
  }

  void ChangeParts(PartNumber from, PartNumber to) {
    for (; from < to; ++from) source_.parts["k5"][from] = testing::NoiseOf(random_.Next(), 1000);
    source_.Put("k5", "root");
  }

  static int FormatOf(const Manifest& manifest) { return EncodeManifest(manifest)[kMagic.size()]; }
};

TEST_F(BackupPartsTest, OnlyABackupWithPartsHasTheNewFormat) {
  for (const bool has_cut : {true, false}) {
    source_.has_cut = has_cut;
    const Manifest manifest = BackUp().backup.manifest;
    EXPECT_EQ(FormatOf(manifest), 3);
    EXPECT_EQ(manifest.keys(), 10U);
    EXPECT_EQ(DecodeManifest(EncodeManifest(manifest))->is_one_moment, has_cut);
  }
  source_.parts.clear();
  source_.Put("k5", "root");
  EXPECT_EQ(FormatOf(BackUp().backup.manifest), 1);
  EXPECT_TRUE(*Read() == source_.contents());
}

TEST_F(BackupPartsTest, WithAnyPieceDamagedEachKeyIsReadWholeOrLeftOut) {
  const Backup backup = BackUp().backup;
  const Folder folder(path_);
  const Contents all = source_.contents();
  for (const auto& [path, bytes] : Files()) {
    if (path.ends_with(".manifest")) continue;
    testing::WriteWholeFile(path, "rot");
    Contents read;
    const Losses losses = FindLosses(folder, backup.manifest, {}, CollectInto(read)).value();
    ASSERT_EQ(ReadBackup(folder, backup, "", CollectInto(read), losses), OkStatus());
    EXPECT_THAT(losses.errors, ::testing::ElementsAre(::testing::StartsWith(path)));
    EXPECT_TRUE(!read.empty() && read.size() < all.size() && std::ranges::includes(all, read));
    const bool has_large = read.contains("k5");
    const size_t parts = std::erase_if(
        read, [](const auto& each) { return each.first.find('#') != std::string::npos; });
    EXPECT_EQ(parts, has_large ? 200U : 0U);
    EXPECT_TRUE(!losses.key_lists.empty() || read.size() + losses.keys == 10);
    testing::WriteWholeFile(path, bytes);
  }
}

TEST_F(BackupPartsTest, AnUnchangedKeyIsNotReadAgain) {
  BackUp();
  PutRandom(1, 10);
  BackUp();
  EXPECT_EQ(source_.values_sent, 1U);
  EXPECT_TRUE(*Read() == source_.contents());
}

TEST_F(BackupPartsTest, OnlyChangedPartsAreStoredAndPruneKeepsTheOthers) {
  BackUp();
  std::erase_if(source_.parts["k5"], [](const auto& part) { return part.first % 3 != 0; });
  ChangeParts(198, 203);
  EXPECT_LT(BackUp().backup.manifest.written_bytes, 10'000U);
  EXPECT_GT(PruneTo(1)->rewritten_pieces, 0U);
  EXPECT_TRUE(*Read() == source_.contents());
}

TEST_F(BackupPartsTest, PartsOfAnotherHistoryAreNotReused) {
  BackUp();
  ChangeParts(7, 8);
  source_.entries["k5"].version = 3;
  EXPECT_EQ(BackUp().reread_partitions, 1U);
  EXPECT_TRUE(*Read() == source_.contents());
}

TEST_F(BackupPartsTest, AStreamHasNoPartOfALostSnapshot) {
  int pages = 0;
  source_.before_page = [&](uint32_t) {
    if (++pages != 150) return OkStatus();
    ChangeParts(0, 200);
    return MakeStatus(StatusCode::kAborted, "lost");
  };
  std::string stream;
  const auto append = [&](std::string_view bytes) {
    stream += bytes;
    return OkStatus();
  };
  ASSERT_TRUE(WriteStream(source_, source_.head, append, sizes_).ok());
  Contents seen;
  StreamReader reader("input", [&] { return std::exchange(stream, ""); });
  EXPECT_EQ(reader.ReadAll(CollectInto(seen)).status(), OkStatus());
  EXPECT_TRUE(seen == source_.contents());
}

TEST_F(BackupPartsTest, VerifyNamesOnlyThePieceThatIsMissing) {
  BackUp();
  for (const auto& [path, bytes] : Files()) {
    if (path.ends_with(".manifest")) continue;
    std::filesystem::remove(path);
    EXPECT_THAT(BadFiles(), ::testing::ElementsAre(path));
    testing::WriteWholeFile(path, bytes);
  }
}

TEST_F(BackupPartsTest, AKeyMustFollowExactlyItsParts) {
  const auto is_sound = [](std::vector<ListedKey> keys) {
    const Series series;
    PartitionRecord record;
    for (const ListedKey& key : keys) record.Count(key);
    PartitionCheck check(series, record);
    return check.Add({.keys = std::move(keys)}).ok() && check.Finish().ok();
  };
  const ListedKey part{.key = "a", .part = 0};
  EXPECT_TRUE(is_sound({part, {.key = "a", .parts = 1}}));
  EXPECT_FALSE(is_sound({part}));
  EXPECT_FALSE(is_sound({part, {.key = "a", .parts = 2}}));
  EXPECT_FALSE(is_sound({part, {.key = "b", .parts = 1}}));
  EXPECT_FALSE(is_sound({part, part, {.key = "a", .parts = 2}}));
}

TEST_F(BackupPartsTest, APlanCountsOneKeyAndNeedsAClusterThatAllowsParts) {
  RestorePlan plan;
  plan.Add({{.key = "a", .value = "12", .part = 1}, {.key = "a", .value = "3", .parts = 1}}, 0);
  EXPECT_EQ(plan.keys, 1U);
  EXPECT_EQ(plan.bytes, 4U);
  client::ClusterStatus target;
  EXPECT_EQ(FindMisfit(plan, target).value_or(Misfit{}).kind, Misfit::Kind::kNoParts);
  target.allows_parts = true;
  EXPECT_FALSE(FindMisfit(plan, target));
}

}  // namespace
}  // namespace kvd::backup
