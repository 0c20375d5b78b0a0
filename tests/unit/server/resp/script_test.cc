#include <chrono>
#include <string>
#include <variant>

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

TEST_F(ScriptTest, NothingThatAScriptDoesToItsInterpreterReachesTheNext) {
  const std::string census =
      "local n = 0 for _, t in ipairs{_G, string, table, math, redis, getmetatable(_G), "
      "getmetatable('')} do for _ in pairs(t) do n = n + 1 end end return {n, ('a'):upper(), "
      "math.pi}";
  const std::string fresh = Eval(census);
  ASSERT_THAT(fresh, ::testing::EndsWith("$1 A :3"));
  for (const char* script : {
           "left = 1 math.pi = 4 string.upper = string.lower redis.call = nil",
           "getmetatable('').__index = {} setmetatable(_G, nil)",
           "for i = 1, 3000 do _G['g' .. i] = i string['s' .. i] = {} end",
           "string, table, math = nil for i = 1, 9000 do local garbage = {i} end",
           "local s = 'x' while true do s = s .. s table[#s] = s end",
           "while true do math[1] = {math[1]} end",
       }) {
    Eval(script);
    EXPECT_EQ(Eval(census), fresh) << script;
  }
}

// Each reading of the steady clock takes 0.1 ms, of which the script gets a share as CPU time.
class ScriptTimeTest : public ::testing::Test {
 protected:
  static Reply Eval(const std::string& script, int percent_of_cpu) {
    steady = {};
    cpu_readings = 0;
    percent = percent_of_cpu;
    Sandbox sandbox([] { return ++cpu_readings, steady * percent / 100; },
                    [] { return steady += std::chrono::microseconds(100); });
    Workspace workspace({.sandbox = &sandbox});
    return std::get<Call>(Call::Make(*FindCommand("eval"), {"eval", script, "0"})).Run(workspace);
  }

  static inline Duration steady;
  static inline int cpu_readings;
  static inline int percent;
};

TEST_F(ScriptTimeTest, AShortScriptReadsTheCpuClockOnlyAtItsBeginningAndEnd) {
  EXPECT_EQ(Eval("for i = 1, 2000 do end return 1", 100).number, 1);
  EXPECT_EQ(cpu_readings, 2);
}

TEST_F(ScriptTimeTest, OnlyTheTimeOnACpuCounts) {
  EXPECT_THAT(Eval("while true do end", 100).text, HasSubstr("more than 20 ms"));
  EXPECT_EQ(Milliseconds(steady), 20);
  EXPECT_THAT(Eval("while true do end", 10).text, HasSubstr("more than 20 ms"));
  EXPECT_EQ(Milliseconds(steady), 200);
  EXPECT_LT(cpu_readings, 100);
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
