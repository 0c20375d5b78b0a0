// Frequent backups, five minutes apart, of a cluster in memory with two partitions.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <functional>
#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "client/backup/difference.h"
#include "tests/unit/client/backup/backup_world.h"

namespace kvd::backup {
namespace {

class FrequentBackupTest : public BackupWorld {
 protected:
  static constexpr UnixMillis kFiveMinutes = 300'000;
  static constexpr UnixMillis kOneDay = 288 * kFiveMinutes;

  using Listing = std::vector<std::tuple<std::string, Version, UnixMillis, uint64_t, uint64_t>>;

  FrequentBackupTest() {
    cadence_ = Cadence::kFrequent;
    source_.has_cut = true;
  }

  Created BackUpAfter(UnixMillis pause = kFiveMinutes) {
    source_.head.started_at += pause;
    ++source_.index;  // The entry of the cut.
    return BackUp();
  }

  [[nodiscard]] KeyList FirstListOf(const Created& created) const {
    return Folder(path_).ReadKeyList(created.backup.manifest.partitions[0].key_lists[0]).value();
  }

  static void Append(const KeyList& list, Listing& listing) {
    for (const ListedKey& key : list.keys) {
      listing.emplace_back(NameOf(key.key, key.part), key.version, key.expires_at, key.value_hash,
                           key.parts);
    }
  }

  void ExpectEqualsAFullCopy(uint32_t partition, const PartitionRecord& record) {
    std::map<Digest, Piece> pieces;
    const PieceSink keep = [&](const Piece& piece) {
      pieces[piece.digest] = piece;
      return OkStatus();
    };
    const PartitionRecord full = CopyPartition(source_, partition, {}, {}, keep).value();
    Listing expected;
    Listing found;
    for (const Digest& list : full.key_lists) Append(DecodeKeyList(pieces[list]).value(), expected);
    for (const Digest& digest : record.key_lists) {
      const KeyList list = Folder(path_).ReadKeyList(digest).value();
      deepest_ = std::max(deepest_, list.bases.size());
      Append(list, found);
    }
    EXPECT_EQ(found, expected);
    EXPECT_EQ(std::tie(record.index, record.keys, record.bytes, record.parts),
              std::tie(full.index, full.keys, full.bytes, full.parts));
  }

  void ChangeAtRandom() {
    const uint64_t number = random_.Below(400);
    const std::string key = "k" + std::to_string(number);
    const uint64_t kind = random_.Below(20);
    if (kind < 8) {
      PutRandom(number, random_.Below(3) * 300);
    } else if (kind < 11) {
      source_.entries.erase(key);
    } else if (kind < 14 && source_.entries.contains(key)) {
      source_.Put(key, std::string(*source_.entries[key].value), random_.Below(1000));  // A touch.
    } else if (kind < 18) {
      source_.parts["large"].erase(random_.Below(9));
      source_.parts["large"][random_.Below(9)] = key;
      source_.Put("large", key);
    } else if (kind == 18) {
      std::erase_if(source_.entries,
                    [&](const auto& one) { return one.first.starts_with(key.substr(0, 2)); });
    } else {
      for (uint64_t i = 0; i < 150; ++i) PutRandom(number * 1000 + i, 300);
    }
  }

  size_t deepest_ = 0;
};

TEST_F(FrequentBackupTest, EachEqualsAFullOneThroughARandomHistory) {
  sizes_ = {.values = 40'000, .key_list = 3000};
  Fill(300, 300);
  std::map<std::string, Contents> kept;
  uint64_t skipped = 0;
  for (int round = 1; round <= 80 && !HasFailure(); ++round) {
    SCOPED_TRACE(round);
    for (uint64_t left = random_.Below(4); left > 0; --left) ChangeAtRandom();
    cadence_ = round % 37 == 0 ? Cadence::kOrdinary : Cadence::kFrequent;
    source_.has_cut = round % 11 != 0;
    if (!source_.has_cut) InterruptBackupAt(1);
    const Created created = BackUpAfter(round % 25 == 0 ? kOneDay : kFiveMinutes);
    EXPECT_EQ(created.reread_partitions, 0U);
    skipped += created.skipped_partitions;
    for (const uint32_t i : {0U, 1U})
      ExpectEqualsAFullCopy(i, created.backup.manifest.partitions[i]);
    kept[created.backup.id.name] = source_.contents();
    if (kept.size() > 2) kept.erase(kept.begin());
    if (round % 4 == 0) {
      ASSERT_EQ(PruneTo(2).status(), OkStatus());
    }
    for (const auto& [name, contents] : kept) EXPECT_TRUE(Read(name).value() == contents) << name;
  }
  EXPECT_GT(skipped, 0U);
  EXPECT_GE(deepest_, 2U);
}

TEST_F(FrequentBackupTest, AnUnchangedPartitionIsNotRead) {
  Fill(20);
  BackUp();
  source_.before_page = [](uint32_t) { return MakeStatus(StatusCode::kUnknown, "was read"); };
  const Created second = BackUpAfter();
  EXPECT_EQ(second.skipped_partitions, 2U);
  EXPECT_EQ(second.backup.manifest.written_bytes, 0U);
}

TEST_F(FrequentBackupTest, AnotherHistoryWithTheSameVersionsShows) {
  Fill(20);
  BackUp();
  source_.index = 0;
  Fill(20);
  BackUpAfter();
  EXPECT_EQ(Read().value(), source_.contents());
}

TEST_F(FrequentBackupTest, AFewChangesWriteLittleEvenIfTheyShiftAllOtherKeys) {
  sizes_.key_list = 40'000;
  Fill(6000, 100);
  const uint64_t first = BackUp().backup.manifest.written_bytes;
  source_.Put("a", "inserted");
  source_.entries.erase("k10");
  for (const uint64_t key : {2000U, 3000U, 4000U, 5000U}) PutRandom(key, 100);
  EXPECT_LT(BackUpAfter().backup.manifest.written_bytes, first / 200);
}

TEST_F(FrequentBackupTest, SmallPiecesAreMergedWithoutAskingTheClusterForTheirValues) {
  source_.head.partition_count = 1;
  Fill(300, 20);
  BackUp();
  for (uint64_t key = 0; key < 52; ++key) {
    PutRandom(key, 20);
    EXPECT_LE(FirstListOf(BackUpAfter()).pieces.size(), 32U);
    EXPECT_EQ(source_.values_sent, 1U);
  }
  EXPECT_EQ(Read().value(), source_.contents());
}

TEST_F(FrequentBackupTest, AfterTheLastGenerationAListIsFullAgain) {
  Fill(40);
  NamedKeyList earlier{DigestOf("earlier"), FirstListOf(BackUp())};
  KeyList list = earlier.list;
  list.keys.pop_back();
  earlier.list.generation = 254;
  EXPECT_TRUE(IsDamage(DecodeKeyList(*EncodeSuccessor(list, earlier, {}).value()).status()));
  earlier.list.generation = 255;
  EXPECT_EQ(DecodeKeyList(*EncodeSuccessor(list, earlier, {}).value()).status(), OkStatus());
}

TEST_F(FrequentBackupTest, ARottenPieceIsReplacedWithinADayAndAtOnceByAnOrdinaryBackup) {
  Fill(40);
  const auto rot = [&](const Created& created) {
    testing::WriteWholeFile(Folder(path_).PathOf(FirstListOf(created).pieces[0].digest), "rot");
  };
  rot(BackUp());
  source_.has_cut = false;  // Listing the keys does not count as a check.
  EXPECT_EQ(BackUpAfter(kOneDay / 4).damage, OkStatus());
  source_.has_cut = true;
  EXPECT_EQ(BackUpAfter(kOneDay / 8).damage, OkStatus());
  const Created checked = BackUpAfter(kOneDay / 4);
  EXPECT_TRUE(IsDamage(checked.damage));
  EXPECT_EQ(Read().value(), source_.contents());

  rot(checked);
  cadence_ = Cadence::kOrdinary;
  EXPECT_TRUE(IsDamage(BackUpAfter().damage));
  EXPECT_EQ(Read().value(), source_.contents());
}

TEST_F(FrequentBackupTest, DamageThatAnyCommandHasFoundIsHealedByTheNextBackup) {
  Fill(40);
  const std::string piece = Folder(path_).PathOf(FirstListOf(BackUp()).pieces[0].digest);
  const std::vector<std::function<bool()>> finders = {[&] { return Read().ok(); },
                                                      [&] { return BadFiles().empty(); },
                                                      [&] { return PruneTo(9).ok(); }};
  for (const auto& is_sound : finders) {
    testing::WriteWholeFile(piece, "rot");
    EXPECT_FALSE(is_sound());
    EXPECT_TRUE(IsDamage(BackUpAfter().damage));
    EXPECT_FALSE(std::filesystem::exists(path_ + "/damaged"));
    EXPECT_TRUE(BadFiles().empty());
  }
}

TEST_F(FrequentBackupTest, DamageThatCannotBeHealedEndsByTheAdviceOfPrune) {
  Fill(40);
  const Created first = BackUp();
  const KeyList list = FirstListOf(first);
  std::filesystem::remove(Folder(path_).PathOf(list.pieces[0].digest));
  EXPECT_THAT(Message(PruneTo(9).status()), ::testing::HasSubstr("Run kvctl backup create"));
  source_.Put(list.keys[0].key, "other");
  BackUpAfter();
  EXPECT_EQ(BackUpAfter().skipped_partitions, 2U) << "a note slows no backup that avoids the piece";
  EXPECT_THAT(Message(PruneTo(9).status()),
              ::testing::EndsWith("delete the manifest of " + first.backup.id.name));
  std::filesystem::remove(Folder(path_).PathOf(first.backup.id));
  EXPECT_EQ(PruneTo(9).value().kept, 2U);
  EXPECT_FALSE(std::filesystem::exists(path_ + "/damaged"));
  EXPECT_EQ(Read().value(), source_.contents());
}

TEST_F(FrequentBackupTest, WithoutReadableNotesEveryPieceIsChecked) {
  Fill(40);
  testing::WriteWholeFile(Folder(path_).PathOf(FirstListOf(BackUp()).pieces[0].digest), "rot");
  testing::WriteWholeFile(path_ + "/damaged", "no folder");
  EXPECT_EQ(BadFiles().size(), 1U);
  BackUpAfter();
  EXPECT_EQ(Read().value(), source_.contents());
}

TEST_F(FrequentBackupTest, AfterOneDamagedFileAllPartitionsAreChecked) {
  Fill(40);
  const Created first = BackUp();
  testing::WriteWholeFile(Folder(path_).PathOf(FirstListOf(first).pieces[0].digest), "rot");
  std::filesystem::remove(Folder(path_).PathOf(first.backup.manifest.partitions[1].key_lists[0]));
  EXPECT_EQ(BackUpAfter().reread_partitions, 2U);
  EXPECT_EQ(Read().value(), source_.contents());
}

TEST_F(FrequentBackupTest, PruneRewritesADifferenceWithItsBaseAndVerifyNamesEachOfThem) {
  source_.head.partition_count = 1;
  Fill(20, 10);
  PutRandom(0, 10'000);
  BackUp();
  PutRandom(0, 10);
  ASSERT_EQ(FirstListOf(BackUpAfter()).bases.size(), 1U);
  EXPECT_EQ(PruneTo(1).value().rewritten_pieces, 1U);
  EXPECT_EQ(Read().value(), source_.contents());
  EXPECT_EQ(BackUpAfter().skipped_partitions, 1U);
  for (const auto& [path, bytes] : Files()) {
    testing::WriteWholeFile(path, WithFlippedBit(bytes, 100));
    EXPECT_THAT(BadFiles(), ::testing::ElementsAre(path));
    testing::WriteWholeFile(path, bytes);
  }
}

TEST_F(FrequentBackupTest, TheBackupBeforeALossOfHalfTheKeysStaysForAWeek) {
  Fill(5);
  const Created good = BackUp();
  source_.entries.erase("k0");
  EXPECT_TRUE(BackUpAfter().before_loss.empty());
  source_.entries.clear();
  Fill(2);
  EXPECT_EQ(BackUpAfter().before_loss.at(0).id.name, good.backup.id.name);
  BackUpAfter(6 * kOneDay);
  const Retention keep{.now = source_.head.started_at + 100 * kOneDay};
  EXPECT_EQ(PruneBy(keep).value().pinned, 1U);
  EXPECT_EQ(Read(good.backup.id.name).value().size(), 5U);
  BackUpAfter(2 * kOneDay);
  BackUpAfter();
  EXPECT_EQ(PruneBy(keep).value().kept, 1U);
}

TEST_F(FrequentBackupTest, ALossDoesNotShortenTheOperatorsPin) {
  Fill(4);
  const ManifestId pinned = BackUp().backup.id;
  ASSERT_EQ(Folder(path_).SetPinned(pinned, true), OkStatus());
  source_.entries.clear();
  BackUpAfter();
  BackUpAfter(8 * kOneDay);
  BackUpAfter();
  EXPECT_EQ(PruneBy({.now = source_.head.started_at}).value().pinned, 1U);
}

}  // namespace
}  // namespace kvd::backup
