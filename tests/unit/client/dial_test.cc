// The Dialer against plain sockets and a fake node. The long timeouts only bound a failing test.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/net/dialer.h"
#include "tests/support/eventually.h"
#include "tests/unit/client/fake_kvd.h"
#include "tests/unit/client/raw_server.h"

namespace kvd::client {
namespace {

class DialTest : public ::testing::Test {
 protected:
  using Behaviour = RawServer::Behaviour;

  static constexpr Duration kBrief = std::chrono::milliseconds(400);
  static constexpr char kFrozen[] = "connected, but no answer: frozen, or not kvd";

  static Dialer::Options To(const std::string& address, Duration timeout = kvd::testing::kTimeout) {
    return {.name = address,
            .at = *config::HostPort::Parse(address),
            .credentials = *Credentials::Open(std::nullopt),
            .timeout = timeout};
  }

  static Deadline Slice() {
    return std::chrono::steady_clock::now() + std::chrono::milliseconds(20);
  }

  static Dialer::Outcome Finish(Dialer& dialer) {
    while (true) {
      if (auto outcome = dialer.Advance(Slice())) return *std::move(outcome);
    }
  }

  static Dialer::Outcome Dial(Dialer::Options options) {
    Dialer dialer(std::move(options));
    return Finish(dialer);
  }
};

TEST_F(DialTest, NamesAreLookedUpAndTheNodeIsPinged) {
  const FakeKvd node;
  const std::string name = "localhost" + node.address().substr(node.address().rfind(':'));
  Dialer dialer(To(name));
  const auto outcome = Finish(dialer);
  ASSERT_NE(outcome.connection, nullptr) << outcome.trouble.why;
  EXPECT_EQ(outcome.connection->name, name);
  EXPECT_TRUE(outcome.ping_status.ok());
  EXPECT_EQ(outcome.ping.cluster(), "demo");
  EXPECT_TRUE(dialer.round_trip());
  EXPECT_FALSE(dialer.addresses().empty());
}

TEST_F(DialTest, KnownAddressesAreTriedInTurnIfTheLookupFails) {
  const RawServer refuses(Behaviour::kRefuses);
  const RawServer black_hole(Behaviour::kNeverConnects);
  const FakeKvd node;
  Dialer::Options options = To(node.address());
  options.at.host = "no..name";  // The system rejects this name without asking a server.
  for (const std::string& each : {refuses.address(), black_hole.address(), node.address()}) {
    options.known_addresses.push_back(Resolve(To(each).at, Deadline::max())->front());
  }
  Dialer dialer(options);
  EXPECT_NE(Finish(dialer).connection, nullptr);
  EXPECT_TRUE(dialer.addresses().empty());
}

TEST_F(DialTest, ARefusalIsKnownWithoutWaiting) {
  const RawServer refuses(Behaviour::kRefuses);
  const auto outcome = Dialer(To(refuses.address(), Duration::max())).Advance(Deadline::max());
  ASSERT_TRUE(outcome);
  EXPECT_EQ(outcome->trouble.why, "connection refused");
  EXPECT_FALSE(outcome->timed_out);
}

TEST_F(DialTest, TheTimeoutEndsSilence) {
  const RawServer black_hole(Behaviour::kNeverConnects);
  const auto outcome = Dial(To(black_hole.address(), kBrief));
  EXPECT_EQ(outcome.trouble.why, "no answer");
  EXPECT_TRUE(outcome.timed_out);
}

TEST_F(DialTest, TheTimeoutEndsASilentHandshake) {
  const RawServer frozen(Behaviour::kNeverAnswers);
  const auto outcome = Dial(To(frozen.address(), kBrief));
  EXPECT_EQ(outcome.trouble.why, kFrozen);
  EXPECT_TRUE(outcome.timed_out);
}

TEST_F(DialTest, TheTimeoutEndsASilentPing) {
  FakeKvd node;
  node.HoldPings(true);
  const auto outcome = Dial(To(node.address(), kBrief));
  node.HoldPings(false);
  EXPECT_EQ(outcome.connection, nullptr);
  EXPECT_EQ(outcome.trouble.why, kFrozen);
  EXPECT_TRUE(outcome.timed_out);
}

TEST_F(DialTest, ItCanBeGivenUpDuringThePing) {
  FakeKvd node;
  node.HoldPings(true);
  {
    Dialer dialer(To(node.address()));
    for (int i = 0; i < 5; ++i) EXPECT_FALSE(dialer.Advance(Slice()));
    EXPECT_EQ(dialer.why(), kFrozen);
  }
  node.HoldPings(false);
}

TEST_F(DialTest, ItStopsBeforeItDiagnosesAFailedHandshake) {
  const RawServer hangs_up(Behaviour::kHangsUp);
  Dialer dialer(To(hangs_up.address()));
  ASSERT_FALSE(dialer.Advance(Deadline::max()));
  EXPECT_TRUE(dialer.round_trip()) << "it first stops when TCP has connected";
  ASSERT_FALSE(dialer.Advance(Deadline::max()));
  EXPECT_TRUE(dialer.may_block());
  const auto outcome = Finish(dialer);
  EXPECT_THAT(outcome.trouble.why, ::testing::HasSubstr("it closes the connection"));
  EXPECT_FALSE(outcome.timed_out);
}

TEST_F(DialTest, ANodeThatDiesDuringTheHandshakeIsReportedAsRefusing) {
  std::optional<RawServer> dying(Behaviour::kHangsUp);
  Dialer dialer(To(dying->address()));
  while (!dialer.may_block()) ASSERT_FALSE(dialer.Advance(Deadline::max()));
  dying.reset();
  EXPECT_EQ(Finish(dialer).trouble.why, "connection refused");
}

}  // namespace
}  // namespace kvd::client
