// Appends to event logs, alone and in transactions, and the reads and trims of these logs.

#include "common/event_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "server/node/event_log/event_logs.h"
#include "tests/unit/server/node/appends.h"
#include "tests/unit/server/node/transactions/ranging.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

// n1 owns the log, and so is the home of all transactions that append to it.
class EventLogTest : public Ranging {
 protected:
  explicit EventLogTest(const World::Options& options = {}) : Ranging(options) {}

  [[nodiscard]] std::string TagAt(NodeId node) const {
    for (int i = 0;; ++i) {
      std::string tag = "{t" + std::to_string(i) + "}";
      if (world_.ServerOf(world_.PartitionOfKey(tag)) == node) return tag;
    }
  }

  [[nodiscard]] KeyWrite Event(const std::string& value) const { return AppendOf(log_, {value}); }
  CallId AppendAlone(KeyWrite append, std::optional<RequestId> id = std::nullopt) {
    return world_.Call(kN3, Command{.id = id, .mutation = std::move(append)});
  }
  std::vector<uint64_t> PositionsOf(CallId call) {
    ExpectWritten(call);
    const auto* written = std::get_if<Written>(&world_.ResultOf(call));
    return partition::DecodePositions(written != nullptr ? written->bytes : "");
  }
  void Fill(const std::vector<std::string>& values) {
    ExpectWritten(AppendAlone(AppendOf(log_, values)));
  }

  std::string Events(std::optional<uint64_t> after = std::nullopt, uint32_t limit = 0) {
    return world_.InTime(world_.Call(kN3, EventLogRead{log_, after, limit}));
  }
  std::string NextPositionAfter(uint64_t after) {
    const CallId call = world_.Call(kN3, EventLogRead{log_, after});
    if (!world_.InTime(call).starts_with("HISTORY_LOST")) return world_.OutcomeOf(call);
    return world_.RefusalOf(call).metadata.at("next_position");
  }
  std::string Trim(uint64_t through, uint64_t from = 0) {
    return world_.InTime(world_.Call(kN3, EventLogTrim{log_, through, from}));
  }

  void ExpectBad(CallId call, const std::string& field, const std::string& advice) {
    ASSERT_THAT(world_.InTime(call), AllOf(StartsWith("BAD_REQUEST"), HasSubstr(advice)));
    EXPECT_EQ(world_.RefusalOf(call).metadata.at("field"), field);
  }
  bool IsWaiting(CallId call) {
    world_.Pass(20ms);
    return world_.AnswerTo(call) == nullptr;
  }
  static KeyWrite IfAbsent(const std::string& key) {
    return {.key = key, .action = KeyWrite::Action::kCheck, .if_exists = false};
  }

  const std::string tag_ = TagAt(kN1);
  const std::string log_ = tag_ + "/events";
};

TEST_F(EventLogTest, PositionsCountFromOneAndEventsAreOrdinaryKeys) {
  EXPECT_EQ(Events(), "events of 0");
  EXPECT_THAT(PositionsOf(AppendAlone(Event("a"))), ElementsAre(1));
  EXPECT_THAT(PositionsOf(AppendAlone(AppendOf(log_, {"b", ""}))), ElementsAre(3));
  EXPECT_THAT(PositionsOf(Transact({Event("d"), AppendOf(tag_, {"x", "y"}), Set(b_, "v")})),
              ElementsAre(4, 2));
  EXPECT_EQ(Events(0), "events 1=a 2=b 3= 4=d of 4");
  EXPECT_EQ(Events(1, 2), "events 2=b 3= of 4");
  EXPECT_EQ(Events(4), "events of 4");
  EXPECT_EQ(world_.InTime(world_.Call(kN2, AtomicRead{{log_, log_ + "/00000000000000000004"}})),
            "values 4 d");
}

TEST_F(EventLogTest, ARetryGetsItsFirstPositionAlsoFromTheNextOwner) {
  const RequestId alone{.client = 7, .sequence = 1};
  const RequestId with_put{.client = 7, .sequence = 2};
  const RequestId with_range{.client = 7, .sequence = 3};
  for (int round = 0; round < 2; ++round) {
    EXPECT_THAT(PositionsOf(AppendAlone(Event("a"), alone)), ElementsAre(1));
    EXPECT_THAT(PositionsOf(Transact({Event("b"), Set(b_, "v")}, with_put)), ElementsAre(2));
    EXPECT_THAT(PositionsOf(TransactIf({Empty("r/")}, {Event("c")}, with_range)), ElementsAre(3));
    if (round == 0) world_.Kill(kN1);
  }
  EXPECT_EQ(Events(), "events 1=a 2=b 3=c of 3");
}

TEST_F(EventLogTest, AFailedConditionAnywhereAppendsNothing) {
  PutNow(b_);
  KeyWrite if_counter_is_five = Event("b");
  if_counter_is_five.if_value = "5";
  EXPECT_THAT(world_.InTime(Transact({Event("a"), IfAbsent(b_)})), StartsWith("mismatch"));
  const CallId call = Transact({if_counter_is_five, Set(b_, "new")});
  (void)world_.Await(call);
  EXPECT_EQ(world_.ResultOf(call), Result(Mismatch{log_, 0}));
  EXPECT_EQ(Events(), "events of 0");
  EXPECT_EQ(world_.InTime(ReadBoth()), "values - v");
}

TEST_F(EventLogTest, AnUndecidedTransactionDoesNotLockItsLogEvenIfItsHomeHasPrepared) {
  const std::string at_home = tag_ + "/key";
  Lose<partition::Finish, Ask>();
  ExpectWritten(Transact({Set(b_, "old"), Set(at_home, "old")}));
  const CallId slow = Transact({Event("slow"), Set(at_home, "new"), Set(world_.KeyOf(kN3), "v")});
  EXPECT_TRUE(IsWaiting(slow));
  EXPECT_THAT(PositionsOf(AppendAlone(Event("quick"))), ElementsAre(1));
  LoseNothing();
  EXPECT_THAT(PositionsOf(slow), ElementsAre(2));
  EXPECT_THAT(world_.InTime(world_.Get(kN3, at_home)), StartsWith("found \"new\""));
}

TEST_F(EventLogTest, ACrowdOnOneKeyGetsItsEventsInTheOrderOfItsWrites) {
  world_.HoldNetwork();
  std::vector<CallId> calls;
  for (uint32_t i = 0; i < 20; ++i) {
    const std::string value = std::to_string(i);
    calls.push_back(Transact({Event(value), Set(b_, value)}, std::nullopt, NodeId{i % 3 + 1}));
  }
  world_.ReleaseNetwork();
  std::set<uint64_t> positions;
  for (const CallId call : calls) positions.insert(PositionsOf(call).at(0));
  EXPECT_EQ(positions.size(), 20U);
  const CallId read = world_.Call(kN3, AtomicRead{{b_, EventKey(log_, 20)}});
  (void)world_.Await(read);
  const std::vector<Found>& last = std::get<Values>(world_.ResultOf(read)).values;
  EXPECT_EQ(last[0].value, last[1].value);
}

TEST_F(EventLogTest, ADecideWaitsForALockOnTheCounterWithoutTakingOne) {
  Lose<partition::Finish, Ask>();
  ExpectWritten(Transact({Set(b_, "v"), IfAbsent(log_)}));
  const CallId call = Transact({Event("a"), Set(world_.KeyOf(kN3), "v")});
  EXPECT_TRUE(IsWaiting(call));
  EXPECT_EQ(Locks().waiters, 1U);
  EXPECT_EQ(Events(), "events of 0");
  LoseNothing();
  EXPECT_THAT(PositionsOf(call), ElementsAre(1));
}

TEST_F(EventLogTest, ADecideThatHasMetALockOnItsEventWaitsForItInsteadOfTryingAgain) {
  // Only the lock in the log's partition lasts, so that the first attempt can be aborted elsewhere.
  world_.SetFilter([home = world_.PartitionOfKey(log_)](World::Sent& sent) {
    std::erase_if(sent.frame.forwards, [home](const Forward& forward) {
      const auto* errand = std::get_if<Errand>(&forward.operation);
      if (errand == nullptr) return false;
      return std::holds_alternative<Ask>(errand->step) ||
             (std::holds_alternative<partition::Finish>(errand->step) && errand->partition == home);
    });
    return true;
  });
  ExpectWritten(Transact({Set(b_, "v"), IfAbsent(EventKey(log_, 1))}));
  const CallId call = Transact({Event("a"), Set(world_.KeyOf(kN3), "v")});
  EXPECT_TRUE(IsWaiting(call));
  EXPECT_EQ(Locks().waiters, 1U);
  LoseNothing();
  EXPECT_THAT(PositionsOf(call), ElementsAre(1));
}

TEST_F(EventLogTest, ADecideWaitsForAllLocksOnEventsAndNotOnlyForTheHighest) {
  const PartitionId home = world_.PartitionOfKey(log_);
  const std::string later_key = world_.KeyOf(kN3, 1);
  bool frees_later = false;
  world_.SetFilter([&](World::Sent& sent) {
    std::erase_if(sent.frame.forwards, [&](const Forward& forward) {
      const auto* errand = std::get_if<Errand>(&forward.operation);
      if (errand == nullptr) return false;
      const auto* finish = std::get_if<partition::Finish>(&errand->step);
      if (finish == nullptr) return std::holds_alternative<Ask>(errand->step);
      const bool is_later = finish->attempt.home == world_.PartitionOfKey(later_key);
      return errand->partition == home && !(is_later && frees_later);
    });
    return true;
  });
  ExpectWritten(Transact({Set(b_, "v"), IfAbsent(EventKey(log_, 1))}));
  ExpectWritten(Transact({Set(later_key, "v"), IfAbsent(EventKey(log_, 5))}));
  const CallId call = world_.Call(
      kN3,
      Command{.mutation = Mutation(std::vector{Event("a"), Set(world_.KeyOf(kN3), "v")}),
              .is_transaction = true},
      25s);
  EXPECT_TRUE(IsWaiting(call));
  const auto last_entry = [&] { return world_.at(kN1).replicas()->Find(home)->last(); };
  const Index before = last_entry();
  frees_later = true;
  world_.PassUntil([&] { return last_entry() > before; });
  EXPECT_TRUE(IsWaiting(call));
  EXPECT_EQ(last_entry(), before + 1) << "only the Finish is logged, and no Decide in vain";
  LoseNothing();
  EXPECT_THAT(PositionsOf(call), ElementsAre(1));
}

TEST_F(EventLogTest, ADecideThatWaitsInVainFreesItsKeysAndOneWhoseOwnerDiesGoesOn) {
  for (const bool owner_dies : {false, true}) {
    Lose<partition::Finish, Ask>();
    ExpectWritten(Transact({Set(b_, "v"), IfAbsent(log_)}));
    const CallId call = Transact({Event("a"), Set(world_.KeyOf(kN3), "v")});
    EXPECT_TRUE(IsWaiting(call));
    if (owner_dies) {
      world_.Kill(kN1);
    } else {
      EXPECT_THAT(world_.InTime(call), HasSubstr("not written"));
    }
    LoseNothing();
    if (owner_dies) ExpectWritten(call);
    EXPECT_LT(AwaitUnlocked(), 3s);
    EXPECT_EQ(Events(), owner_dies ? "events 1=a of 1" : "events of 0");
  }
}

TEST_F(EventLogTest, ATransactionThatChecksARangeKeepsLaterAppendsAndReadersWaiting) {
  Delay<RangeHold>(kN1, kN2);
  const CallId checking = TransactIf({Empty("r/")}, {Event("checking")});
  const CallId later = AppendAlone(Event("later"));
  const CallId get = world_.Get(kN3, EventKey(log_, 1));
  EXPECT_TRUE(IsWaiting(later));
  EXPECT_TRUE(IsWaiting(get));
  SendDelayed(kN1, kN2);
  EXPECT_THAT(PositionsOf(checking), ElementsAre(1));
  EXPECT_THAT(PositionsOf(later), ElementsAre(2));
  EXPECT_THAT(world_.InTime(get), StartsWith("found \"checking\""));
}

TEST_F(EventLogTest, AHoldOfTheNextEventKeepsAppendsWaiting) {
  Delay<Hold>(kN3, kN2);
  const CallId read = world_.Call(kN3, AtomicRead{{EventKey(log_, 1), b_}});
  const CallId alone = AppendAlone(Event("a"));
  const CallId with_put = Transact({Event("b"), Set(world_.KeyOf(kN3), "v")});
  EXPECT_TRUE(IsWaiting(alone));
  EXPECT_TRUE(IsWaiting(with_put));
  SendDelayed(kN3, kN2);
  EXPECT_EQ(world_.InTime(read), "values - -");
  ExpectWritten(alone);
  ExpectWritten(with_put);
}

TEST_F(EventLogTest, ATtlAppliesToTheEventAndNotToTheCounter) {
  KeyWrite brief = Event("brief");
  brief.lifetime = {partition::Lifetime::Kind::kTtl, 100};
  Fill({"first"});
  ExpectWritten(AppendAlone(brief));
  world_.Pass(200ms);
  EXPECT_THAT(PositionsOf(AppendAlone(Event("last"))), ElementsAre(3));
  EXPECT_EQ(Events(), "events 1=first of 3");
  EXPECT_EQ(NextPositionAfter(1), "3");
}

TEST_F(EventLogTest, AReaderNeverSkipsAnEventThatWasTrimmed) {
  Fill({"a", "b", "c"});
  PutNow(log_ + "/00000000000000000001-note");
  EXPECT_EQ(Trim(2), "trimmed 2");
  EXPECT_EQ(Trim(2), "trimmed 0");
  EXPECT_THAT(Events(0), HasSubstr("no longer has events 1 to 2"));
  EXPECT_EQ(NextPositionAfter(1), "3");
  EXPECT_EQ(Events(2), "events 3=c of 3");
  EXPECT_EQ(Events(std::nullopt, 1), "events 3=c of 3");
  EXPECT_EQ(Trim(3), "trimmed 1");
  EXPECT_EQ(Events(), "events of 3");
  EXPECT_EQ(NextPositionAfter(0), "4");
  EXPECT_EQ(ValuesOf({.prefix = log_}), " 3 v");
}

TEST_F(EventLogTest, APositionBeyondTheEndIsRefused) {
  Fill({"a"});
  EXPECT_EQ(NextPositionAfter(2), "2");
  EXPECT_EQ(NextPositionAfter(~uint64_t{0}), "2");
  ExpectBad(world_.Call(kN3, EventLogTrim{log_, 2}), "through", "ends at position 1");
  EXPECT_EQ(Events(), "events 1=a of 1");
}

TEST_F(EventLogTest, ALongTrimDeletesTheOldestEventsFirst) {
  for (int i = 0; i < 3; ++i) Fill(std::vector<std::string>(1000, "v"));
  static_assert(EventLogs::kMaxTrimmed == 2000);
  EXPECT_EQ(Trim(2500), "trimmed 2000, next 2001");
  EXPECT_EQ(Events(std::nullopt, 1), "events 2001=v of 3000");
  EXPECT_EQ(Trim(2500, 2001), "trimmed 500");
}

TEST_F(EventLogTest, AFullDiskRefusesAppendsAndTakesATrim) {
  Fill({"a"});
  for (const NodeId node : world_.nodes()) world_.SetDiskFull(node, true);
  world_.Pass(1s);
  const KeyWrite deletion{.key = b_, .action = KeyWrite::Action::kDelete};
  EXPECT_THAT(world_.InTime(AppendAlone(Event("b"))), StartsWith("DISK_FULL"));
  EXPECT_THAT(world_.InTime(Transact({Event("b"), deletion})), StartsWith("DISK_FULL"));
  EXPECT_EQ(Trim(1), "trimmed 1");
  EXPECT_LT(AwaitUnlocked(), 1s);
}

TEST_F(EventLogTest, ACounterThatWasOverwrittenStopsEveryKindOfAppend) {
  Fill({"a", "b"});
  const std::vector<std::pair<std::string, std::string>> counters = {
      {"1", "event"}, {"-1", "counter"}, {"", "counter"}, {"9223372036854775807", "counter"}};
  for (const auto& [counter, field] : counters) {
    PutNow(log_, counter);
    ExpectBad(AppendAlone(Event("x")), field, "kvctl events repair");
    ExpectBad(Transact({Event("x"), Set(b_, "x")}), field, "kvctl events repair");
    ExpectBad(TransactIf({Empty("r/")}, {Event("x"), Set(b_, "x")}), field, "kvctl events repair");
  }
  PutNow(log_, "two");
  ExpectBad(world_.Call(kN3, EventLogRead{log_}), "counter", "kvctl events repair");
  PutNow(log_, "1");
  EXPECT_EQ(Events(), "events 1=a of 1");
  EXPECT_EQ(ValuesOf({.prefix = log_ + "/"}), " a b");
  EXPECT_EQ(world_.InTime(ReadBoth()), "values - -");
}

TEST_F(EventLogTest, BadNamesAndItemsAreRefused) {
  ExpectBad(AppendAlone(AppendOf("orders/events", {"v"})), "log", "\"{orders}/events\"");
  ExpectBad(world_.Call(kN3, EventLogRead{"orders"}), "log", "\"{orders}\"");
  ExpectBad(world_.Call(kN3, EventLogTrim{""}), "log", "\"{orders}/events\"");
  ExpectBad(Transact({Event("a"), AppendOf("{other}", {"b"})}), "items", "different tags");
  ExpectBad(Transact({Set(b_, "v"), Event("a")}), "items", "put all appends first");
  ExpectBad(Transact({Event("a"), Event("b")}), "items", "is twice");
  ExpectBad(Transact({Event("a"), Set(log_, "7")}), "items", "is the counter");
  ExpectBad(Transact({Event("a"), Set(EventKey(log_, 9), "v")}), "items", "is an event");
  const KeyWrite of_new_event{.key = EventKey(log_, 1), .action = KeyWrite::Action::kDelete};
  ExpectBad(Transact({Event("a"), of_new_event}), "append", "another item");
  ExpectBad(Transact({Event("a"), of_new_event, Set(b_, "v")}), "append", "another item");
  EXPECT_EQ(Events(), "events of 0");
}

TEST_F(EventLogTest, EachEventCountsTowardTheLimitsWithItsKey) {
  const std::string longest = tag_ + std::string(4096 - kEventSuffixBytes - tag_.size(), 'n');
  ExpectWritten(AppendAlone(AppendOf(longest, {"v"})));
  EXPECT_THAT(world_.InTime(AppendAlone(AppendOf(longest + "n", {"v"}))),
              StartsWith("KEY_TOO_LARGE"));
  EXPECT_THAT(world_.InTime(AppendAlone(AppendOf(log_, {"v", std::string((1U << 20U) + 1, 'v')}))),
              StartsWith("VALUE_TOO_LARGE"));
  ExpectBad(AppendAlone(AppendOf(longest, std::vector(1000, std::string(100, 'v')))), "items",
            "the limit is 4 MiB");
}

class OldEventLogTest : public EventLogTest {
 protected:
  OldEventLogTest() : EventLogTest({.old_nodes = 1}) {}
};

TEST_F(OldEventLogTest, AppendsAreRefusedUntilTheUpgradeIsFinished) {
  EXPECT_THAT(world_.InTime(AppendAlone(Event("a"))), StartsWith("NODE_TOO_OLD: appends"));
  world_.Upgrade(kN3);
  (void)world_.PassUntil(
      [&] { return world_.InTime(AppendAlone(Event("a"))).starts_with("writ"); });
  EXPECT_EQ(Events(), "events 1=a of 1");
}

class UntaggedEventLogTest : public EventLogTest {
 protected:
  UntaggedEventLogTest() : EventLogTest({.key_tags = false}) {}
};

TEST_F(UntaggedEventLogTest, AClusterWithoutKeyTagsHasNoEventLogs) {
  ExpectBad(AppendAlone(Event("a")), "log", "founded without them");
}

}  // namespace
}  // namespace kvd::node
