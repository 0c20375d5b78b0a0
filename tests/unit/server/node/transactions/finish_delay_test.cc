// When an owner delays the Finish of a transaction, and what ends the delay.

#include "server/node/transactions/finish_delay.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "tests/unit/server/node/transactions/transacting.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;

// `wide_` has one key in each of six partitions of n2. All transactions have their home at n1.
class FinishDelayTest : public Transacting {
 protected:
  FinishDelayTest() : Transacting({.partitions = 32}) {
    for (uint32_t p = 0; p < 32 && wide_.size() < 6; ++p) {
      if (world_.ServerOf(PartitionId{p}) == kN2) wide_.push_back(world_.KeyIn(PartitionId{p}));
    }
    world_.Pass(10ms);
  }

  [[nodiscard]] std::vector<KeyWrite> PutsOf(const std::vector<std::string>& keys,
                                             const std::string& value) const {
    std::vector<KeyWrite> items = {Set(a_, value)};
    for (const std::string& key : keys) items.push_back(Set(key, value));
    return items;
  }

  // No time passes, so only a request can end a delay meanwhile.
  void CommitNow(std::vector<KeyWrite> items) {
    const CallId call = Transact(std::move(items));
    ASSERT_NE(world_.AnswerTo(call), nullptr);
    EXPECT_THAT(world_.OutcomeOf(call), ::testing::StartsWith("written"));
  }

  void ExpectValue(const std::string& key, const std::string& value) {
    EXPECT_THAT(world_.InTime(world_.Get(kN3, key)),
                ::testing::StartsWith("found \"" + value + "\""));
  }

  std::vector<std::string> wide_;
};

TEST_F(FinishDelayTest, ALoneTransactionIsFinishedAfterAShortWait) {
  CommitNow(PutsOf(wide_, "new"));
  EXPECT_EQ(Locks().intents, wide_.size());
  EXPECT_LE(world_.at(kN2).NextWakeAt(), world_.now() + FinishDelay::kAwaitNext);
  world_.Pass(FinishDelay::kAwaitNext);
  EXPECT_EQ(Locks().intents, 0U);
}

TEST_F(FinishDelayTest, AFinishSharesItsSyncWithTheNextPrepareOfTheSameKeys) {
  CommitNow(PutsOf(wide_, "first"));
  const uint64_t before = world_.BatchesOf(kN2);
  CommitNow(PutsOf(wide_, "second"));
  EXPECT_EQ(world_.BatchesOf(kN2) - before, 2U) << "one for the Prepares, and one for the Decide";
  for (const std::string& key : wide_) ExpectValue(key, "second");
}

TEST_F(FinishDelayTest, AReadEndsAllDelaysAtOnce) {
  CommitNow(PutsOf(wide_, "new"));
  const Instant before = world_.now();
  ExpectValue(wide_[0], "new");
  EXPECT_EQ(world_.now(), before);
  EXPECT_EQ(Locks().intents, 0U);
}

TEST_F(FinishDelayTest, TransactionsInOtherPartitionsProlongADelayOnlyForSomeTime) {
  CommitNow(PutsOf({wide_[0], wide_[1], wide_[2]}, "old"));
  const auto commit_others = [this] {
    world_.Pass(2ms);
    CommitNow(PutsOf({wide_[3], wide_[4], wide_[5]}, "new"));
  };
  const Instant until = world_.now() + FinishDelay::kLongest / 2;
  while (world_.now() + 2ms < until) commit_others();
  EXPECT_EQ(Locks().intents, 6U);
  commit_others();
  EXPECT_EQ(Locks().intents, 3U);
}

TEST_F(FinishDelayTest, ADelayEndsThoughTheNextTransactionNeverDoes) {
  CommitNow(PutsOf({wide_[0], wide_[1], wide_[2]}, "old"));
  world_.HoldLog(kN1);
  (void)Transact(PutsOf({wide_[3]}, "new"));
  world_.Pass(FinishDelay::kLongest - 1ms);
  EXPECT_EQ(Locks().intents, 4U);
  world_.Pass(1ms);
  EXPECT_EQ(Locks().intents, 1U);
}

TEST_F(FinishDelayTest, NarrowConditionalAndLargeTransactionsAreNotDelayed) {
  CommitNow(PutsOf({wide_[0], wide_[1]}, "narrow"));
  EXPECT_EQ(Locks().intents, 0U);
  CommitNow(PutsOf(wide_, std::string(FinishDelay::kMaxIntentBytes, 'v')));
  EXPECT_EQ(Locks().intents, 0U);
  std::vector<KeyWrite> conditional = PutsOf(wide_, "new");
  for (KeyWrite& item : conditional) item.if_exists = true;
  CommitNow(conditional);
  EXPECT_EQ(Locks().intents, 0U);
}

TEST_F(FinishDelayTest, AWatchedKeyIsNotDelayed) {
  const WatchId watch{1};
  world_.at(kN3).OnWatch(watch, {.query = {wide_[0], /*is_prefix=*/false}, .from_now = true},
                         world_.now());
  world_.Pass(10ms);
  while (!world_.TakeUpdates(kN3, watch).empty()) {
    world_.at(kN3).OnWatchSent(watch, world_.now());
    world_.Pass(10ms);
  }
  CommitNow(PutsOf(wide_, "new"));
  EXPECT_THAT(world_.TakeUpdates(kN3, watch), ::testing::SizeIs(1));
}

TEST_F(FinishDelayTest, TheNextOwnerFinishesWhatWasDelayed) {
  CommitNow(PutsOf(wide_, "new"));
  ASSERT_EQ(Locks().intents, wide_.size());
  world_.Kill(kN2);
  for (const std::string& key : wide_) ExpectValue(key, "new");
}

TEST_F(FinishDelayTest, APrepareThatPassesAnIntentTestsItsConditionsAfterTheFinish) {
  CommitNow(PutsOf(wide_, "first"));
  ASSERT_EQ(Locks().intents, wide_.size());
  CommitNow({Set(a_, "second"), {.key = wide_[0], .value = "second", .if_value = "first"}});
  ExpectValue(wide_[0], "second");
}

TEST_F(FinishDelayTest, APrepareKeepsItsPlaceUntilTheIntentThatHasYieldedIsGone) {
  world_.HoldApplier(kN1);  // The older transaction prepares b only after the vote for a.
  world_.HoldApplier(kN3);  // The younger one locks b, and then lacks a vote.
  const CallId older = Transact({Set(b_, "older"), Set(a_, "older")}, std::nullopt, kN2);
  world_.Pass(10ms);
  const CallId younger = Transact(
      {Set(world_.KeyOf(kN1, 1), "younger"), Set(b_, "younger"), Set(world_.KeyOf(kN3), "younger")},
      std::nullopt, kN1);
  world_.Pass(10ms);
  world_.HoldApplier(kN2);  // The Finish that frees b is proposed, but not applied.
  world_.ReleaseApplier(kN1);
  world_.Pass(10ms);
  ASSERT_EQ(world_.at(kN1).CountsAt(world_.now()).transaction_yields, 1U);
  EXPECT_EQ(world_.at(kN2).CountsAt(world_.now()).locks.waiters, 1U);
  world_.ReleaseApplier(kN2);
  world_.ReleaseApplier(kN3);
  ExpectWritten(older);
  ExpectWritten(younger);
  ExpectValue(b_, "younger");
}

}  // namespace
}  // namespace kvd::node
