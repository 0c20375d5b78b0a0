// Which entry is taken for the removal of an absent key. All entries have the time 1000.

#include "server/partition/reads/removal.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

namespace kvd::partition {
namespace {

using RemovalAction = KeyWrite::Action;

Command EntryThat(RemovalAction action, Lifetime lifetime = {},
                  std::optional<Version> if_version = {}) {
  return {
      .mutation =
          KeyWrite{.key = "k", .action = action, .lifetime = lifetime, .if_version = if_version},
      .now = 1000};
}

Command InPhase(Command entry, const Phase& phase) {
  entry.phase = phase;
  return entry;
}

// The entries have the indexes 1, 2, ...
std::string RemovalIn(const std::vector<Command>& entries) {
  RemovalFinder finder;
  Index index = 0;
  for (const Command& entry : entries) finder.Note(entry, entry.mutation.writes.front(), ++index);
  if (!finder.removal()) return "none";
  return fmt::format("{} at {}", finder.removal()->has_expired ? "expired" : "deleted",
                     finder.removal()->index);
}

class RemovalTest : public ::testing::Test {
 protected:
  const Command put_ = EntryThat(RemovalAction::kPut);
  const Command delete_ = EntryThat(RemovalAction::kDelete);
  const Command sweep_ = EntryThat(RemovalAction::kExpire);
};

TEST_F(RemovalTest, ItIsTheFirstDeletionAfterTheLastPut) {
  EXPECT_EQ(RemovalIn({put_}), "none");
  EXPECT_EQ(RemovalIn({delete_, put_, delete_, delete_}), "deleted at 3");
  EXPECT_EQ(RemovalIn({delete_, put_}), "deleted at 1") << "the put has had no effect";
}

TEST_F(RemovalTest, ADeletionWhoseConditionMayHaveFailedGivesWayToALaterOne) {
  EXPECT_EQ(RemovalIn({put_, EntryThat(RemovalAction::kDelete, {}, 9), delete_}), "deleted at 3");
  EXPECT_EQ(RemovalIn({put_, EntryThat(RemovalAction::kDelete, {}, 1), delete_}), "deleted at 2");
}

TEST_F(RemovalTest, ASweepCountsUnlessTheKeyWasRenewed) {
  EXPECT_EQ(RemovalIn({sweep_, delete_}), "expired at 1");
  EXPECT_EQ(RemovalIn({delete_, sweep_}), "expired at 2") << "the deletion found it expired";
  const Command renewal = EntryThat(RemovalAction::kTouch, {Lifetime::Kind::kTtl, 5});
  EXPECT_EQ(RemovalIn({renewal, sweep_, delete_}), "deleted at 3");
}

TEST_F(RemovalTest, APutWithAPastExpiryTimeDeletes) {
  EXPECT_EQ(RemovalIn({EntryThat(RemovalAction::kPut, {Lifetime::Kind::kUntil, 1000}), delete_}),
            "deleted at 1");
  EXPECT_EQ(RemovalIn({EntryThat(RemovalAction::kPut, {Lifetime::Kind::kUntil, 1001}), delete_}),
            "deleted at 2");
}

TEST_F(RemovalTest, ATransactionDeletesWhenItFinishes) {
  const Attempt attempt{.home = {}, .number = 1};
  const Command finish = InPhase(delete_, Finish{attempt, 1});
  EXPECT_EQ(RemovalIn({InPhase(delete_, Prepare{attempt, {}}), finish, delete_}), "deleted at 2");
  EXPECT_EQ(RemovalIn({InPhase(put_, Prepare{attempt, {}}), finish, delete_}), "deleted at 3")
      << "a put with a TTL is named like a deletion";
}

}  // namespace
}  // namespace kvd::partition
