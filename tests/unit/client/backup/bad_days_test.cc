// A folder of frequent backups lives through seeded bad days: mass deletions at any speed, pieces
// that rot, files that cannot be read, and a clock that jumps. A timer creates and prunes.

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <filesystem>
#include <iterator>
#include <map>
#include <string>

#include "tests/unit/client/backup/backup_world.h"

namespace kvd::backup {
namespace {

class BackupBadDaysTest : public BackupWorld, public ::testing::WithParamInterface<uint64_t> {
 protected:
  static constexpr uint64_t kKeys = 128;
  static constexpr UnixMillis kStep = 300'000;
  static constexpr int64_t kMonth = 30 * kMillisPerDay;

  BackupBadDaysTest() {
    random_ = Random(GetParam());
    cadence_ = Cadence::kFrequent;
    source_.has_cut = true;
    cluster_time_ = source_.head.started_at;
    if (GetParam() % 2 == 0) keep_ = {.within = std::chrono::hours(2), .hourly = 24, .daily = 3};
  }

  // One run of the timer. Returns the name of its backup.
  std::string RunTimerAfter(UnixMillis pause) {
    *cluster_time_ += pause;
    if (random_.Below(5) == 0) skew_ = std::array<int64_t, 4>{0, 0, kMonth, -kMonth}[Below(4)];
    if (is_last_whole_) skew_ = std::max<int64_t>(skew_, 0);  // It would seem a month old for good.
    source_.head.started_at = keep_.now = *cluster_time_ + static_cast<UnixMillis>(skew_);
    if (!source_.entries.empty() && Below(2) == 0) source_.Put(AnyOf(source_.entries), "changed");
    const auto rotten = Below(4) == 0 ? RotAndFindOut() : std::map<std::string, std::string>();
    std::string name = BackUp().backup.id.name;
    EXPECT_TRUE(Read(name).value_or(Contents{{"unreadable", {}}}) == source_.contents()) << name;
    for (const auto& [path, bytes] : rotten) testing::WriteWholeFile(path, bytes);
    if (Below(4) == 0) PruneWhileAFileFails();
    EXPECT_EQ(PruneBy(keep_).status(), OkStatus());
    EXPECT_FALSE(std::filesystem::exists(path_ + "/damaged"));
    for (const auto& [kept, contents] : promised_) {
      EXPECT_TRUE(Read(kept).value_or(Contents()) == contents) << kept << " after " << name;
    }
    return name;
  }

  // Returns the sound copy of the piece.
  std::map<std::string, std::string> RotAndFindOut() {
    auto pieces = Files();
    std::erase_if(pieces, [](const auto& file) { return !DigestFromHex(NameOfFile(file.first)); });
    if (pieces.empty()) return {};
    const std::string path = AnyOf(pieces);
    testing::WriteWholeFile(path, WithFlippedBit(pieces[path], Below(8 * pieces[path].size())));
    if (Below(2) == 0) {
      EXPECT_EQ(BadFiles().size(), 1U);
    } else {
      (void)Read(LatestName());
    }
    return {{path, pieces[path]}};
  }

  void PruneWhileAFileFails() {
    auto before = Files();
    const std::string path = Below(2) == 0 ? path_ + "/renamed" : AnyOf(before);
    MakeUnreadable(path);
    const bool has_pruned = PruneBy(keep_).ok();
    if (std::filesystem::is_symlink(path) && std::filesystem::remove(path)) {
      testing::WriteWholeFile(path, before[path]);
    }
    const auto after = Files();
    EXPECT_TRUE(has_pruned || std::ranges::includes(after, before)) << path;
  }

  void PinByHand(const std::string& name) {
    ASSERT_EQ(Folder(path_).SetPinned({name}, true), OkStatus());
    promised_[name] = source_.contents();
  }

  std::string LatestName() {
    Folder folder(path_);
    EXPECT_EQ(folder.Open(Folder::Access::kRead), OkStatus());
    return folder.backups().back().name;
  }

  static std::string NameOfFile(const std::string& path) {
    return std::filesystem::path(path).filename();
  }

  uint64_t Below(uint64_t bound) { return random_.Below(bound); }

  template <typename Map>
  std::string AnyOf(const Map& map) {
    return std::next(map.begin(), static_cast<int64_t>(Below(map.size())))->first;
  }

  Retention keep_{.count = 1 + GetParam() / 2 % 2};
  int64_t skew_ = 0;
  bool is_last_whole_ = false;
  std::map<std::string, Contents> promised_;
};

TEST_P(BackupBadDaysTest, NewBackupsRestoreAndTheLastWholeOneOutlivesAWeek) {
  Fill(kKeys, 8);
  std::filesystem::rename(Folder(path_).PathOf(BackUp().backup.id), path_ + "/renamed");
  promised_["renamed"] = source_.contents();
  Fill(kKeys, 8);
  if (const std::string first = RunTimerAfter(kStep); Below(2) == 0) PinByHand(first);
  for (uint64_t left = Below(4); left > 0; --left) RunTimerAfter(kStep);
  is_last_whole_ = true;
  const std::string whole = RunTimerAfter(kStep);
  is_last_whole_ = false;
  promised_[whole] = source_.contents();

  // With --keep alone, a deletion must show before the whole backup is due.
  const uint64_t slowest = keep_.hourly > 0 ? 1 : kKeys / 32 + 1;
  const uint64_t speed = std::array<uint64_t, 5>{slowest, 9, 26, 52, kKeys}[GetParam() / 2 % 5];
  while (source_.entries.size() > kKeys / 3 && !HasFailure()) {
    for (uint64_t i = 0; i < speed && !source_.entries.empty(); ++i) {
      source_.entries.erase(AnyOf(source_.entries));
    }
    RunTimerAfter(kStep);
  }
  for (int i = 0; i < 8 && !HasFailure(); ++i) RunTimerAfter(20 * kMillisPerHour);
  EXPECT_LE(PruneBy(keep_).value().pinned, 5U);
}

INSTANTIATE_TEST_SUITE_P(Seeds, BackupBadDaysTest, ::testing::Range<uint64_t>(0, 10));

}  // namespace
}  // namespace kvd::backup
