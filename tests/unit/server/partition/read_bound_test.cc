// The tests by which a reader proves that its keys have not changed since a bound.

#include "server/partition/reads/read_bound.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/reserved_keys.h"
#include "server/partition/command.h"
#include "server/partition/state_machines.h"
#include "tests/support/mutations.h"
#include "tests/support/storage/memory_store.h"
#include "tests/unit/server/partition/ids.h"

namespace kvd::partition {
namespace {

class ReadBoundTest : public ::testing::Test {
 protected:
  class ObservedStore : public storage::MemoryStore {
   public:
    Status Write(storage::StoreBatch batch) override {
      if (before_write) before_write();
      return MemoryStore::Write(std::move(batch));
    }
    std::function<void()> before_write;
  };

  ReadBoundTest() { Write(Batch{{Put{"a", ""}, Put{"b", ""}}}); }

  void Do(Command command) {
    command.now = now_;
    entries_.push_back({entries_.size() + 1, 1, EncodeCommand(command)});
    Apply(*machines_, {entries_.back()});
  }
  void Write(Mutation mutation) { Do({.mutation = std::move(mutation)}); }
  static void Apply(StateMachines& machines, std::vector<storage::LogEntry> entries) {
    const ApplyJob job{kP3, std::move(entries)};
    ASSERT_TRUE(machines.Apply({&job, 1}).ok());
  }

  void PutExpiring(const std::string& key, uint64_t ttl_ms) {
    Write(KeyWrite{.key = key, .lifetime = {Lifetime::Kind::kTtl, ttl_ms}});
  }
  void Pass(uint64_t ms) {
    now_ += ms;
    Write(Batch{});
  }

  [[nodiscard]] ReadBound At(Index index) const { return {index, machines_->changes()->Find(kP3)}; }
  [[nodiscard]] ReadBound Note() const {
    return At(machines_->changes()->Find(kP3)->committed().value());
  }
  [[nodiscard]] bool IsUnchanged(const ReadBound& bound, const std::string& key) const {
    const storage::StoredValue stored = machines_->Read(kP3, key).value().value();
    return bound.IsUnchanged(stored.version, stored.expires_at, now_);
  }

  ObservedStore store_;
  std::unique_ptr<StateMachines> machines_ = std::make_unique<StateMachines>(store_);
  std::vector<storage::LogEntry> entries_;
  UnixMillis now_ = 1'800'000'000'000;
};

TEST_F(ReadBoundTest, APutOrATouchAfterTheBoundIsAChange) {
  const ReadBound bound = Note();
  Write(Put{"a", ""});
  EXPECT_FALSE(IsUnchanged(bound, "a"));
  EXPECT_TRUE(IsUnchanged(Note(), "a"));
  EXPECT_TRUE(IsUnchanged(bound, "b"));
  Write(KeyWrite{
      .key = "b", .action = KeyWrite::Action::kTouch, .lifetime = {Lifetime::Kind::kTtl, 1000}});
  EXPECT_FALSE(IsUnchanged(bound, "b"));
}

TEST_F(ReadBoundTest, ARemovalChangesOnlyItsKeyAndTheRangesThatContainIt) {
  const ReadBound bound = Note();
  Write(Delete{"b"});
  EXPECT_TRUE(bound.MayHaveRemoved("b"));
  EXPECT_TRUE(bound.MayHaveRemoved(KeyRange{"b", "c"}));
  EXPECT_FALSE(bound.MayHaveRemoved("a"));
  EXPECT_FALSE(bound.MayHaveRemoved(KeyRange{"a", "b"}));
  EXPECT_FALSE(Note().MayHaveRemoved("b"));
}

TEST_F(ReadBoundTest, TheRemovalOfAMessageChangesNoRange) {
  const std::string message = std::string(kMessagePrefix) + "1";
  Write(Put{message, ""});
  const ReadBound bound = Note();
  Write(Delete{message});
  EXPECT_FALSE(bound.MayHaveRemoved(KeyRange()));
}

TEST_F(ReadBoundTest, ARemovalIsKnownBeforeTheStoreShowsIt) {
  const ReadBound bound = Note();
  bool was_known = false;
  store_.before_write = [&] { was_known = bound.MayHaveRemoved("a"); };
  Write(Delete{"a"});
  EXPECT_TRUE(was_known);
}

TEST_F(ReadBoundTest, AKeyThatExpiresAfterTheBoundIsAChange) {
  PutExpiring("early", 10);
  PutExpiring("late", 20);
  Pass(10);
  const ReadBound bound = Note();
  EXPECT_TRUE(IsUnchanged(bound, "late"));
  Pass(10);
  EXPECT_TRUE(IsUnchanged(bound, "early"));
  EXPECT_FALSE(IsUnchanged(bound, "late"));

  for (size_t i = 0; i < storage::RecentChanges::kMaxTimes; ++i) Pass(1);
  EXPECT_FALSE(IsUnchanged(bound, "early")) << "the time at the bound is forgotten";
}

TEST_F(ReadBoundTest, AKeyThatALockKeptFromExpiringIsRemovedWhenTheLockEnds) {
  constexpr Attempt kAttempt{kP3, 1, 1};
  PutExpiring("lease", 10);
  const KeyWrite check{.key = "lease", .action = KeyWrite::Action::kCheck, .if_exists = true};
  Do({.mutation = Mutation(std::vector{check}), .phase = Prepare{kAttempt, {1, 1}}});
  const Index vote = entries_.back().index;
  Pass(20);
  const ReadBound bound = Note();
  Do({.mutation = {}, .phase = Finish{kAttempt, vote}});
  EXPECT_TRUE(bound.MayHaveRemoved("lease"));
}

TEST_F(ReadBoundTest, NothingIsProvedOnceTheListHasOverflowed) {
  const ReadBound bound = Note();
  const std::string key(1024, 'k');
  for (size_t bytes = 0; bytes <= storage::RecentChanges::kMaxRemovedBytes; bytes += key.size()) {
    Write(Put{key, ""});
    Write(Delete{key});
  }
  EXPECT_TRUE(bound.MayHaveRemoved("other"));
  EXPECT_FALSE(At(entries_.size() - 4).MayHaveRemoved("other"));
}

TEST_F(ReadBoundTest, NothingIsProvedAboutTheTimeBeforeARestart) {
  Write(Delete{"a"});
  machines_ = std::make_unique<StateMachines>(store_);
  const std::vector<storage::GroupExtent> extents = {{.group = GroupOf(kP3)}};
  ASSERT_EQ(machines_->Open(extents), OkStatus());
  EXPECT_TRUE(At(1).MayHaveRemoved("a"));
  EXPECT_FALSE(Note().MayHaveRemoved("a"));
}

TEST_F(ReadBoundTest, NothingIsProvedAboutTheEntriesThatASnapshotReplaces) {
  const ReadBound bound = Note();
  storage::MemoryStore leaders_store;
  StateMachines leader(leaders_store);
  Apply(leader, {entries_.front(), {2, 1, EncodeCommand({.mutation = Delete{"a"}})}});
  SnapshotWriter writer = machines_->WriteSnapshot(kP3).value();
  for (SnapshotReader reader = leader.ReadSnapshot(kP3).value(); !reader.done();) {
    ASSERT_EQ(writer.Add(reader.Next(1).value()), OkStatus());
  }
  bool was_known = false;
  store_.before_write = [&] { was_known = bound.MayHaveRemoved("a"); };
  ASSERT_EQ(machines_->SwitchTo(kP3, writer.received()), OkStatus());
  EXPECT_TRUE(was_known);
  EXPECT_TRUE(bound.MayHaveRemoved("a"));
  EXPECT_FALSE(Note().MayHaveRemoved("a"));
}

TEST_F(ReadBoundTest, AReplicaThatIsCreatedAgainProvesNothingAboutItsPredecessor) {
  const ReadBound bound = Note();
  Write(Delete{"a"});
  ASSERT_EQ(machines_->Drop(kP3), OkStatus());
  EXPECT_FALSE(machines_->changes()->Find(kP3)->committed());
  EXPECT_TRUE(bound.MayHaveRemoved("a"));
  Apply(*machines_, {entries_.front()});
  EXPECT_TRUE(bound.MayHaveRemoved("a"));
}

}  // namespace
}  // namespace kvd::partition
