// Which work leaves the port's thread, and who waits for it.

#include <chrono>
#include <string>

#include "absl/synchronization/notification.h"
#include "server/resp/port/worker.h"
#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

class LongWorkTest : public Talking {
 protected:
  [[nodiscard]] uint64_t slow_passes() const { return commons_.scheduler.counts().slow_passes; }
};

TEST_F(LongWorkTest, ALongCommandOnLittleDataRunsOnAWorkerAndTakesEffectOnce) {
  Say("SADD s a b c\nSETRANGE text 999999 x");
  ASSERT_EQ(slow_passes(), 0U);
  EXPECT_THAT(Say("INCR n\nSRANDMEMBER s -30000"), StartsWith(":1 *30000 $1 "));
  EXPECT_EQ(slow_passes(), 1U);
  EXPECT_EQ(Say("BITOP OR all text text text text text text"), ":1000000");
  EXPECT_EQ(slow_passes(), 2U);
  EXPECT_EQ(Say("EVAL \"return #redis.pcall('srandmember', 's', -30000)\" 1 s"), ":30000");
  EXPECT_EQ(slow_passes(), 3U);
}

TEST_F(LongWorkTest, ACommandWithManyWordsRunsOnAWorker) {
  Say("SADD s a b");
  std::string request = "*30002\r\n$4\r\nSREM\r\n$1\r\ns";
  for (int i = 0; i < 30'000; ++i) request += "\r\n$1\r\na";
  EXPECT_EQ(Say(request), ":1");
  EXPECT_EQ(slow_passes(), 1U);
}

TEST_F(LongWorkTest, DrawsThatCannotFitAReplyAreRefusedAtOnce) {
  EXPECT_THAT(Say("SADD s a\nSRANDMEMBER s -2000000"), HasSubstr("more than 64 MiB"));
  EXPECT_EQ(slow_passes(), 0U);
}

TEST_F(LongWorkTest, TheScriptOfAClientThatMayOnlyReadHoldsUpNoWriter) {
  using config::Permission;
  const std::string uri = "kvd://test/client/reports";
  backend_.rules = {{uri, {Permission::kRead}, ""}, {"*", {Permission::kWrite}, ""}};
  backend_.in_effect.resp.script_time = std::chrono::milliseconds(20);
  backend_.worker_delay = std::chrono::seconds(2);
  Session& reader =
      Connect({.certified = security::Identity{config::IdentityRole::kClient, "reports", uri}});
  Send(reader, "GET a\nEVAL \"redis.call('get', 'b') while true do end\" 0");
  Settle(std::chrono::seconds(1));
  Send(session_, "INCR a\nINCR b");
  Settle(std::chrono::seconds(1));
  EXPECT_EQ(Heard(session_), ":1 :1");
  EXPECT_EQ(Heard(reader), "");
  Settle();
  EXPECT_THAT(Heard(reader), HasSubstr("resp.script_time"));
  backend_.in_effect.resp.script_time = std::chrono::seconds(60);
  EXPECT_THAT(Say(reader, "EVAL \"redis.call('del', 'b')\" 0"), StartsWith("-NOPERM"));
}

TEST_F(LongWorkTest, ACrowdOfOneLoopingScriptGetsLessTimeOnThePort) {
  backend_.in_effect.resp.script_time = std::chrono::milliseconds(20);
  backend_.worker_delay = std::chrono::seconds(2);
  const auto gets_full_time = [this](const std::string& comment) {
    Send(Connect(), "EVAL_RO \"while true do end --" + comment + "\" 0");
    Settle(std::chrono::milliseconds(100));
    return backend_.sandbox().time_used() >= Round::kTimeOnPort;
  };
  for (int i = 0; i < 8; ++i) EXPECT_TRUE(gets_full_time("crowd"));
  EXPECT_FALSE(gets_full_time("crowd"));
  EXPECT_TRUE(gets_full_time("other"));
  Settle();
  EXPECT_TRUE(gets_full_time("crowd"));
  Settle();
}

TEST(WorkerTest, UsersTakeTurns) {
  absl::Notification posted;
  absl::Notification done;
  std::string order;
  Worker worker;
  worker.Post(1, [&] { posted.WaitForNotification(); });
  for (const char job : {'a', 'b', 'c'}) worker.Post(1, [&order, job] { order += job; });
  for (const char job : {'X', 'Y'}) worker.Post(2, [&order, job] { order += job; });
  worker.Post(1, [&] { done.Notify(); });
  posted.Notify();
  done.WaitForNotification();
  EXPECT_EQ(order, "XaYbc");
}

}  // namespace
}  // namespace kvd::resp
