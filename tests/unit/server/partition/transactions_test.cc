// The entries of transactions in one partition, which is the home of all attempts here.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/partition/command.h"
#include "server/partition/state_machines.h"
#include "tests/support/mutations.h"
#include "tests/support/storage/memory_store.h"
#include "tests/unit/server/partition/ids.h"

namespace kvd::partition {
namespace {

using ::testing::IsEmpty;
using ::testing::SizeIs;

class PhasesTest : public ::testing::Test {
 protected:
  using What = Outcome::What;

  static constexpr Attempt kFirst{kP3, 1, 1};
  static constexpr Attempt kSecond{kP3, 1, 2};
  static constexpr RequestId kId{.client = 7, .sequence = 1};

  static KeyWrite Set(const std::string& key, const std::string& value, uint64_t ttl_ms = 0) {
    const Lifetime ttl{ttl_ms == 0 ? Lifetime::Kind::kUnset : Lifetime::Kind::kTtl, ttl_ms};
    return {.key = key, .value = value, .lifetime = ttl};
  }
  static KeyWrite Check(const std::string& key, bool exists) {
    return {.key = key, .action = KeyWrite::Action::kCheck, .if_exists = exists};
  }

  What Do(Command command) {
    command.now = now_;
    const ApplyJob job{kP3, {{++last_, 1, EncodeCommand(command)}}};
    return machines_->Apply({&job, 1}).value().front().outcomes.front().what;
  }
  What Write(Mutation mutation) { return Do({.mutation = std::move(mutation)}); }
  What TryPrepare(const Attempt& attempt, std::vector<KeyWrite> items) {
    return Do({.mutation = Mutation(std::move(items)), .phase = Prepare{attempt, {1, 1}}});
  }
  Index VoteFor(const Attempt& attempt, std::vector<KeyWrite> items) {
    return std::get<Prepared>(TryPrepare(attempt, std::move(items))).vote;
  }
  void End(const Attempt& attempt, Index vote) {
    Do({.mutation = {}, .phase = Finish{attempt, vote}});
  }
  What Commit(const Attempt& attempt, Index vote) {
    return Do({.id = kId, .mutation = {}, .phase = Decide{attempt, {}, {{kP3, vote}, {kP5, 99}}}});
  }

  What CommitUnprepared(const Attempt& attempt, std::vector<KeyWrite> items) {
    return Do({.id = kId,
               .mutation = Mutation(std::move(items)),
               .phase = Decide{attempt, {}, {{kP5, 99}}}});
  }

  std::optional<storage::StoredValue> Stored(const std::string& key) {
    return machines_->Read(kP3, key).value();
  }
  [[nodiscard]] TransactionList Open() const { return *machines_->transactions(kP3); }

  [[nodiscard]] Status Reopen() {
    machines_ = std::make_unique<StateMachines>(store_);
    const std::vector<storage::GroupExtent> extents = {{.group = GroupOf(kP3)}};
    return machines_->Open(extents);
  }

  storage::MemoryStore store_;
  std::unique_ptr<StateMachines> machines_ = std::make_unique<StateMachines>(store_);
  UnixMillis now_ = 1'800'000'000'000;
  Index last_ = 0;
};

TEST_F(PhasesTest, APreparedWriteIsStoredByItsFinishWithThatVersion) {
  const Index vote = VoteFor(kFirst, {Set("a", "new")});
  EXPECT_FALSE(Stored("a"));
  End(kFirst, vote);
  EXPECT_EQ(Stored("a").value().version, last_);
  EXPECT_THAT(Open().intents, IsEmpty());
}

TEST_F(PhasesTest, OfTheIntentsOfOneJobOnlyTheOpenOnesAreStored) {
  const auto entry = [this](Phase phase, std::vector<KeyWrite> items) -> storage::LogEntry {
    return {++last_, 1,
            EncodeCommand(
                {.mutation = Mutation(std::move(items)), .now = now_, .phase = std::move(phase)})};
  };
  const ApplyJob job{
      kP3,
      {entry(Prepare{kFirst, {1, 1}}, {Set("a", "first")}), entry(Finish{kFirst, 1}, {}),
       entry(Prepare{kSecond, {2, 1}}, {Set("a", "second")})}};
  ASSERT_TRUE(machines_->Apply({&job, 1}).ok());
  EXPECT_EQ(Write(Put{"a", "plain"}), What(Blocked{3}));
  ASSERT_TRUE(Reopen().ok());
  EXPECT_THAT(Open().intents, SizeIs(1));
  EXPECT_EQ(Stored("a").value().value, "first");
  End(kSecond, 3);
  EXPECT_EQ(Stored("a").value().value, "second");
}

TEST_F(PhasesTest, AFailedConditionLocksNothing) {
  EXPECT_EQ(TryPrepare(kFirst, {Set("a", "new"), Check("b", true)}), What(Mismatch{"b", 0}));
  EXPECT_EQ(Write(Put{"a", "plain"}), What(Written{2}));
}

TEST_F(PhasesTest, AWrittenKeyIsLockedAgainstAllAndACheckedOneAgainstWriters) {
  const Index vote = VoteFor(kFirst, {Set("written", "new"), Check("checked", false)});
  EXPECT_EQ(Write(Put{"written", ""}), What(Blocked{vote}));
  EXPECT_EQ(Write(Increment{"checked"}), What(Blocked{vote}));
  EXPECT_EQ(TryPrepare(kSecond, {Check("written", false)}), What(Blocked{vote}));
  EXPECT_EQ(VoteFor(kSecond, {Check("checked", false)}), 5U);
}

TEST_F(PhasesTest, ABlockedWriteMayBeRepeatedUnderItsId) {
  const Index vote = VoteFor(kFirst, {Set("a", "1")});
  const Command increment{.id = kId, .mutation = Increment{"a"}};
  EXPECT_EQ(Do(increment), What(Blocked{vote}));
  End(kFirst, vote);
  EXPECT_EQ(std::get<Written>(Do(increment)).number, 2);
}

TEST_F(PhasesTest, ARepeatedPrepareRepeatsTheVoteAndALateOneIsNeverWritten) {
  const Index vote = VoteFor(kFirst, {Set("a", "first")});
  EXPECT_EQ(VoteFor(kFirst, {Set("a", "first")}), vote);
  End(kFirst, vote);
  Write(Put{"a", "later"});
  EXPECT_NE(VoteFor(kFirst, {Set("a", "first")}), vote);
  End(kFirst, vote);
  EXPECT_EQ(Stored("a").value().value, "later");
  EXPECT_THAT(Open().intents, IsEmpty());
}

TEST_F(PhasesTest, ADecideCommitsOneAttemptOfARequestAndLeavesARecordUntilItIsForgotten) {
  const What answer = Commit(kFirst, VoteFor(kFirst, {Set("a", "first")}));
  EXPECT_EQ(Commit(kSecond, VoteFor(kSecond, {Set("a", "second")})), answer);
  EXPECT_EQ(Stored("a").value().value, "first");
  EXPECT_THAT(Open().intents, IsEmpty());
  ASSERT_THAT(Open().records, SizeIs(1));
  EXPECT_EQ(Open().records.at(kFirst)->VoteOf(kP5), 99U);
  Do({.mutation = {}, .phase = Forget{{kFirst}}});
  EXPECT_THAT(Open().records, IsEmpty());
}

TEST_F(PhasesTest, ADecideWritesTheItemsOfAHomeThatHasNotPreparedOnce) {
  EXPECT_EQ(CommitUnprepared(kFirst, {Set("a", "first"), Check("b", false)}), What(Written{1}));
  EXPECT_EQ(CommitUnprepared(kSecond, {Set("a", "second")}), What(Written{1}));
  EXPECT_EQ(Stored("a").value().value, "first");
  ASSERT_THAT(Open().records, SizeIs(1));
  EXPECT_EQ(Open().records.at(kFirst)->VoteOf(kP5), 99U);
}

TEST_F(PhasesTest, ADecideWhoseOwnConditionFailsAbortsAndIsRepeatedWithThatKey) {
  EXPECT_EQ(CommitUnprepared(kFirst, {Set("a", "new"), Check("b", true)}), What(Mismatch{"b", 0}));
  EXPECT_EQ(Commit(kSecond, VoteFor(kSecond, {Set("a", "new")})), What(Mismatch{"b", 0}));
  EXPECT_FALSE(Stored("a"));
  EXPECT_THAT(Open().records, IsEmpty());
}

TEST_F(PhasesTest, ADecideWhoseOwnKeyIsLockedAbortsAndLeavesItsRequestOpen) {
  constexpr Attempt kOther{kP5, 1, 1};
  const Index vote = VoteFor(kOther, {Check("a", false)});
  EXPECT_EQ(CommitUnprepared(kFirst, {Set("a", "first")}), What(Blocked{vote}));
  EXPECT_THAT(Open().records, IsEmpty());
  End(kOther, vote);
  CommitUnprepared(kSecond, {Set("a", "second")});
  EXPECT_EQ(Stored("a").value().value, "second");
}

TEST_F(PhasesTest, AMismatchOfAnotherPartitionIsRepeatedWithItsKey) {
  const Decision mismatch{.kind = Decision::Kind::kMismatch, .value = 12, .bytes = "elsewhere"};
  EXPECT_EQ(Do({.id = kId, .mutation = {}, .phase = Decide{kFirst, mismatch}}),
            What(Mismatch{"elsewhere", 12}));
  ASSERT_EQ(Reopen(), OkStatus());
  EXPECT_EQ(Commit(kSecond, VoteFor(kSecond, {Set("a", "")})), What(Mismatch{"elsewhere", 12}));
  EXPECT_FALSE(Stored("a"));
}

TEST_F(PhasesTest, AKeyWhoseEndPassesUnderItsLockIsStillTouchedAndKeepsItsEnd) {
  Write(Batch{{Set("touched", "v", 10), Set("kept", "old", 10)}});
  const Index vote =
      VoteFor(kFirst, {{.key = "touched",
                        .action = KeyWrite::Action::kTouch,
                        .lifetime = {Lifetime::Kind::kTtl, 50}},
                       {.key = "kept", .value = "new", .lifetime = {Lifetime::Kind::kKeep}}});
  now_ += 1000;
  Write(Batch{{KeyWrite{.key = "touched", .action = KeyWrite::Action::kExpire}}});
  End(kFirst, vote);
  EXPECT_EQ(Stored("touched").value().expires_at, now_ + 50);
  EXPECT_TRUE(std::holds_alternative<Written>(Write(Batch{{Check("kept", false)}})));
}

TEST_F(PhasesTest, AKeyWhoseEndPassesUnderItsLockMayBeDeletedOrKeptForEver) {
  Write(Batch{{Set("deleted", "v", 10), Set("kept", "old", 10)}});
  const Index vote =
      VoteFor(kFirst, {Delete{"deleted"}, {.key = "kept", .value = "new", .if_exists = true}});
  now_ += 1000;
  End(kFirst, vote);
  EXPECT_FALSE(Stored("deleted"));
  EXPECT_EQ(Stored("kept").value().expires_at, 0U);
}

TEST_F(PhasesTest, AKeyThatWasSweptUnderItsLockIsSweptAgainAfterAnAbort) {
  Write(Set("a", "v", 10));
  (void)VoteFor(kFirst, {Check("a", true)});
  now_ += 60'000;
  Write(Batch{});
  const auto sweep = [&] { return machines_->Sweep({kP3, now_, true}).value().expired; };
  EXPECT_THAT(sweep(), IsEmpty());
  End(kFirst, 0);
  now_ += 60'000;
  Write(Batch{});
  EXPECT_THAT(sweep(), SizeIs(1));
}

TEST_F(PhasesTest, OpenTransactionsSurviveARestartAndAreCopiedByASnapshot) {
  Commit(kFirst, VoteFor(kFirst, {Set("a", "first")}));
  const Index vote = VoteFor(kSecond, {Set("b", "second")});
  const uint64_t digest = machines_->Digest(kP3).value();
  ASSERT_EQ(Reopen(), OkStatus());

  storage::MemoryStore other_store;
  auto other = std::make_unique<StateMachines>(other_store);
  SnapshotWriter writer = other->WriteSnapshot(kP3).value();
  for (SnapshotReader reader = machines_->ReadSnapshot(kP3).value(); !reader.done();) {
    ASSERT_EQ(writer.Add(reader.Next(1).value()), OkStatus());
  }
  ASSERT_EQ(other->SwitchTo(kP3, writer.received()), OkStatus());
  EXPECT_EQ(other->Digest(kP3).value(), digest);

  machines_ = std::move(other);
  EXPECT_THAT(Open().records, SizeIs(1));
  End(kSecond, vote);
  EXPECT_EQ(Stored("b").value().value, "second");
  machines_.reset();
}

TEST_F(PhasesTest, AMissingOrMalformedIntentIsDamage) {
  const Index vote = VoteFor(kFirst, {Set("a", "new")});
  for (const auto& state :
       {std::optional<std::string>("\x01\x01\x01"), std::optional<std::string>()}) {
    storage::StoreBatch damage;
    damage.Add(storage::StoreBatch::SetTransaction{kP3, 1, vote, state});
    ASSERT_EQ(store_.Write(damage), OkStatus());
    EXPECT_EQ(Reopen(), OkStatus());
    EXPECT_NE(machines_->halt(kP3), nullptr);
  }
}

TEST(PhaseCodecTest, EveryPhaseComesBackAndNoneThatIsCutShort) {
  const Attempt attempt{kP5, Index{1} << 40U, 3};
  const Decision mismatch{.kind = Decision::Kind::kMismatch, .value = 4, .bytes = "key"};
  for (const Phase& phase :
       std::vector<Phase>{Prepare{attempt, {5, 6}}, Decide{attempt, {}, {{kP3, 7}}, {attempt}},
                          Decide{attempt, mismatch}, Finish{attempt, 8}, Forget{{attempt, attempt}},
                          Mark{9}, SnapshotMark{10}}) {
    const Command command{
        .mutation = Batch{{KeyWrite{.key = "k", .value = "v"}}}, .now = 1, .phase = phase};
    const std::string bytes = EncodeCommand(command);
    EXPECT_EQ(DecodeCommand(bytes).value(), command);
    for (size_t size = 0; size < bytes.size(); ++size) {
      EXPECT_FALSE(DecodeCommand(bytes.substr(0, size)).ok()) << size;
    }
  }
}

}  // namespace
}  // namespace kvd::partition
