// Pages that are read in rounds from any replicas.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <variant>

#include "server/node/scan/scan_rounds.h"
#include "tests/unit/server/node/transactions/transacting.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::StartsWith;

// n3 is asked. It owns neither a nor b.
class ScanRoundsTest : public Transacting {
 protected:
  CallId AskPage(Duration budget = 2s) {
    return world_.Call(kN3, std::get<Scan>(MakeScan({.limit = 10})), budget);
  }

  // The values of the page, or why there is none.
  std::string ValuesOf(CallId call) {
    std::string values = world_.InTime(call);
    const auto* page = std::get_if<ScanPage>(&world_.ResultOf(call));
    if (page != nullptr) values.clear();
    for (size_t i = 0; page != nullptr && i < page->entries.size(); ++i) {
      values += page->entries[i].value;
    }
    return values;
  }

  uint64_t Forwards() { return world_.at(kN3).CountsAt(world_.now()).forwards; }
};

TEST_F(ScanRoundsTest, APageHasEveryAnsweredWriteAtOnceAndNoOwnerReads) {
  ExpectWritten(world_.Put(kN1, a_, "1"));
  ExpectWritten(world_.Put(kN2, b_, "1"));
  const CallId call = AskPage();
  EXPECT_EQ(world_.Await(call), 0ms);
  EXPECT_EQ(ValuesOf(call), "11");
  EXPECT_EQ(Forwards(), 0U);
}

TEST_F(ScanRoundsTest, ARoundServesFewKeysWhateverTheLimit) {
  ExpectWritten(world_.Put(kN1, a_, "1"));
  for (const uint32_t limit : {0U, kMaxScanLimit}) {
    EXPECT_EQ(ValuesOf(world_.Call(kN3, std::get<Scan>(MakeScan({.limit = limit})))), "1");
  }
  EXPECT_EQ(Forwards(), 0U);
}

TEST_F(ScanRoundsTest, OwnersReadLongUncachedPagesAndRoundsTryThemEverMoreRarely) {
  for (int i = 0; i < 100; ++i) ExpectWritten(world_.Put(kN1, "k" + std::to_string(i), "v"));
  int rounds = 0;
  world_.SetFilter([&](World::Sent& sent) {
    for (const RollCall& call : sent.frame.roll_calls) {
      rounds += sent.from == kN3 && sent.to == kN1 && call.for_scans ? 1 : 0;
    }
    return true;
  });
  const auto scan = [this](const std::string& prefix) {
    const ScanRequest request{.prefix = prefix, .limit = 2000};
    return ValuesOf(world_.Call(kN3, std::get<Scan>(MakeScan(request)))).size();
  };
  for (int page = 0; page < 10; ++page) EXPECT_EQ(scan("k"), 100U);
  EXPECT_EQ(rounds, 4);
  const uint64_t before = Forwards();
  EXPECT_GT(before, 0U);
  for (int page = 0; page < 10; ++page) EXPECT_EQ(scan("k1"), 11U);
  EXPECT_EQ(Forwards(), before);
}

TEST_F(ScanRoundsTest, PagesThatComeDuringARoundShareTheNextAndSeeWhatWasWrittenSince) {
  int questions = 0;
  world_.SetFilter([&](World::Sent& sent) {
    questions += sent.from == kN3 && sent.to == kN1 && !sent.frame.roll_calls.empty() ? 1 : 0;
    return true;
  });
  ExpectWritten(world_.Put(kN2, b_, "1"));
  world_.HoldApplier(kN3);
  (void)AskPage();
  ExpectWritten(world_.Put(kN1, a_, "1"));
  CallId last;
  for (int i = 0; i < 20; ++i) last = AskPage();
  world_.ReleaseApplier(kN3);
  EXPECT_EQ(ValuesOf(last), "11");
  EXPECT_EQ(questions, 2);
}

TEST_F(ScanRoundsTest, ANodeThatLagsAsksTheOwnersAndForAWhileDoesSoAtOnce) {
  world_.SetFilter([](World::Sent& sent) {
    if (sent.to == kN3) {
      std::erase_if(sent.frame.raft, [](const GroupMessage& one) {
        return std::holds_alternative<raft::AppendRequest>(one.message.body);
      });
    }
    return true;
  });
  ExpectWritten(world_.Put(kN1, a_, "1"));
  const CallId first = AskPage();
  EXPECT_LE(world_.Await(first), ShardConfirmer::kMaxLag + 10ms);
  EXPECT_EQ(ValuesOf(first), "1");
  EXPECT_EQ(world_.Await(AskPage()), 0ms);
}

TEST_F(ScanRoundsTest, APageWaitsForACommittedTransaction) {
  CommitUnfinished("1");
  const CallId call = AskPage();
  world_.Pass(50ms);
  EXPECT_EQ(world_.AnswerTo(call), nullptr);
  LoseNothing();
  EXPECT_EQ(ValuesOf(call), "11");
}

TEST_F(ScanRoundsTest, AReversePageWaitsOnlyForTheLocksAtItsEndOfTheRange) {
  const auto beside_b = [this](const std::string& name) { return "{" + b_ + "}" + name; };
  const auto last_below = [this](const std::string& end) {
    const ScanRequest request{.end = end, .limit = 1, .direction = Direction::kReverse};
    return world_.Call(kN3, std::get<Scan>(MakeScan(request)));
  };
  for (const char* name : {"2", "3"}) ExpectWritten(world_.Put(kN2, beside_b(name), name));
  Lose<partition::Finish, Ask>();
  ExpectWritten(Transact({Set(a_, "0"), Set(beside_b("1"), "1"), Set(beside_b("4"), "4")}));
  EXPECT_EQ(ValuesOf(last_below(beside_b("4"))), "3");
  const CallId call = last_below("");
  world_.Pass(50ms);
  EXPECT_EQ(world_.AnswerTo(call), nullptr);
  LoseNothing();
  EXPECT_EQ(ValuesOf(call), "4");
}

TEST_F(ScanRoundsTest, OnlyItsOwnerLetsAKeyExpire) {
  world_.Pass(2s);  // Clocks are heard.
  const KeyWrite put{.key = a_, .value = "1", .lifetime = {partition::Lifetime::Kind::kTtl, 20}};
  ExpectWritten(world_.Call(kN1, Command{.mutation = put}));
  EXPECT_EQ(ValuesOf(AskPage()), "1");
  EXPECT_EQ(Forwards(), 0U);
  world_.HoldApplier(kN1);  // So that it does not sweep.
  world_.Pass(30ms);
  const CallId call = AskPage();
  EXPECT_GT(Forwards(), 0U);
  world_.ReleaseApplier(kN1);
  EXPECT_EQ(ValuesOf(call), "");
}

TEST_F(ScanRoundsTest, TwoNodesOfThreeAreEnough) {
  ExpectWritten(SetBoth("1"));
  world_.Kill(kN1);
  world_.Pass(2s);
  const uint64_t before = Forwards();
  EXPECT_EQ(ValuesOf(AskPage()), "11");
  EXPECT_EQ(Forwards(), before);
}

TEST_F(ScanRoundsTest, AQuestionThatNamesNoWitnessesIsAnswered) {
  ExpectWritten(world_.Put(kN1, a_, "1"));
  world_.SetFilter([](World::Sent& sent) {
    for (RollCall& message : sent.frame.roll_calls) message.witnesses.clear();
    return true;
  });
  EXPECT_EQ(ValuesOf(AskPage()), "1");
  EXPECT_EQ(Forwards(), 0U);
}

TEST_F(ScanRoundsTest, ANodeThatIsCutOffDoesNotAnswerFromItsCopy) {
  world_.Isolate(kN3);
  EXPECT_THAT(ValuesOf(AskPage()), StartsWith("NO_MAJORITY"));
}

TEST_F(ScanRoundsTest, APageIsAnsweredByItsDeadlineAndWhenTheNodeStops) {
  world_.HoldApplier(kN3);
  EXPECT_LE(world_.Await(AskPage(30ms)), 35ms);
  const CallId call = AskPage();
  world_.at(kN3).GiveUp(world_.now());
  world_.Settle();
  EXPECT_NE(world_.AnswerTo(call), nullptr);
}

}  // namespace
}  // namespace kvd::node
