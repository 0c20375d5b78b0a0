// The sessions of one partition. Time is the log's index; requests are named client/sequence.

#include "server/partition/sessions.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <limits>
#include <string>
#include <utility>

#include "tests/support/storage/memory_store.h"
#include "tests/unit/server/partition/ids.h"

namespace kvd::partition {
namespace {

using Kind = Decision::Kind;

const Decision kWritten{.kind = Kind::kWritten};

RequestId Request(uint64_t client, uint64_t sequence, uint64_t done_below = 0, Index base = 0) {
  return {.client = client, .sequence = sequence, .done_below = done_below, .base = base};
}

class SessionsTest : public ::testing::Test {
 protected:
  // What entry `now` comes to, in a word.
  std::string Ask(const RequestId& id, Index now, const Decision& decision = kWritten,
                  const Purpose& purpose = {}) {
    sessions_.Expire(now);
    const auto result = sessions_.Judge(id, purpose, now);
    if (std::holds_alternative<Sessions::Execute>(result)) {
      sessions_.Record(id, purpose, now, decision);
      return "executed";
    }
    if (std::holds_alternative<Reused>(result)) return "reused";
    if (const auto* known = std::get_if<Sessions::Known>(&result)) {
      return "known from " + std::to_string(known->index);
    }
    if (const auto* stale = std::get_if<Stale>(&result)) {
      return "stale below " + std::to_string(stale->done_below);
    }
    return "too old for " + std::to_string(std::get<BaseTooOld>(result).floor);
  }

  // Writes the sessions and reads them back as a restarted node does.
  Sessions Reloaded() {
    storage::StoreBatch batch;
    sessions_.AddChangesTo(batch, kP3, 1);
    EXPECT_TRUE(store_.Write(batch).ok());
    storage::AppliedRecord applied;
    applied.index = std::numeric_limits<Index>::max();
    applied.floor = sessions_.floor();
    return LoadSessions(store_, kP3, applied).value();
  }

  Sessions sessions_;
  storage::MemoryStore store_;
};

TEST_F(SessionsTest, ARequestIsExecutedOnce) {
  EXPECT_EQ(Ask(Request(1, 1), 10), "executed");
  EXPECT_EQ(Ask(Request(1, 1), 11), "known from 10");
  EXPECT_EQ(Ask(Request(1, 2), 12), "executed");
  EXPECT_EQ(Ask(Request(2, 1), 13), "executed");
  EXPECT_EQ(Ask(Request(1, 1), 14), "known from 10");
}

TEST_F(SessionsTest, SequencesMayComeInAnyOrder) {
  EXPECT_EQ(Ask(Request(1, 5), 1), "executed");
  EXPECT_EQ(Ask(Request(1, 3), 2), "executed");
  EXPECT_EQ(Ask(Request(1, 5), 3), "known from 1");
  EXPECT_EQ(Ask(Request(1, 4), 4), "executed");
}

TEST_F(SessionsTest, TheDecisionIsRemembered) {
  const Decision mismatch{.kind = Kind::kMismatch, .item = 3, .value = 77};
  (void)Ask(Request(1, 1), 10, mismatch);
  const auto result = sessions_.Judge(Request(1, 1), {}, 11);
  EXPECT_EQ(std::get<Sessions::Known>(result).decision, mismatch);
}

TEST_F(SessionsTest, AnotherPurposeIsRefusedAndTheRecordStays) {
  const auto ask = [&](Index now, const Purpose& purpose) {
    return Ask(Request(1, 1), now, kWritten, purpose);
  };
  EXPECT_EQ(ask(10, {.what = 7, .who = 8}), "executed");
  EXPECT_EQ(ask(11, {.what = 6, .who = 8}), "reused");
  EXPECT_EQ(ask(12, {.what = 7, .who = 9}), "reused");
  EXPECT_EQ(ask(13, {.what = 7, .who = 8}), "known from 10");
  sessions_ = Reloaded();
  EXPECT_EQ(ask(14, {.what = 6, .who = 8}), "reused");
}

// Releases of the first feature level keep and forward none.
TEST_F(SessionsTest, PurposeThatIsNotKnownAgreesWithEveryOther) {
  EXPECT_EQ(Ask(Request(1, 1), 10), "executed");
  EXPECT_EQ(Ask(Request(1, 1), 11, kWritten, {.what = 7, .who = 8}), "known from 10");
  EXPECT_EQ(Ask(Request(1, 2), 12, kWritten, {.what = 7, .who = 0}), "executed");
  EXPECT_EQ(Ask(Request(1, 2), 13, kWritten, {.what = 7, .who = 8}), "known from 12");
  EXPECT_EQ(Ask(Request(1, 2), 14), "known from 12");
}

TEST_F(SessionsTest, DoneBelowFreesRecordsAndIsNeverExecuted) {
  (void)Ask(Request(1, 1), 1);
  (void)Ask(Request(1, 2), 2);
  EXPECT_EQ(Ask(Request(1, 3, 3), 3), "executed");
  EXPECT_EQ(sessions_.records(), 1U);
  EXPECT_EQ(Ask(Request(1, 2), 4), "stale below 3");
  EXPECT_EQ(Ask(Request(1, 1, 1), 5), "stale below 3") << "it does not go back";
}

TEST_F(SessionsTest, ARequestThatSaysItIsDoneIsNotExecuted) {
  EXPECT_EQ(Ask(Request(1, 1, 2), 1), "stale below 2");
  EXPECT_EQ(sessions_.clients(), 0U);
}

TEST_F(SessionsTest, ARetryAlsoTellsWhatIsDone) {
  (void)Ask(Request(1, 1), 1);
  (void)Ask(Request(1, 2), 2);
  EXPECT_EQ(Ask(Request(1, 2, 2), 3), "known from 2");
  EXPECT_EQ(sessions_.records(), 1U);
}

TEST_F(SessionsTest, AnUntouchedClientIsForgottenByIndexAlone) {
  (void)Ask(Request(1, 1), 10);
  (void)Ask(Request(1, 1), 20);  // Touches it.
  sessions_.Expire(20 + Sessions::kForgetAfter - 1);
  EXPECT_EQ(sessions_.clients(), 1U);
  EXPECT_EQ(sessions_.floor(), 0U);
  sessions_.Expire(20 + Sessions::kForgetAfter);
  EXPECT_EQ(sessions_.clients(), 0U);
  EXPECT_EQ(sessions_.floor(), 20U);
}

TEST_F(SessionsTest, WhatMayHaveBeenForgottenIsRefused) {
  (void)Ask(Request(1, 1, 0, 9), 10);
  const Index later = 10 + Sessions::kForgetAfter;
  EXPECT_EQ(Ask(Request(1, 1, 0, 9), later), "too old for 10");
  EXPECT_EQ(Ask(Request(2, 1, 0, 9), later + 1), "too old for 10") << "nobody can tell";
  EXPECT_EQ(Ask(Request(2, 1, 0, 10), later + 2), "executed");
}

// Executed at 10, freed at 20, the client forgotten: a copy that was sent before is still known to
// be old.
TEST_F(SessionsTest, WhatWasFreedBeforeItsClientWasForgottenIsRefusedToo) {
  (void)Ask(Request(1, 1, 0, 9), 10);
  (void)Ask(Request(1, 2, 2, 15), 20);
  const Index later = 20 + Sessions::kForgetAfter;
  EXPECT_EQ(Ask(Request(1, 1, 0, 9), later), "too old for 20");
}

TEST_F(SessionsTest, ARecordOutlivesTheFloorAsLongAsItsClient) {
  (void)Ask(Request(1, 1), 10);
  (void)Ask(Request(2, 1), 11);
  const Index later = 10 + Sessions::kForgetAfter;
  EXPECT_EQ(Ask(Request(2, 1), later), "known from 11");
  EXPECT_EQ(sessions_.floor(), 10U);
}

TEST_F(SessionsTest, TooManyRecordsOfAClientCostItTheOldest) {
  const Index many = Sessions::kMaxRecords;
  for (Index index = 1; index <= many; ++index) (void)Ask(Request(1, 1 + many - index), index);
  EXPECT_EQ(sessions_.floor(), 0U);
  EXPECT_EQ(Ask(Request(1, many + 1), many + 1), "executed");
  EXPECT_EQ(sessions_.records(), many);
  EXPECT_EQ(sessions_.floor(), 1U);
  EXPECT_EQ(Ask(Request(1, many), many + 2), "too old for 1") << "it was executed first";
  EXPECT_EQ(Ask(Request(1, 1), many + 3), "known from " + std::to_string(many));
}

TEST_F(SessionsTest, TooManyClientsCostTheLeastRecentlyTouched) {
  const uint64_t many = Sessions::kMaxClients;
  for (uint64_t client = 1; client <= many; ++client) (void)Ask(Request(client, 1), client);
  (void)Ask(Request(1, 1), many + 1);
  EXPECT_EQ(Ask(Request(many + 1, 1), many + 2), "executed");
  EXPECT_EQ(sessions_.clients(), many);
  EXPECT_EQ(sessions_.records(), many);
  EXPECT_EQ(sessions_.floor(), 2U);
  EXPECT_EQ(Ask(Request(1, 1), many + 3), "known from 1");
}

TEST_F(SessionsTest, MemoryFollowsWhatIsKept) {
  EXPECT_EQ(sessions_.bytes(), 0U);
  (void)Ask(Request(1, 1), 1);
  const uint64_t one = sessions_.bytes();
  (void)Ask(Request(1, 2), 2);
  EXPECT_GT(sessions_.bytes(), one);
  EXPECT_EQ(Reloaded().bytes(), sessions_.bytes());
  (void)Ask(Request(1, 3, 3), 3);
  EXPECT_EQ(sessions_.bytes(), one) << "the first two are done";
  sessions_.Expire(3 + Sessions::kForgetAfter);
  EXPECT_EQ(sessions_.bytes(), 0U);
}

TEST_F(SessionsTest, ARestartKnowsTheSame) {
  (void)Ask(Request(1, 1), 1, {.kind = Kind::kComputed, .value = ~uint64_t{0}});
  (void)Ask(Request(1, 2), 2);
  (void)Ask(Request(7, 4, 4), 3);
  (void)Reloaded();
  (void)Ask(Request(1, 3, 2), 4);
  sessions_.Expire(3 + Sessions::kForgetAfter);  // Forgets client 7.
  sessions_ = Reloaded();
  EXPECT_EQ(sessions_.clients(), 1U);
  EXPECT_EQ(sessions_.records(), 2U);
  EXPECT_EQ(sessions_.floor(), 3U);
  EXPECT_EQ(Ask(Request(1, 1), 5), "stale below 2");
  EXPECT_EQ(Ask(Request(1, 3), 6), "known from 4");
}

TEST_F(SessionsTest, ARetryGetsTheRecordedBytesAfterARestart) {
  const Decision decision{.bytes = std::string(Decision::kMaxBytes, '\0')};
  (void)Ask(Request(1, 1), 1, decision);
  (void)Ask(Request(1, 2), 2);
  sessions_ = Reloaded();
  EXPECT_EQ(std::get<Sessions::Known>(sessions_.Judge(Request(1, 1), {}, 3)).decision, decision);
  EXPECT_EQ(std::get<Sessions::Known>(sessions_.Judge(Request(1, 2), {}, 4)).decision, kWritten);
}

TEST_F(SessionsTest, TooManyRecordedBytesCostTheOldestClientItsRecords) {
  const Decision decision{.bytes = std::string(Decision::kMaxBytes, 'v')};
  constexpr uint64_t kFit = Sessions::kMaxResultBytes / Decision::kMaxBytes;
  for (uint64_t client = 1; client <= kFit + 1; ++client) {
    EXPECT_EQ(Ask(Request(client, 1), client, decision), "executed");
  }
  EXPECT_EQ(sessions_.clients(), kFit);
  EXPECT_EQ(Ask(Request(1, 1), 100), "too old for 1");
  EXPECT_EQ(Ask(Request(2, 1), 101), "known from 2");
  EXPECT_EQ(Ask(Request(3, 2, /*done_below=*/2, /*base=*/101), 102, decision), "executed");
  EXPECT_EQ(sessions_.clients(), kFit) << "a finished request gives its bytes back";
}

TEST_F(SessionsTest, WhatDidNotChangeIsNotWritten) {
  (void)Ask(Request(1, 1), 1);
  (void)Reloaded();
  storage::StoreBatch batch;
  sessions_.AddChangesTo(batch, kP3, 1);
  EXPECT_TRUE(batch.empty());
}

TEST_F(SessionsTest, ManyClientsAreReloaded) {
  for (uint64_t client = 1; client <= 1000; ++client) (void)Ask(Request(client << 50U, 1), client);
  EXPECT_EQ(Reloaded().clients(), 1000U);
}

std::string StateOf(Sessions& sessions) {
  storage::StoreBatch batch;
  sessions.AddChangesTo(batch, kP3, 1);
  return std::get<storage::StoreBatch::PutSession>(batch.changes().front()).session.state;
}

// Contracts with every store and snapshot there is.
TEST_F(SessionsTest, BytesOnDiskNeverChange) {
  using namespace std::string_literals;
  (void)Ask(Request(1, 5, 4), 9, {.kind = Kind::kMismatch, .item = 2, .value = 3});
  EXPECT_EQ(StateOf(sessions_),
            "\1\4\0\0\0\0\0\0\0\x9\0\0\0\0\0\0\0\1\0\0\0"
            "\5\0\0\0\0\0\0\0\x9\0\0\0\0\0\0\0\3\2\0\0\0\3\0\0\0\0\0\0\0"s);
}

TEST_F(SessionsTest, PurposesStandBehindTheirRecords) {
  using namespace std::string_literals;
  (void)Ask(Request(1, 5, 4), 9, kWritten, {.what = 0x11223344, .who = 6});
  EXPECT_EQ(StateOf(sessions_),
            "\2\4\0\0\0\0\0\0\0\x9\0\0\0\0\0\0\0\1\0\0\0"
            "\5\0\0\0\0\0\0\0\x9\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\0\0\0\0\0"
            "\x44\x33\x22\x11\6\0\0\0"s);
}

TEST_F(SessionsTest, DamageIsRefused) {
  (void)Ask(Request(1, 5), 9);
  (void)Ask(Request(1, 6), 10);
  const std::string state = StateOf(sessions_);
  for (size_t size = 0; size < state.size(); ++size) {
    EXPECT_EQ(Sessions().Restore({1, state.substr(0, size)}, 10).code(), StatusCode::kDataLoss)
        << size;
  }
  EXPECT_EQ(Sessions().Restore({1, state + "x"}, 10).code(), StatusCode::kDataLoss);
  std::string newer = state;
  newer[0] = 5;
  EXPECT_EQ(Sessions().Restore({1, newer}, 10).code(), StatusCode::kFailedPrecondition);
  EXPECT_EQ(Sessions().Restore({1, state}, 9).code(), StatusCode::kDataLoss) << "of a later entry";
  Sessions twice;
  EXPECT_TRUE(twice.Restore({1, state}, 10).ok());
  EXPECT_EQ(twice.Restore({1, state}, 10).code(), StatusCode::kDataLoss);
  EXPECT_EQ(twice.Restore({2, state}, 10).code(), StatusCode::kDataLoss) << "touched by one entry";
}

TEST_F(SessionsTest, AClientIsForgottenAfterASilentWeekAlsoAcrossARestart) {
  Ask(Request(1, 1), 10);
  Ask(Request(2, 1), 11);
  sessions_ = Reloaded();
  sessions_.Age(1000);
  Ask(Request(2, 2), 12);
  sessions_ = Reloaded();
  sessions_.Age(999 + Sessions::kForgetAfterMs);
  EXPECT_EQ(sessions_.clients(), 2U);
  sessions_.Age(1000 + Sessions::kForgetAfterMs);
  sessions_ = Reloaded();
  EXPECT_EQ(Ask(Request(1, 1), 13), "too old for 10");
  EXPECT_EQ(Ask(Request(2, 1), 14), "known from 11");
}

}  // namespace
}  // namespace kvd::partition
