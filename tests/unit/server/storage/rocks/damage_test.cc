// One partition in a sorted run of small files, of which each block is damaged in turn.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "server/storage/files.h"
#include "server/storage/keys.h"
#include "server/storage/range_reader.h"
#include "server/storage/record.h"
#include "server/storage/rocks/database.h"
#include "server/storage/rocks/rocks_store.h"
#include "server/storage/rocks/watched_reads.h"
#include "tests/unit/server/storage/ids.h"
#include "tests/unit/server/storage/temp_dir.h"

namespace kvd::storage {
namespace {

void FlipBit(const std::string& path, size_t at) {
  std::string bytes = ReadFile(path).value();
  bytes[at] = static_cast<char>(bytes[at] ^ 1);
  ASSERT_TRUE(ReplaceFile(path, bytes).ok());
}

std::string FirstTableIn(const std::string& folder) {
  const std::vector<std::string> names = NamesIn(folder);
  const auto is_table = [](const std::string& name) { return name.ends_with(".sst"); };
  return folder + "/" + *std::ranges::find_if(names, is_table);
}

class DamagedBlockTest : public ::testing::Test {
 protected:
  static constexpr size_t kKeys = 40;
  static constexpr size_t kValueBytes = 5000;  // Each fills a block.

  DamagedBlockTest() {
    rocksdb::Options options = SafeOptions(/*must_exist=*/false);
    options.compression = rocksdb::kNoCompression;
    options.target_file_size_base = 6 * kValueBytes;
    const auto db = Database::Open(options, dir_ / "whole", {}, std::nullopt).value();
    for (size_t i = 0; i < kKeys; ++i) {
      keys_.push_back({fmt::format("k{:02}", i), {i + 1, std::string(kValueBytes, 'v')}});
    }
    for (const size_t half : {0, 1}) {  // Two files that overlap have to be merged.
      rocksdb::WriteBatch batch;
      for (size_t i = half; i < kKeys; i += 2) {
        EXPECT_TRUE(
            batch.Put(DataKey(kPartition, 1, keys_[i].key), EncodeStoredValue(keys_[i].value))
                .ok());
      }
      EXPECT_TRUE(db->Write({}, batch).ok());
      EXPECT_TRUE(db->Flush().ok());
    }
    EXPECT_TRUE(db->Merge(AppliedKey(kPartition), EndOfPartition(kPartition)).ok());
  }

  void ExpectErrorOrAllKeys(const Store& store, const KeyRange& range, Direction direction) const {
    auto missing =
        std::ranges::count_if(keys_, [&](const StoredKey& one) { return range.Contains(one.key); });
    const auto tick_off = [&](const RangeRecord& record) {
      missing -= record.head ? 1 : 0;
      return true;
    };
    const Status visited =
        store.OpenRange(kPartition, range).value()->Visit(1, direction, tick_off);
    EXPECT_TRUE(!visited.ok() || missing == 0) << missing << " keys below " << range.end;
  }

  // Of gets, of a client's scan, and of the scan of a transfer.
  void ExpectErrorsOrRightData(const Store& store) const {
    for (const auto& [key, value] : keys_) {
      const auto got = store.Get(kPartition, 1, key);
      EXPECT_TRUE(!got.ok() || *got == value) << key;
    }
    for (const Direction direction : {Direction::kForward, Direction::kReverse}) {
      ExpectErrorOrAllKeys(store, {}, direction);
      for (const StoredKey& end : keys_) ExpectErrorOrAllKeys(store, {.end = end.key}, direction);
    }
    const auto scanned = store.Scan(kPartition, 1, "", kKeys + 1);
    EXPECT_TRUE(!scanned.ok() || *scanned == keys_) << scanned->size() << " keys";
  }

  void DamageAndRead(const std::string& folder, const std::string& name, size_t at) const {
    SCOPED_TRACE(fmt::format("{} at {}", name, at));
    std::filesystem::remove_all(dir_ / "damaged");
    std::filesystem::copy(dir_ / folder, dir_ / "damaged");
    FlipBit(dir_ / ("damaged/" + name), at);
    const auto store = OpenRocksStore(dir_ / "damaged", {.on_fatal = {}});
    if (store.ok()) ExpectErrorsOrRightData(**store);
  }

  void DamageEachBlock(const std::vector<std::string>& names) const {
    size_t tables = 0;
    for (const std::string& name : names) {
      if (!name.ends_with(".sst")) continue;
      ++tables;
      const size_t size = std::filesystem::file_size(dir_ / ("whole/" + name));
      for (size_t at = 200; at < size; at += kValueBytes) DamageAndRead("whole", name, at);
    }
    EXPECT_GT(tables, 2U);
  }

  void DamageSecondKey() const { FlipBit(FirstTableIn(dir_ / "whole"), kValueBytes + 200); }

  const TempDir dir_;
  std::vector<StoredKey> keys_;
};

TEST_F(DamagedBlockTest, IsAnErrorAndNeverAGap) {
  DamageEachBlock(NamesIn(dir_ / "whole"));
}

TEST_F(DamagedBlockTest, BesideARangeDeletionIsNoGapEither) {
  const std::vector<std::string> older = NamesIn(dir_ / "whole");
  {
    const auto db =
        Database::Open(SafeOptions(/*must_exist=*/true), dir_ / "whole", {}, {}).value();
    rocksdb::WriteBatch batch;
    ASSERT_TRUE(
        batch.DeleteRange(DataKey(kPartition, 1, "k02"), DataKey(kPartition, 1, "k09")).ok());
    ASSERT_TRUE(db->Write({}, batch).ok());
    ASSERT_TRUE(db->Flush().ok());
  }
  keys_.erase(keys_.begin() + 2, keys_.begin() + 9);
  DamageEachBlock(older);
}

TEST_F(DamagedBlockTest, HidesOnlyTheNamesInIt) {
  DamageSecondKey();
  const auto store = OpenRocksStore(dir_ / "whole", {.for_salvage = true, .on_fatal = {}}).value();
  const auto tick_off = [this](const IndexEntry& name) {
    std::erase_if(keys_, [&](const StoredKey& one) { return one.key == name.key; });
    return OkStatus();
  };
  ASSERT_TRUE(store->VisitNames(tick_off).value());
  ASSERT_EQ(keys_.size(), 1U);
  EXPECT_EQ(keys_.front().key, "k01");
}

TEST_F(DamagedBlockTest, AMissingFileIsDamageAndHidesNoOtherFile) {
  std::filesystem::remove(FirstTableIn(dir_ / "whole"));
  const auto store = OpenRocksStore(dir_ / "whole", {.for_salvage = true, .on_fatal = {}}).value();
  EXPECT_EQ(store->Get(kPartition, 1, "k00").status().code(), StatusCode::kDataLoss);
  size_t readable = 0;
  const auto read = [&](const IndexEntry& name) {
    ++readable;
    return store->Get(kPartition, 1, name.key).status();
  };
  EXPECT_TRUE(store->VisitNames(read).ok());
  EXPECT_GT(readable, kKeys * 3 / 4);
}

TEST_F(DamagedBlockTest, IsFoundByTheScrubberAndAgainAtOnceAfterARestart) {
  auto store = OpenRocksStore(dir_ / "whole", {.on_fatal = {}}).value();
  EXPECT_TRUE(store->VerifyFiles(kPartition, /*run=*/1, [] { return false; }).ok());
  EXPECT_GT(store->figures().scrubbed_bytes, kKeys * kValueBytes);
  DamageSecondKey();
  for (const Duration period : {Duration(std::chrono::milliseconds(50)), Duration::zero()}) {
    store.reset();
    store = OpenRocksStore(dir_ / "whole", {.scrub_every = period, .on_fatal = {}}).value();
    while (store->damage().ok()) std::this_thread::yield();
    EXPECT_EQ(store->damage().code(), StatusCode::kDataLoss);
  }
}

TEST_F(DamagedBlockTest, DamageIsRememberedUntilAllFilesAreFoundSound) {
  std::atomic<bool> is_sound = false;
  std::atomic<bool> is_held = true;
  const auto verify = [&](const IsCancelled& is_cancelled) {
    while (is_sound && is_held && !is_cancelled()) {
    }
    return is_sound ? OkStatus() : MakeStatus(StatusCode::kDataLoss, "a bad sector");
  };
  const RocksStoreOptions options{.verify_other_files = verify, .on_fatal = {}};
  auto store = OpenRocksStore(dir_ / "whole", options).value();
  EXPECT_FALSE(store->was_damaged());
  EXPECT_FALSE(store->VerifyFiles(kPartition, /*run=*/1, [] { return false; }).ok());
  store.reset();
  is_sound = true;
  store = OpenRocksStore(dir_ / "whole", options).value();
  EXPECT_TRUE(store->was_damaged());
  is_held = false;
  while (store->was_damaged()) std::this_thread::yield();
  EXPECT_EQ(store->damage(), OkStatus());
}

TEST_F(DamagedBlockTest, ATableThatCannotBeOpenedAgainIsDamage) {
  const auto store = OpenRocksStore(dir_ / "whole", {.on_fatal = {}}).value();
  std::filesystem::remove(FirstTableIn(dir_ / "whole"));
  EXPECT_EQ(store->VerifyFiles(kPartition, /*run=*/1, [] { return false; }).code(),
            StatusCode::kDataLoss);
}

TEST_F(DamagedBlockTest, AFileThatLooksEmptyIsDamagedOnlyWhileItIsInUse) {
  const auto db = Database::Open(SafeOptions(/*must_exist=*/true), dir_ / "whole", {}, {}).value();
  Database::File file = db->Files().front();
  std::filesystem::resize_file(file.path, 0);
  EXPECT_EQ(db->Verify(file, /*pace=*/nullptr).code(), StatusCode::kDataLoss);
  std::filesystem::copy(file.path, dir_ / "merged.sst");
  file.path = dir_ / "merged.sst";
  EXPECT_EQ(db->Verify(file, /*pace=*/nullptr), OkStatus());
}

TEST_F(DamagedBlockTest, EveryByteOfTheManifestIsVerified) {
  const auto db = Database::Open(SafeOptions(/*must_exist=*/true), dir_ / "whole", {}, {}).value();
  std::string manifest = ReadFile(dir_ / "whole/CURRENT").value();
  manifest.pop_back();
  for (const std::string& path : {dir_ / "whole/CURRENT", dir_ / ("whole/" + manifest)}) {
    const std::string bytes = ReadFile(path).value();
    std::fstream file(path);
    for (std::streamoff at = 0; at < std::ssize(bytes); ++at) {
      const char right = bytes[static_cast<size_t>(at)];
      file.seekp(at).put(static_cast<char>(right ^ 0x40)).flush();
      ASSERT_FALSE(db->VerifyManifest().ok()) << path << " at " << at;
      file.seekp(at).put(right).flush();
    }
  }
  EXPECT_EQ(db->VerifyManifest(), OkStatus());
  std::filesystem::resize_file(dir_ / ("whole/" + manifest), 0);
  EXPECT_EQ(db->VerifyManifest().code(), StatusCode::kDataLoss);
}

TEST_F(DamagedBlockTest, AManifestOfSeveralBlocksIsIntact) {
  const auto db = Database::Open(SafeOptions(/*must_exist=*/true), dir_ / "whole", {}, {}).value();
  rocksdb::WriteBatch batch;  // The MANIFEST has the first and the last key of each table.
  ASSERT_TRUE(batch.Put(std::string(50'000, 'k'), "").ok());
  ASSERT_TRUE(db->Write({}, batch).ok());
  ASSERT_TRUE(db->Flush().ok());
  EXPECT_EQ(db->VerifyManifest(), OkStatus());
}

TEST_F(DamagedBlockTest, AnIncompleteCheckIsNoVerdictAndIsRepeated) {
  Status others = MakeStatus(StatusCode::kUnavailable, "too many open files");
  const auto verify_others = [&](const IsCancelled&) { return others; };
  const auto store =
      OpenRocksStore(dir_ / "whole", {.verify_other_files = verify_others, .on_fatal = {}}).value();
  const auto verify = [&] {
    return store->VerifyFiles(kPartition, /*run=*/1, [] { return false; });
  };
  EXPECT_EQ(verify(), others);
  EXPECT_TRUE(store->damage().ok());
  others = MakeStatus(StatusCode::kNotFound, "IDENTITY is missing");
  EXPECT_EQ(verify().code(), StatusCode::kDataLoss);
}

// A file system whose reads fail as they do for a wrong checksum on ext4 or XFS.
struct BadMessageFiles : rocksdb::FileSystemWrapper {
  struct File : rocksdb::FSRandomAccessFile {
    rocksdb::IOStatus Read(uint64_t /*offset*/, size_t /*bytes*/,
                           const rocksdb::IOOptions& /*options*/, rocksdb::Slice* /*result*/,
                           char* /*scratch*/, rocksdb::IODebugContext* /*debug*/) const override {
      errno = EBADMSG;
      return rocksdb::IOStatus::IOError();
    }
  };

  using FileSystemWrapper::FileSystemWrapper;
  [[nodiscard]] const char* Name() const override { return "BadMessageFiles"; }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& /*path*/,
                                        const rocksdb::FileOptions& /*options*/,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* /*debug*/) override {
    *file = std::make_unique<File>();
    return rocksdb::IOStatus::OK();
  }
};

TEST(WatchedReadsTest, AChecksumErrorOfTheFileSystemIsCorruption) {
  WatchedReads reads(std::make_shared<BadMessageFiles>(rocksdb::FileSystem::Default()));
  std::unique_ptr<rocksdb::FSRandomAccessFile> file;
  ASSERT_TRUE(reads.NewRandomAccessFile("table", {}, &file, nullptr).ok());
  EXPECT_TRUE(file->Read(0, 1, {}, nullptr, nullptr, nullptr).IsCorruption());
}

// The values compress, so that the file is mostly filters, indexes and properties.
TEST_F(DamagedBlockTest, OfAnIndexOrAFilterIsNoGapEither) {
  {
    const auto store = OpenRocksStore(dir_ / "own", {.on_fatal = {}}).value();
    StoreBatch batch;
    for (const auto& [key, value] : keys_) batch.Add(StoreBatch::Put{kPartition, 1, key, value});
    ASSERT_TRUE(store->Write(batch).ok());
    ASSERT_TRUE(store->Flush().ok());
  }
  const std::filesystem::path table = FirstTableIn(dir_ / "own");
  const size_t size = std::filesystem::file_size(table);
  for (size_t back = 1; back < std::min<size_t>(size, 2500); back += 43) {
    DamageAndRead("own", table.filename(), size - back);
  }
}

TEST_F(DamagedBlockTest, ThatAMergeMeetsIsToldAndTheDatabaseGoesOn) {
  DamageSecondKey();
  const auto db = Database::Open(SafeOptions(/*must_exist=*/true), dir_ / "whole", {}, {}).value();
  const auto write_around_all_keys = [&db] {
    rocksdb::WriteBatch batch;
    for (const char* key : {"a", "z"}) EXPECT_TRUE(batch.Put(DataKey(kPartition, 1, key), "").ok());
    EXPECT_TRUE(db->Write({}, batch).ok());
    EXPECT_TRUE(db->Flush().ok());
  };
  write_around_all_keys();
  EXPECT_TRUE(db->damage().ok());
  EXPECT_FALSE(db->Merge(AppliedKey(kPartition), EndOfPartition(kPartition)).ok());
  EXPECT_EQ(db->damage().code(), StatusCode::kDataLoss);
  write_around_all_keys();
}

}  // namespace
}  // namespace kvd::storage
