#include "server/resp/rounds/pop_credit.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <string>
#include <variant>

#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

// The queues are filled, and then the disk refuses all puts that may not use its reserve.
class PopCreditTest : public Talking {
 protected:
  PopCreditTest() {
    Say("RPUSH jobs " + job_ + " " + job_);
    Say("ZADD ranked 1 " + job_);
    backend_.before = [](const node::Operation& operation) -> std::optional<Refusal> {
      const auto* command = std::get_if<node::Command>(&operation);
      const auto puts = [](const node::KeyWrite& write) { return write.traits().may_grow; };
      if (command == nullptr || command->uses_reserve ||
          std::ranges::none_of(command->mutation.writes, puts)) {
        return std::nullopt;
      }
      return Refusal{.reason = Reason::kDiskFull, .message = "full"};
    };
  }

  bool IsRefused(const std::string& line) { return Say(other_, line).contains("DISK_FULL"); }

  const std::string job_ = std::string(1000, 'j');
  Session& other_ = Connect();
};

TEST_F(PopCreditTest, AWorkerStoresItsJobOnAnotherConnection) {
  EXPECT_TRUE(IsRefused("HSET unacked tag " + job_));
  EXPECT_EQ(Say("BRPOP jobs 1"), "*2 $4 jobs $1000 " + job_);
  EXPECT_EQ(Say(other_, "MULTI\nZADD index 1 tag\nHSET unacked tag " + job_ + "\nEXEC"),
            "+OK +QUEUED +QUEUED *2 :1 :1");
  EXPECT_EQ(Say("HGET unacked tag"), "$1000 " + job_);
}

TEST_F(PopCreditTest, APopInAScriptEarnsCreditToo) {
  Say("EVAL \"return redis.call('lpop', 'jobs')\" 0");
  EXPECT_FALSE(IsRefused("HSET unacked tag " + job_));
}

TEST_F(PopCreditTest, APopPaysForAFewTimesItsSize) {
  Say("LPOP jobs");
  EXPECT_TRUE(IsRefused("HSET large f " + std::string(10'000, 'v')));
  int stored = 0;
  while (stored < 100 && !IsRefused("HSET h" + std::to_string(stored) + " f " + job_)) ++stored;
  EXPECT_THAT(stored, ::testing::AllOf(::testing::Ge(3), ::testing::Le(5)));
}

TEST_F(PopCreditTest, OtherWritesSpendNoCredit) {
  Say("LPOP jobs");
  for (const char* line : {"RPUSH list x", "SET k v", "SADD set x", "ZUNIONSTORE copy 1 ranked",
                           "MULTI\nHSET h f v\nRPUSH list x\nEXEC",
                           "EVAL \"return redis.call('hset', 'h', 'f', 'v')\" 0"}) {
    EXPECT_TRUE(IsRefused(line)) << line;
  }
  EXPECT_FALSE(IsRefused("HSET h f " + job_));
}

TEST_F(PopCreditTest, ThePopOfASortedSetPaysOnlyForHashes) {
  Say("ZPOPMIN ranked");
  EXPECT_TRUE(IsRefused("ZADD ranked 1 x"));
  EXPECT_FALSE(IsRefused("HSET h f " + job_));
}

TEST_F(PopCreditTest, ACreditLastsForOneToTwoPeriods) {
  Say("LPOP jobs");
  backend_.Pass(PopCredit::kPeriod);
  EXPECT_FALSE(IsRefused("HSET a f v"));
  backend_.Pass(PopCredit::kPeriod);
  EXPECT_TRUE(IsRefused("HSET b f v"));
}

}  // namespace
}  // namespace kvd::resp
