// The quotas and lifetimes of kept states. transactions/snapshot_test.cc shows them in a cluster.

#include "server/node/replicas/kept_cuts.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <optional>

#include "tests/support/storage/memory_store.h"
#include "tests/unit/server/node/names.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;

class KeptCutsTest : public ::testing::Test {
 protected:
  // What one of three nodes owns of the default 256 partitions.
  static constexpr uint32_t kOwned = 86;

  // Each snapshot is taken a millisecond after the one before.
  uint64_t TakeSnapshot(uint32_t partitions = kOwned) {
    context_.now += 1ms;
    ++last_id_;
    for (uint32_t p = 0; p < partitions; ++p)
      cuts_.KeepOfSnapshot(last_id_, PartitionId{p}, state_);
    return last_id_;
  }
  uint64_t TakeCut() {
    context_.now += 1ms;
    cuts_.KeepOfCut(kP4, {.cut = ++last_id_, .snapshot = state_});
    return last_id_;
  }
  void Read(uint64_t id) { cuts_.Renew({&id, 1}); }
  void Pass(Duration time, bool is_disk_full = false) {
    context_.now += time;
    cuts_.Advance(is_disk_full);
  }

  [[nodiscard]] bool HasSnapshot(uint64_t id) const {
    return cuts_.FindOfSnapshot(id, kP4) != nullptr;
  }
  [[nodiscard]] bool HasCut(uint64_t id) const {
    return cuts_.FindOfCut(kP4, {id, state_->applied().index}) != nullptr;
  }
  [[nodiscard]] Counts Counted() const {
    Counts counts;
    cuts_.AddTo(counts);
    return counts;
  }

  storage::MemoryStore store_;
  const KeptCuts::State state_ = store_.OpenSnapshot(kP4).value();
  Context context_;
  Effects effects_;
  PeerOutbox outbox_{context_, effects_};
  const std::optional<Peers> peers_;
  KeptCuts cuts_{RequestLimits(), context_, outbox_, peers_};
  uint64_t last_id_ = 0;
};

TEST_F(KeptCutsTest, TenThousandAbandonedSnapshotsTakeBoundedMemoryAndDisplaceOnlyIdleOnes) {
  const uint64_t cut = TakeCut();
  const uint64_t read = TakeSnapshot();
  const uint64_t oldest_idle = last_id_ + 1;
  for (int i = 0; i < 10'000; ++i) {
    Read(TakeSnapshot());  // A visitor reads the first page, and leaves.
    if (i % 1000 == 0) Read(read);
  }
  EXPECT_TRUE(HasCut(cut));
  EXPECT_TRUE(HasSnapshot(read));
  EXPECT_FALSE(HasSnapshot(oldest_idle));
  EXPECT_TRUE(HasSnapshot(last_id_ - 2500));
  const Counts counts = Counted();
  EXPECT_LE(counts.range_snapshot_bytes, 128U << 20U);
  EXPECT_EQ(counts.range_snapshots + counts.range_snapshots_displaced, 10'001U);
  const auto references = static_cast<uint64_t>(state_.use_count());
  EXPECT_EQ(references, kOwned * counts.range_snapshots + 2) << "the cut and the test have one";

  Pass(1min);
  EXPECT_EQ(Counted().range_snapshot_bytes, 0U);
  EXPECT_EQ(state_.use_count(), 1);
}

TEST_F(KeptCutsTest, ASnapshotThatWasNotReadYetOutlastsThoseThatHaveBeenIdleForLonger) {
  while (Counted().range_snapshots_displaced == 0) Read(TakeSnapshot());
  const uint64_t fresh = TakeSnapshot();
  for (int i = 0; i < 10; ++i) TakeSnapshot();
  EXPECT_TRUE(HasSnapshot(fresh));
}

TEST_F(KeptCutsTest, EachShardHasAnEqualPartOfTheMemory) {
  const Context of_eight{.shard = {.index = 3, .count = 8}};
  KeptCuts cuts(RequestLimits(), of_eight, outbox_, peers_);
  for (uint64_t id = 1; id <= 30'000; ++id) cuts.KeepOfSnapshot(id, kP4, state_);
  Counts counts;
  cuts.AddTo(counts);
  EXPECT_GT(counts.range_snapshot_bytes, 15U << 20U);
  EXPECT_LE(counts.range_snapshot_bytes, 16U << 20U);
}

TEST_F(KeptCutsTest, SomeSnapshotsAreKeptHoweverLittleMemoryThereIs) {
  cuts_.SetLimits({.max_inflight_bytes = 1});
  for (int i = 0; i < 100; ++i) TakeSnapshot();
  EXPECT_EQ(Counted().range_snapshots, KeptCuts::kMinSnapshots);
}

TEST_F(KeptCutsTest, AThirdCutDisplacesAnUnreadOneOrElseTheLongestIdleOneButNoSnapshot) {
  const uint64_t snapshot = TakeSnapshot();
  const uint64_t of_backup = TakeCut();
  Read(of_backup);
  const uint64_t failed = TakeCut();
  const uint64_t third = TakeCut();
  EXPECT_TRUE(HasCut(of_backup));
  EXPECT_FALSE(HasCut(failed));

  Read(third);
  Read(of_backup);
  EXPECT_TRUE(HasCut(TakeCut()));
  EXPECT_TRUE(HasCut(of_backup));
  EXPECT_FALSE(HasCut(third));
  EXPECT_TRUE(HasSnapshot(snapshot));
}

TEST_F(KeptCutsTest, TheIdOfACutNeitherReadsNorReleasesItAsASnapshot) {
  const uint64_t cut = TakeCut();
  EXPECT_FALSE(HasSnapshot(cut));
  cuts_.Drop({&cut, 1});
  EXPECT_TRUE(HasCut(cut));
}

TEST_F(KeptCutsTest, StatesThatAreReplacedForgottenOrReleasedGiveTheirMemoryBack) {
  const uint64_t id = TakeSnapshot();
  const uint64_t bytes = Counted().range_snapshot_bytes;
  cuts_.KeepOfSnapshot(id, kP4, state_);
  EXPECT_EQ(Counted().range_snapshot_bytes, bytes);
  cuts_.Forget(kP4);
  EXPECT_FALSE(HasSnapshot(id));
  EXPECT_LT(Counted().range_snapshot_bytes, bytes);
  cuts_.Drop({&id, 1});
  EXPECT_EQ(Counted().range_snapshot_bytes, 0U);
  EXPECT_EQ(cuts_.NextWakeAt(), Instant::max());
}

TEST_F(KeptCutsTest, ReadingExtendsALifetimeExceptOnAFullDisk) {
  const uint64_t cut = TakeCut();
  const uint64_t snapshot = TakeSnapshot();
  Pass(50s);
  Read(cut);
  Read(snapshot);
  EXPECT_EQ(cuts_.NextWakeAt(), context_.now + 1min);
  Pass(50s);
  EXPECT_TRUE(HasCut(cut) && HasSnapshot(snapshot));
  const uint64_t young = TakeSnapshot();
  Pass(1s, /*is_disk_full=*/true);
  EXPECT_FALSE(HasCut(cut) || HasSnapshot(snapshot));
  EXPECT_TRUE(HasSnapshot(young));
}

TEST_F(KeptCutsTest, ASnapshotThatIsReadAllTheTimeEndsAfterADay) {
  const uint64_t id = TakeSnapshot();
  for (Duration age = 30s; age < 24h; age += 30s) {
    Pass(30s);
    Read(id);
  }
  EXPECT_TRUE(HasSnapshot(id));
  Pass(30s);
  EXPECT_FALSE(HasSnapshot(id));
}

TEST_F(KeptCutsTest, TheStateAtAMarkIsKeptOnlyIfItsSnapshotWasInUseWithinAMinute) {
  const auto is_kept = [this](uint64_t id) {
    cuts_.KeepIfWanted(kP4, {id, state_});
    return cuts_.FindOfSnapshot(id, kP4, state_->applied().index) != nullptr;
  };
  const uint64_t unknown = 1;
  const uint64_t idle = 2;
  const uint64_t released = 3;
  const uint64_t wanted = 4;
  Read(idle);
  Pass(30s);
  Read(released);
  Read(wanted);
  cuts_.Drop({&released, 1});
  Pass(30s);
  for (const uint64_t id : {unknown, idle, released}) EXPECT_FALSE(is_kept(id)) << id;
  EXPECT_TRUE(is_kept(wanted));
}

}  // namespace
}  // namespace kvd::node
