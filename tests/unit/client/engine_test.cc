// The engine without a transport: what its two kinds of calls learn from each other.

#include "client/engine/engine.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "common/features.h"

namespace kvd::client {
namespace {

using namespace std::chrono_literals;

class EngineTest : public ::testing::Test {
 protected:
  static Endpoint At(const std::string& address) {
    return {address, *config::HostPort::Parse(address)};
  }

  // Lets every dial succeed, and keeps the other actions.
  void Act() {
    for (Action& each : engine_.TakeActions()) {
      if (const auto* connect = std::get_if<action::Connect>(&each)) {
        const PingResult ping{Uuid::FromBytes(std::string(16, 'c')), "demo", "", kLowestLevel, 9};
        engine_.OnConnected(connect->connection, ping, now_);
        Act();
      } else {
        actions_.push_back(std::move(each));
      }
    }
  }

  template <typename Kind>
  std::vector<Kind> ActionsOf() {
    Act();
    std::vector<Kind> found;
    for (const Action& each : actions_) {
      if (const auto* match = std::get_if<Kind>(&each)) found.push_back(*match);
    }
    return found;
  }

  CallId Start(CallTraits traits) {
    traits.key = "k";
    if (traits.timeout == Duration::zero()) traits.timeout = 5s;
    const CallId id = engine_.Start(traits, now_);
    Act();
    return id;
  }

  Attempt UnaryAttempt(CallId id) {
    Engine::Step step = engine_.Poll(id, now_);
    Act();
    return std::get<Attempt>(std::holds_alternative<Attempt>(step) ? step : engine_.Poll(id, now_));
  }

  Attempt StreamedAttempt() { return engine_.TakeMessage(engine_.DueStreams().at(0)).at(0); }

  void Pass(Duration time) {
    engine_.Tick(now_ += time);
    Act();
  }

  void LearnMembers(ConnectionId connection, const std::string& address) {
    Ring ring;
    ring.nodes = {{.name = "n3", .address = address, .zone = {}}};
    ring.partitions.resize(1);
    engine_.LearnRing(connection, ring, now_);
  }

  const Error no_majority_{.kind = ErrorKind::kRefused, .reason = Reason::kNoMajority};
  Instant now_{1h};
  Engine engine_{{.nodes = {.endpoints = {At("127.0.0.1:1"), At("127.0.0.1:2")}},
                  .try_timeout = 300ms,
                  .draw_client = [next = uint64_t{0}]() mutable { return ++next; }}};
  Actions actions_;
};

TEST_F(EngineTest, UnaryAndStreamedCallsShareOneConnection) {
  const Attempt unary = UnaryAttempt(Start({}));
  Start({.is_streamed = true});
  EXPECT_EQ(StreamedAttempt().connection, unary.connection);
}

TEST_F(EngineTest, ARefusalOnAStreamKeepsUnaryCallsAwayFromTheNode) {
  const CallId streamed = Start({.is_streamed = true});
  engine_.OnError(streamed, StreamedAttempt().connection, no_majority_, now_);
  Act();
  EXPECT_EQ(UnaryAttempt(Start({})).connection.node, 1U);
}

TEST_F(EngineTest, AWatchThatIsRefusedKeepsCallsAwayFromTheNode) {
  const Attempt watch = UnaryAttempt(Start({.pool = kFirstWatchPool}));
  engine_.OnWatchFailed(watch.connection, no_majority_, now_);
  EXPECT_TRUE(engine_.nodes().IsAvoided(watch.connection.node));
}

TEST_F(EngineTest, ALargeUnaryWriteFillsTheWindowOfStreamedOnes) {
  const Attempt unary = UnaryAttempt(Start({.writes = true, .bytes = 3U << 20U}));
  const CallId streamed = Start({.is_streamed = true, .writes = true, .bytes = 3U << 20U});
  EXPECT_THAT(engine_.DueStreams(), ::testing::IsEmpty());
  engine_.OnAnswer(unary.call, unary.connection, {}, now_);
  EXPECT_EQ(StreamedAttempt().call, streamed);
}

TEST_F(EngineTest, AWriteThatTimesOutInTheQueueFailsForCertainAndIsNotSent) {
  Start({.is_streamed = true, .writes = true, .timeout = 50ms});
  Pass(50ms);
  EXPECT_EQ(ActionsOf<action::Fail>().at(0).error.kind, ErrorKind::kTimedOut);
  EXPECT_THAT(engine_.DueStreams(), ::testing::IsEmpty());
}

TEST_F(EngineTest, AWriteThatTimesOutAfterItWasSentHasAnUnknownOutcome) {
  Start({.is_streamed = true, .writes = true, .timeout = 50ms});
  (void)StreamedAttempt();
  Pass(50ms);
  EXPECT_EQ(ActionsOf<action::Fail>().at(0).error.kind, ErrorKind::kOutcomeUnknown);
}

TEST_F(EngineTest, AnswersToUnaryCallsDoNotHideAStreamThatHangs) {
  const CallId streamed = Start({.is_streamed = true, .writes = true});
  const Attempt first = StreamedAttempt();
  Pass(250ms);
  const Attempt unary = UnaryAttempt(Start({}));
  engine_.OnAnswer(unary.call, unary.connection, {}, now_);
  Pass(50ms);
  const Attempt second = StreamedAttempt();
  EXPECT_EQ(second.call, streamed);
  EXPECT_EQ(second.connection.node, 1U);
  EXPECT_EQ(second.id, first.id);
}

TEST_F(EngineTest, AUnaryCallThatAProxyResetsLeavesTheStreamAlone) {
  Start({.is_streamed = true});
  const Attempt unary = UnaryAttempt(Start({}));
  engine_.OnError(unary.call, unary.connection, {.kind = ErrorKind::kUnreachable}, now_);
  EXPECT_TRUE(engine_.nodes().IsOpen(unary.connection));
}

TEST_F(EngineTest, AnEndpointThatIsNotKvdDoesNotEndTheWaitForAnElection) {
  const CallId id = engine_.Start({.is_streamed = true, .timeout = 5s, .key = "k"}, now_);
  const ConnectionId first = std::get<action::Connect>(engine_.TakeActions().at(0)).connection;
  engine_.OnConnectFailed(first, {.refusal = Error{.kind = ErrorKind::kFault}}, now_);
  Act();
  engine_.OnError(id, StreamedAttempt().connection, no_majority_, now_);
  EXPECT_TRUE(engine_.IsRunning(id));
}

TEST_F(EngineTest, ACancelledWriteHasAnUnknownOutcomeOnlyIfItWasSent) {
  EXPECT_EQ(engine_.Cancel(Start({.writes = true}), now_).kind, ErrorKind::kUnreachable);
  const Attempt sent = UnaryAttempt(Start({.writes = true}));
  const Error error = engine_.Cancel(sent.call, now_);
  EXPECT_EQ(error.kind, ErrorKind::kOutcomeUnknown);
  EXPECT_EQ(error.metadata.at("request_id"), sent.id.ToString());
}

TEST_F(EngineTest, AWriteAfterAnIdleTimeWaitsForAFreshBase) {
  const Attempt read = UnaryAttempt(Start({}));
  Pass(11s);
  Start({.is_streamed = true, .writes = true});
  EXPECT_THAT(engine_.DueStreams(), ::testing::IsEmpty());
  ASSERT_EQ(ActionsOf<action::FetchBase>().size(), 1U);
  engine_.OnBase(read.connection, PingResult{.base = 12}, now_);
  EXPECT_EQ(StreamedAttempt().id.base, 12U);
}

TEST_F(EngineTest, TheConnectionToANodeThatHasLeftIsClosed) {
  const Attempt given = UnaryAttempt(Start({}));
  LearnMembers(given.connection, "127.0.0.1:3");
  Start({.is_streamed = true});  // It dials the owner, but does not wait for it.
  (void)StreamedAttempt();
  Start({.is_streamed = true});
  const ConnectionId owner = StreamedAttempt().connection;
  ASSERT_EQ(engine_.nodes().endpoint(owner.node).name, "127.0.0.1:3");
  LearnMembers(given.connection, "127.0.0.1:4");
  EXPECT_EQ(ActionsOf<action::Close>().at(0).connection, owner);
}

TEST_F(EngineTest, ALearnedAddressBeyondLoopbackIsNotDialledInPlaintext) {
  LearnMembers(UnaryAttempt(Start({})).connection, "192.0.2.1:7400");
  EXPECT_EQ(engine_.nodes().CountExcept({}), 2U);
}

}  // namespace
}  // namespace kvd::client
