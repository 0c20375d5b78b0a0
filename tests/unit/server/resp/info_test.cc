// What operators and their tools learn: INFO, the log of refused commands, and CLIENT LIST.

#include <chrono>
#include <string>

#include "server/resp/scripts/script_cache.h"
#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

class InfoTest : public Talking {
 protected:
  [[nodiscard]] std::string Logged() const {
    std::string text;
    for (const LogLine& line : backend_.logged) {
      for (const LogField& field : line.fields) text += field.value + " ";
    }
    return text;
  }
};

TEST_F(InfoTest, ErrorsAreCountedAlsoWithinATransaction) {
  Say("nosuch\nGET\nSET k v\nMULTI\nHGET k f\nEXEC");
  EXPECT_THAT(Say("INFO all"),
              AllOf(HasSubstr("total_error_replies:3 "),
                    HasSubstr("errorstat_ERR:count=2 errorstat_WRONGTYPE:count=1 "),
                    HasSubstr("cmdstat_set:calls=1,")));
  EXPECT_THAT(Say("CONFIG RESETSTAT\nINFO stats"), HasSubstr("total_error_replies:0 "));
}

TEST_F(InfoTest, LogNamesRefusedCommandsButNoKeysOrValues) {
  Say("nosuch secret\nGET secret" + std::string(5000, 'k') +
      "\nEVAL \"return {err='BAD_PIN secret'}\" 0\nEVALSHA 0 0");
  EXPECT_THAT(Logged(), AllOf(HasSubstr("nosuch"), HasSubstr("limits.max_key_bytes"),
                              HasSubstr("eval BAD_PIN"), Not(HasSubstr("secret")),
                              Not(HasSubstr("NOSCRIPT"))));
}

TEST_F(InfoTest, ErrorOfAScriptIsLoggedWithItsHashAndWithoutAnyStoredValue) {
  for (const std::string error :
       {"return redis.error_reply(v)", "error({err = v .. ' is wrong'})", "error(v)",
        "return {err = 'ERR unknown command ' .. v}", "return redis.call(v)"}) {
    const std::string source =
        "redis.call('set', 'k', 'SECRET') local v = redis.call('get', 'k') " + error;
    const std::string eval = "EVAL \"" + source + "\" 0";
    for (const std::string& lines : {eval, "MULTI\n" + eval + "\nEXEC"}) {
      backend_.logged.clear();
      backend_.Pass(std::chrono::minutes(1));
      Say(lines);
      EXPECT_THAT(Logged(),
                  AllOf(HasSubstr("eval ERR " + Sha1Of(source)), Not(HasSubstr("SECRET"))));
    }
  }
  EXPECT_THAT(Say("INFO errorstats"), Not(HasSubstr("SECRET")));
}

TEST_F(InfoTest, KeyspaceCountsEachDatabase) {
  EXPECT_THAT(Say("MSET a 1 z 1\nSELECT 12\nSET a 1\nINFO keyspace"),
              HasSubstr("db0:keys=2,expires=0,avg_ttl=0 db12:keys=1,"));
}

TEST_F(InfoTest, KeysThatWereNeverCountedAreEstimated) {
  commons_.server.census.SetTotal(7);
  backend_.before = [](const node::Operation&) { return Refusal{Reason::kNoMajority, "down"}; };
  EXPECT_THAT(Say("INFO"), HasSubstr("db0:keys=7,"));
}

TEST_F(InfoTest, CensusRestsAfterSlowScansAndInfoOutlivesAnOutage) {
  Say("SET a 1\nINFO");
  backend_.served.clear();
  backend_.before = [this](const node::Operation&) {
    backend_.Pass(std::chrono::milliseconds(100));
    return Refusal{Reason::kNoMajority, "down"};
  };
  for (int i = 0; i < 10; ++i) EXPECT_THAT(Say("INFO"), HasSubstr("db0:keys=1,"));
  EXPECT_EQ(backend_.served.size(), 3U);
}

TEST_F(InfoTest, ClientListHasEveryFieldOfRedis) {
  Say(Connect({.fd = 9}), "MULTI\nSET k v");
  EXPECT_THAT(
      Say("CLIENT LIST ID 2"),
      ::testing::ContainsRegex(
          "id=2 addr=.* laddr=.* fd=9 name= age=0 idle=0 flags=x db=0 sub=0 psub=0 ssub=0 "
          "multi=1 qbuf=[0-9]+ qbuf-free=0 argv-mem=0 multi-mem=[1-9][0-9]* rbs=0 rbp=0 obl=0 "
          "oll=0 omem=0 tot-mem=[0-9]+ events=r cmd=set user=default redir=-1 resp=2 "));
}

TEST_F(InfoTest, ClientSeesAndKillsOnlyConnectionsOfItsIdentity) {
  Session& own = Connect();
  Session& other = Connect(
      {.certified = security::Identity{config::IdentityRole::kClient, "a", "kvd://test/client/a"}});
  Say(own, "CLIENT SETNAME mine");
  Say(other, "CLIENT SETNAME theirs");
  EXPECT_THAT(Say("CLIENT LIST"), AllOf(HasSubstr("name=mine"), Not(HasSubstr("theirs"))));
  EXPECT_EQ(Say("CLIENT KILL TYPE normal"), ":1");
  EXPECT_NE(own.why_dropped(), "");
  EXPECT_EQ(other.why_dropped(), "");
}

TEST_F(InfoTest, ReaderCannotFlushTheScriptsOfOthers) {
  backend_.rules = {{"kvd://test/client/a", {config::Permission::kRead}, ""}};
  Say("SCRIPT LOAD return");
  Say(Connect({.certified =
                   security::Identity{config::IdentityRole::kClient, "a", "kvd://test/client/a"}}),
      "SCRIPT FLUSH");
  EXPECT_THAT(Say("INFO memory"), HasSubstr("number_of_cached_scripts:1 "));
}

}  // namespace
}  // namespace kvd::resp
