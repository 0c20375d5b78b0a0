// The world of the backup tests: a cluster in memory, and a folder.
//
// Threading: confined to the test.
#pragma once

#include <gtest/gtest.h>

#include <filesystem>
#include <functional>
#include <map>
#include <numeric>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/backup/create.h"
#include "client/backup/order.h"
#include "client/backup/prune.h"
#include "client/backup/read.h"
#include "client/backup/verify.h"
#include "common/bytes.h"
#include "common/hash.h"
#include "common/random.h"
#include "tests/support/files.h"

namespace kvd::backup {

// Value and end, by key. Part 7 of a key is there as "KEY#7".
using Contents = std::map<std::string, std::pair<std::string, UnixMillis>>;

inline std::string NameOf(std::string_view key, std::optional<PartNumber> part) {
  return std::string(key) + (part ? "#" + std::to_string(*part) : "");
}

class MemorySource final : public Source {
 public:
  void Put(const std::string& key, const std::string& value, UnixMillis end = 0) {
    entries[key] = {key, ++index, end, value, value.size(), Hash64(value)};
    entries[key].has_parts = parts.contains(key);
  }

  [[nodiscard]] Contents contents() const {
    Contents all;
    for (const auto& [key, entry] : entries) all[key] = {*entry.value, entry.expires_at};
    for (const auto& [key, values] : parts) {
      for (const auto& [number, value] : values)
        all[NameOf(key, number)] = {value, entries.at(key).expires_at};
    }
    return all;
  }

  StatusOr<client::PartitionState> StateOf(uint32_t partition) override {
    if (!has_cut) return client::PartitionState();
    ByteWriter all;
    for (const auto& [key, entry] : entries) {
      if (PartitionOf(key, head.partition_count).value != partition) continue;
      all.String(key).Integers(entry.version, entry.expires_at, entry.value_hash);
    }
    return client::PartitionState{index, Hash64(all.bytes())};
  }

  void Begin(uint32_t partition, Index known) override {
    partition_ = partition;
    next_ = 0;
    pages_ = {{.index = index}};
    for (const auto& [key, entry] : entries) {
      if (PartitionOf(key, head.partition_count).value != partition) continue;
      if (!key.starts_with(head.series.prefix)) continue;
      pages_.push_back({{entry}, index});
      if (entry.version <= known) pages_.back().entries[0].value.reset();
      if (entry.version > known) ++values_sent;
    }
  }

  StatusOr<std::optional<client::PartitionPage>> NextPage() override {
    if (before_page) KVD_RETURN_IF_ERROR(before_page(partition_));
    if (next_ == pages_.size()) return std::nullopt;
    return pages_[next_++];
  }

  Status ReadParts(const client::PartitionEntry& entry, const PartSink& take) override {
    for (const auto& [number, value] : parts.at(entry.key)) {
      if (before_page) KVD_RETURN_IF_ERROR(before_page(partition_));
      ++values_sent;
      KVD_RETURN_IF_ERROR(take(number, value));
    }
    return OkStatus();
  }

  [[nodiscard]] UnixMillis Now() const override { return head.started_at; }
  [[nodiscard]] bool is_one_moment() const override { return has_cut; }

  Manifest head{.cluster = "demo", .started_at = 1'800'000'000'000, .partition_count = 2};
  std::map<std::string, client::PartitionEntry> entries;
  std::map<std::string, std::map<PartNumber, std::string>> parts;  // Put() the key after a change.
  Index index = 0;
  size_t values_sent = 0;
  bool has_cut = false;
  std::function<Status(uint32_t partition)> before_page;

 private:
  uint32_t partition_ = 0;
  std::vector<client::PartitionPage> pages_;
  size_t next_ = 0;
};

inline Status GoOn(uint64_t /*keys*/, uint64_t /*done*/, uint64_t /*total*/) {
  return OkStatus();
}

inline Visitor CollectInto(Contents& contents) {
  return [&contents](const Position&, const std::vector<Record>& records) {
    for (const Record& record : records) {
      EXPECT_TRUE(
          contents.try_emplace(NameOf(record.key, record.part), record.value, record.expires_at)
              .second);
    }
    return OkStatus();
  };
}

inline std::string WithFlippedBit(std::string bytes, size_t bit) {
  bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ (1 << (bit % 8)));
  return bytes;
}

// Replaces the file by a link at which stat() and open() fail, also for root.
inline void MakeUnreadable(const std::string& path) {
  std::filesystem::remove(path);
  std::filesystem::create_symlink(std::string(300, 'x'), path);
}

class BackupWorld : public ::testing::Test {
 protected:
  void PutRandom(uint64_t key, size_t bytes) {
    std::string value(bytes, '\0');
    for (char& c : value) c = static_cast<char>(random_.Next());
    source_.Put("k" + std::to_string(key), value, key % 3);
  }

  void Fill(uint64_t keys, size_t bytes = 1000) {
    for (uint64_t key = 0; key < keys; ++key) PutRandom(key, bytes);
  }

  StatusOr<Created> TryBackUp() {
    source_.values_sent = 0;
    Folder folder(path_);
    KVD_RETURN_IF_ERROR(folder.Open(Folder::Access::kCreate));
    ReadStream all{source_, std::vector<uint32_t>(source_.head.partition_count)};
    std::iota(all.partitions.begin(), all.partitions.end(), 0U);
    return Create(folder, {&all, 1}, source_.head, sizes_, cadence_, cluster_time_);
  }

  Created BackUp() { return TryBackUp().value(); }

  void InterruptBackupAt(uint32_t partition) {
    source_.before_page = [partition](uint32_t at) {
      return at == partition ? MakeStatus(StatusCode::kCancelled, "stop") : OkStatus();
    };
    EXPECT_EQ(TryBackUp().status().code(), StatusCode::kCancelled);
    source_.before_page = {};
  }

  StatusOr<Contents> Read(const std::optional<std::string>& name = {}) {
    Folder folder(path_);
    KVD_RETURN_IF_ERROR(folder.Open(Folder::Access::kRead));
    KVD_ASSIGN_OR_RETURN(const Backup backup, ChooseBackup(folder, name));
    Contents contents;
    KVD_RETURN_IF_ERROR(ReadBackup(folder, backup, "", CollectInto(contents)));
    return contents;
  }

  StatusOr<Pruned> PruneTo(uint64_t keep, const Progress& progress = GoOn) {
    return PruneBy({.count = keep}, progress);
  }

  StatusOr<Pruned> PruneBy(const Retention& keep, const Progress& progress = GoOn) {
    Folder folder(path_);
    KVD_RETURN_IF_ERROR(folder.Open(Folder::Access::kPrune));
    return Prune(folder, keep, progress);
  }

  std::vector<std::string> BadFiles() {
    Folder folder(path_);
    EXPECT_EQ(folder.Open(Folder::Access::kRead), OkStatus());
    const Verified verified = VerifyFolder(folder, GoOn).value();
    std::vector<std::string> paths;
    for (const auto& [path, fault] : verified.faults) {
      EXPECT_TRUE(IsDamage(fault.status) && Message(fault.status).starts_with(path))
          << fault.status;
      paths.push_back(path);
    }
    return paths;
  }

  // Their bytes, by path. Notes of damage do not count.
  [[nodiscard]] std::map<std::string, std::string> Files() const {
    std::map<std::string, std::string> all;
    for (const auto& file : std::filesystem::recursive_directory_iterator(path_)) {
      if (file.path().parent_path().filename() == "damaged") continue;
      if (file.is_regular_file()) all[file.path()] = testing::ReadWholeFile(file.path());
    }
    return all;
  }

  const testing::TempFolder temp_;
  std::string path_ = temp_.path() / "backups";
  MemorySource source_;
  PieceSizes sizes_;
  Cadence cadence_ = Cadence::kOrdinary;
  std::optional<UnixMillis> cluster_time_;  // By default that of the backup.
  Random random_{1};
};

}  // namespace kvd::backup
