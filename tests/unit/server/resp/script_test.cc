#include <string>

#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

class ScriptTest : public Talking {
 protected:
  // The script gets the key k, and the argument "mine".
  std::string Eval(const std::string& script) { return Say("EVAL \"" + script + "\" 1 k mine"); }
};

TEST_F(ScriptTest, ALockIsReleasedOnlyByItsHolder) {
  const std::string release =
      "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return "
      "0";
  backend_.Put("k", "theirs");
  EXPECT_EQ(Eval(release), ":0");
  backend_.Put("k", "mine");
  EXPECT_EQ(Say("EVALSHA " + Sha1Of(release) + " 1 k mine"), ":1");
  EXPECT_THAT(Say("SCRIPT FLUSH\nEVALSHA " + Sha1Of(release) + " 0"), HasSubstr("-NOSCRIPT"));
}

TEST_F(ScriptTest, ValuesCrossInBothDirections) {
  EXPECT_EQ(Eval("return {1.9, true, false, 'a', redis.call('set', 'k', 2^40), nil, 7}"),
            "*5 :1 :1 $-1 $1 a +OK");
  EXPECT_EQ(Eval("return redis.call('get', 'k')"), "$13 1099511627776");
  EXPECT_THAT(Eval("return redis.pcall('hget', 'k', 'f').err"), HasSubstr("WRONGTYPE"));
  EXPECT_EQ(Eval("return {string.match('12:34', '^(%d+):(%d+)$')}"), "*2 $2 12 $2 34");
  EXPECT_EQ(Eval("return #string.match(string.rep('ab-', 50), '[a-f0-9]+-[a-f0-9]+')"), ":5");
}

TEST_F(ScriptTest, AScriptThatFailsWritesNothing) {
  const std::string set = "redis.call('set', 'k', 'v') ";
  EXPECT_THAT(Eval(set + "redis.call('lpush', 'k', 'v')"), HasSubstr("kvd has no lists"));
  EXPECT_THAT(Eval(set + "redis.call('get', 'other')"), HasSubstr("pass it in KEYS"));
  EXPECT_THAT(Eval(set + "error('no')"), StartsWith("-ERR user_script:1: no"));
  EXPECT_THAT(Say("EVAL_RO \"" + set + "\" 1 k"), HasSubstr("read-only"));
  EXPECT_TRUE(backend_.keys.empty());
}

TEST_F(ScriptTest, ItReachesNeitherFilesNorClocksNorOtherScripts) {
  for (const char* name :
       {"io", "os", "require", "dofile", "loadstring", "debug", "math.random()"}) {
    EXPECT_THAT(Eval(std::string("return ") + name), StartsWith("-ERR")) << name;
  }
  EXPECT_THAT(Eval("\\x1bLua"), HasSubstr("not text"));
  Eval("string.len = nil");
  EXPECT_EQ(Eval("return string.len('ab')"), ":2");
}

TEST_F(ScriptTest, ItsTimeAndMemoryAreLimited) {
  for (const char* script : {
           "while true do end",
           "while true do pcall(function() while true do end end) end",
           "local s = 'x' while true do s = s .. s end",
           "local function f() return 1 + f() end f()",
           "string.rep('', 2^31 - 1)",
           "string.rep('', -2294967296)",
           "return {unpack({1}, -2^31, 2^31 - 1)}",
           "string.find(string.rep('a', 100), string.rep('a*', 30) .. 'b')",
           "string.find(string.rep('a', 100000), '.-b')",
           "table.insert({}, -2^31 + 1, 'x')",
           "local t = {} t[1] = t return t",
           "local t = {} for i = 1, 30 do t = {t, t} end return t",
       }) {
    EXPECT_THAT(Eval(script), StartsWith("-ERR")) << script;
  }
}

TEST_F(ScriptTest, APipelineOfSlowScriptsLetsOthersGoFirst) {
  const std::string loop = "EVAL \"while true do end\" 0\n";
  Send(session_, loop + loop + loop);
  (void)backend_.Step();
  session_.Advance();
  EXPECT_EQ(std::ranges::count(Heard(session_), '-'), 1);
}

}  // namespace
}  // namespace kvd::resp
