// WAIT, on a cluster whose partitions have as many lagging replicas as the test says.

#include <chrono>
#include <string>
#include <vector>

#include "common/hash.h"
#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

class WaitTest : public Talking {
 protected:
  static PartitionId PlaceOf(const std::string& key) {
    return PartitionOf(key, FakeBackend::kPartitions);
  }

  static std::string KeyApartFrom(const std::string& other) {
    std::string key = "k";
    while (PlaceOf(key) == PlaceOf(other)) key += "k";
    return key;
  }

  // The milliseconds until the last reply.
  int64_t Time(const std::string& lines, const std::string& replies) {
    const Instant began = backend_.Now();
    Send(session_, lines);
    while (session_.queued_bytes() > 0 && backend_.Step()) session_.Advance();
    EXPECT_EQ(Heard(session_), replies);
    return Milliseconds(backend_.Now() - began);
  }
};

// Redisson waits for all replicas that the Sentinels name, and WAIT never answered more than 1.
TEST_F(WaitTest, ReachesAllReplicasAndWaitsForNoMore) {
  EXPECT_EQ(Time("SET a 1\nWAIT 2 0\nINCR b\nWAIT 9 0", "+OK :2 :1 :2"), 0);
}

TEST_F(WaitTest, AsksNobodyUpToTheMajorityOrWithoutAnUncountedWrite) {
  EXPECT_EQ(Say("WAIT 2 0\nSET a 1\nWAIT 1 0\nWAIT 2 0\nWAIT 2 0"), ":2 +OK :1 :2 :2");
  EXPECT_THAT(backend_.served, ::testing::ElementsAre("put", "get"));
}

TEST_F(WaitTest, GivesUpOnALaggingReplicaAtItsTimeoutOrWithinASecond) {
  backend_.lagging[PlaceOf("a")] = 1;
  EXPECT_EQ(Time("SET a 1\nWAIT 2 30", "+OK :1"), 30);
  EXPECT_EQ(Time("WAIT 2 0", ":1"), 800);
  EXPECT_EQ(Time("WAIT 2 9223372036854775807", ":1"), 800);
}

TEST_F(WaitTest, WaitsForItsOwnWriteAndNotForLaterOnes) {
  backend_.lagging[PlaceOf("a")] = 1;
  Say("SET a 1");
  std::vector<Index> asked;
  backend_.before = [&](const node::Operation& operation) {
    asked.push_back(std::get<node::CountReplicas>(operation).index);
    if (asked.size() > 1) backend_.Put("a", "theirs");
    if (asked.size() == 3) backend_.lagging.clear();
    return std::nullopt;
  };
  EXPECT_EQ(Say("WAIT 2 0"), ":2");
  EXPECT_THAT(asked, ::testing::ElementsAre(0, 1, 1));
}

TEST_F(WaitTest, CountsEveryPartitionThatItsConnectionHasWrittenAndNoOther) {
  backend_.lagging[PlaceOf("a")] = 1;
  const std::string write_other = "SET " + KeyApartFrom("a") + " 1";
  for (const std::string write : {"SET a 1", "MULTI\nDEL a\nEXEC", "FLUSHALL",
                                  R"lua(EVAL "redis.call('set', 'a', 1)" 0)lua"}) {
    Session& client = Connect();
    Say(client, write);
    EXPECT_EQ(Say(client, write_other + "\nWAIT 2 0"), "+OK :1") << write;
  }
  Say("GET a");
  EXPECT_EQ(Say(write_other + "\nWAIT 2 0"), "+OK :2");
}

TEST_F(WaitTest, ClaimsOnlyTheMajorityIfNobodyCounts) {
  Say("SET a 1");
  backend_.before = [](const node::Operation&) { return Refusal{Reason::kNoMajority, "no"}; };
  EXPECT_EQ(Say("WAIT 2 0"), ":1");
}

TEST_F(WaitTest, FollowsTheNumberOfReplicas) {
  backend_.replicas = 1;
  EXPECT_EQ(Time("SET a 1\nWAIT 1 0", "+OK :0"), 0);
  backend_.replicas = 5;
  backend_.lagging[PlaceOf("a")] = 1;
  EXPECT_EQ(Time("WAIT 2 0\nWAIT 3 0", ":2 :3"), 0);
  EXPECT_EQ(Say("WAIT 4 0"), ":3");
}

TEST_F(WaitTest, OutlivesItsConnection) {
  backend_.lagging[PlaceOf("a")] = 1;
  Send(Connect(), "SET a 1\nWAIT 2 0");
  Settle(Duration::zero());
  sessions_.back()->Close();
  sessions_.pop_back();
  Settle();
  EXPECT_EQ(commons_.running_bytes, 0U);
}

}  // namespace
}  // namespace kvd::resp
