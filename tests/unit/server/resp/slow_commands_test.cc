// SLOWLOG and the log of slow commands, at a node whose every operation takes a second.

#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class SlowCommandsTest : public Talking {
 protected:
  SlowCommandsTest() {
    backend_.in_effect.slow = std::chrono::milliseconds(500);
    backend_.before = [this](const node::Operation& /*operation*/) {
      backend_.Pass(std::chrono::seconds(1));
      return std::nullopt;
    };
  }

  Session& ConnectWith(const std::string& name, config::Permission right) {
    const std::string uri = "kvd://test/client/" + name;
    backend_.rules.push_back({uri, {right}, ""});
    return Connect({.certified = security::Identity{config::IdentityRole::kClient, name, uri}});
  }
};

TEST_F(SlowCommandsTest, AScriptIsNamedWithItsKeysAndWithoutItsValues) {
  const std::string source = "return redis.call('set', KEYS[1], ARGV[1] .. 'secret')";
  Say("EVAL \"" + source + "\" 1 cart secret");
  EXPECT_THAT(Say("SLOWLOG GET"), AllOf(StartsWith("*1 *6 :0 "),
                                        HasSubstr("*3 $4 eval $40 " + Sha1Of(source) + " $4 cart "),
                                        Not(HasSubstr("secret"))));
  ASSERT_EQ(backend_.logged.size(), 1U);
  EXPECT_THAT(backend_.logged[0].fields, Contains(LogField::StoredKey("key", "cart")));
}

TEST_F(SlowCommandsTest, OnlyAnAdminSeesTheCommandsOfOthersAndNobodyTheirKeys) {
  Session& own = ConnectWith("own", config::Permission::kRead);
  Session& other = ConnectWith("other", config::Permission::kRead);
  Session& admin = ConnectWith("admin", config::Permission::kAdmin);
  Say(own, "GET cart");
  EXPECT_EQ(Say(other, "SLOWLOG LEN\nSLOWLOG GET\nSLOWLOG RESET"), ":0 *0 +OK");
  EXPECT_THAT(Say(admin, "SLOWLOG GET"), AllOf(HasSubstr("get"), Not(HasSubstr("cart"))));
  EXPECT_THAT(Say(own, "SLOWLOG GET"), HasSubstr("cart"));
  EXPECT_EQ(Say(own, "SLOWLOG RESET\nSLOWLOG LEN"), "+OK :0");
}

TEST_F(SlowCommandsTest, OnlyTheNewestEntriesStay) {
  for (int i = 0; i < 130; ++i) Say("GET k");
  EXPECT_THAT(Say("SLOWLOG GET -1"), StartsWith("*128 *6 :129 "));
  EXPECT_THAT(Say("SLOWLOG GET"), StartsWith("*10 "));
  EXPECT_THAT(Say("SLOWLOG GET many"), StartsWith("-ERR"));
}

TEST_F(SlowCommandsTest, APipelineGetsOneEntryForEachKindOfCommand) {
  Say("GET a\nGET b\nSTRLEN a\nGET c");
  EXPECT_EQ(Say("SLOWLOG LEN"), ":2");
}

TEST_F(SlowCommandsTest, ACommandCountsAlthoughItsClientHasGivenUp) {
  Session& impatient = Connect();
  Send(impatient, "SET k v");
  impatient.Close();
  Settle();
  EXPECT_EQ(Say("SLOWLOG LEN"), ":1");
}

TEST_F(SlowCommandsTest, WaitingInOrBehindABlockingCommandIsNotSlow) {
  backend_.before = nullptr;
  EXPECT_EQ(Say("BLPOP q 2\nGET k"), "*-1 $-1");
  EXPECT_EQ(Say("SLOWLOG LEN"), ":0");
}

TEST_F(SlowCommandsTest, ZeroTurnsItOff) {
  backend_.in_effect.slow = {};
  Say("GET k");
  EXPECT_EQ(Say("SLOWLOG LEN"), ":0");
}

}  // namespace
}  // namespace kvd::resp
