// A replica deletes keys of partition 5, and a watcher catches up from its store and its log.

#include "server/partition/removals.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "server/partition/command.h"
#include "server/partition/reads/watch_read.h"
#include "server/partition/state_machines.h"
#include "tests/support/mutations.h"
#include "tests/support/storage/memory_log.h"
#include "tests/support/storage/memory_store.h"
#include "tests/unit/server/partition/ids.h"

namespace kvd::partition {
namespace {

class RemovalsTest : public ::testing::Test {
 protected:
  Index Apply(const Command& command) {
    const ApplyJob job{kP5, {{machines_->applied(kP5).index + 1, 1, EncodeCommand(command)}}};
    storage::GroupWrite write{.group = GroupOf(kP5)};
    write.entries = job.entries;
    EXPECT_TRUE(log_.Append(std::span(&write, 1)).ok());
    EXPECT_TRUE(machines_->Apply(std::span(&job, 1)).ok());
    return job.entries.front().index;
  }

  void BeginReigns() { Apply({.mutation = {}, .phase = BeginReign{7}}); }

  // Puts the key and deletes it twice. Returns the index of the deletion that took effect.
  Index DeleteTwice(const std::string& key) {
    Apply({.mutation = Put{key, "v"}});
    const Index removal = Apply({.mutation = Delete{key}});
    Apply({.mutation = Delete{key}});
    return removal;
  }

  // Two entries, of which the second removes `count` keys.
  void RemoveOthers(size_t count) {
    Mutation puts;
    Mutation deletions;
    for (size_t i = 0; i < count; ++i) {
      puts.writes.push_back({.key = "other" + std::to_string(i)});
      deletions.writes.push_back({.key = puts.writes[i].key, .action = KeyWrite::Action::kDelete});
    }
    Apply({.mutation = puts});
    Apply({.mutation = deletions});
  }

  std::vector<WatchEvent> CatchUp(const std::string& prefix) {
    const ScanPace pace{.is_late = [] { return false; }};
    return ReadEvents(store_, log_, {prefix}, {{kP5}}, 1U << 30U, pace).value().events;
  }

  Version VersionOf(const std::string& key) { return CatchUp(key).at(0).version; }

  storage::MemoryLog log_;
  storage::MemoryStore store_;
  std::unique_ptr<StateMachines> machines_ = std::make_unique<StateMachines>(store_);
};

TEST_F(RemovalsTest, WritesThatFailAfterAnExpiryDoNotHideIt) {
  BeginReigns();
  const Index put = Apply(
      {.mutation = KeyWrite{.key = "lock", .lifetime = {Lifetime::Kind::kTtl, 5}}, .now = 1000});
  const Index sweep = Apply(
      {.mutation = KeyWrite{.key = "lock", .action = KeyWrite::Action::kExpire}, .now = 2000});
  Apply({.mutation = Put{"lock", "v", put}});
  Apply({.mutation = Delete{"lock", put}});
  Apply({.mutation = Delete{"lock that never was"}});
  EXPECT_THAT(CatchUp("lock"), ::testing::ElementsAre(WatchEvent{WatchEvent::Kind::kExpired, true,
                                                                 kP5, sweep, "lock"}));
}

TEST_F(RemovalsTest, AWatcherRestartsIfTheEntryOfARemovalIsDamaged) {
  log_.DamageEntry(GroupOf(kP5), DeleteTwice("a"));
  EXPECT_EQ(CatchUp("a").at(0).kind, WatchEvent::Kind::kRestart);
}

TEST_F(RemovalsTest, TheyOutliveARestart) {
  BeginReigns();
  const Index before = DeleteTwice("a");
  machines_ = std::make_unique<StateMachines>(store_);
  ASSERT_TRUE(machines_->Open(log_.Groups().value()).ok());
  const Index after = DeleteTwice("b");
  EXPECT_EQ(VersionOf("a"), before);
  EXPECT_EQ(VersionOf("b"), after);
}

TEST_F(RemovalsTest, BeforeTheFirstReignAndBeyondTheRingTheLastAttemptCounts) {
  const Index unnoted = DeleteTwice("a");
  BeginReigns();
  const Index noted = DeleteTwice("b");
  RemoveOthers(kRemovalPages * kRemovalsPerPage - 1);
  EXPECT_EQ(VersionOf("a"), unnoted + 1);
  EXPECT_EQ(VersionOf("b"), noted);
  const Index newest = DeleteTwice("c");
  EXPECT_EQ(VersionOf("b"), noted + 1);
  EXPECT_EQ(VersionOf("c"), newest);
  EXPECT_EQ(CatchUp("other").size(), kRemovalPages * kRemovalsPerPage - 1);
}

}  // namespace
}  // namespace kvd::partition
