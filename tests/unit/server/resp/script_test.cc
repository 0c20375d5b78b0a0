#include "server/resp/scripts/script.h"

#include <chrono>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/strings/str_split.h"
#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

class ScriptTest : public Talking {
 protected:
  static constexpr Duration kAmpleTime = std::chrono::seconds(60);
  static constexpr Duration kShortTime = std::chrono::milliseconds(100);

  ScriptTest() { backend_.in_effect.resp.script_time = kAmpleTime; }

  // The script gets the key k, and the argument "mine".
  std::string Eval(const std::string& script) { return Say("EVAL \"" + script + "\" 1 k mine"); }

  std::string EvalEndless(const std::string& script) {
    backend_.in_effect.resp.script_time = kShortTime;
    std::string reply = Eval(script);
    backend_.in_effect.resp.script_time = kAmpleTime;
    return reply;
  }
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

TEST_F(ScriptTest, AScriptThatFailsWritesNothingIfErrorsAreUndone) {
  backend_.in_effect.resp.script_errors = config::ScriptErrors::kUndo;
  const std::string set = "redis.call('set', 'k', 'v') ";
  EXPECT_THAT(Eval(set + "redis.call('geopos', 'k', 'v')"), HasSubstr("no geospatial"));
  EXPECT_THAT(Eval(set + "redis.call('set', 'other', 1) return {err = 'NO'}"), StartsWith("-NO"));
  EXPECT_THAT(Eval(set + "error('no')"), StartsWith("-ERR user_script:1: no"));
  EXPECT_THAT(Say("EVAL_RO \"" + set + "\" 1 k"), HasSubstr("read-only"));
  EXPECT_TRUE(backend_.keys.empty());
}

TEST_F(ScriptTest, ItReachesNeitherFilesNorClocksNorOtherScripts) {
  for (const char* name : {"io", "os", "require", "dofile", "loadstring", "debug"}) {
    EXPECT_THAT(Eval(std::string("return ") + name), StartsWith("-ERR")) << name;
  }
  EXPECT_THAT(Eval("\\x1bLua"), HasSubstr("not text"));
  Eval("string.len = nil");
  EXPECT_EQ(Eval("return string.len('ab')"), ":2");
}

TEST_F(ScriptTest, ALongScriptBeginsAnewEachTimeWhetherItFitsAnImageOrNot) {
  for (const int constants : {500, 9000}) {
    std::string script = "math.runs = (math.runs or 0) + 1 local t = {";
    for (int i = 0; i < constants; ++i) script += "'" + std::to_string(i) + "',";
    script += "} for i = 1, 9000 do local garbage = {i} end return {math.runs, #t}";
    for (int run = 0; run < 4; ++run) {
      EXPECT_EQ(Eval(script), "*2 :1 :" + std::to_string(constants));
      EXPECT_EQ(Eval("return math.runs or 0"), ":0");
    }
  }
}

TEST_F(ScriptTest, TheLimitsHoldForEachRunOfALongScript) {
  const std::string padding(4096, ' ');
  for (int run = 0; run < 3; ++run) {
    EXPECT_THAT(EvalEndless(padding + "while true do end"), HasSubstr("resp.script_time"));
    EXPECT_THAT(Eval(padding + "local s = 'x' while true do s = s .. s end"),
                HasSubstr("of memory"));
  }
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
       }) {
    Eval(script);
    EXPECT_EQ(Eval(census), fresh) << script;
  }
  EvalEndless("while true do math[1] = {math[1]} end");
  EXPECT_EQ(Eval(census), fresh);
}

TEST_F(ScriptTest, ResultsMayHaveTheTypesOfResp3) {
  const std::string typed = "return {{map = {a = 1}}, {set = {b = 1}}, {double = 1.5}}";
  EXPECT_EQ(Eval(typed), "*3 *2 $1 a :1 *1 $1 b $3 1.5");
  Say("HELLO 3\nHSET k f v");
  EXPECT_EQ(Eval(typed), "*3 %1 $1 a :1 ~1 $1 b ,1.5");
  EXPECT_EQ(Eval("return redis.call('hgetall', 'k')"), "*2 $1 f $1 v");
  EXPECT_EQ(Eval("redis.setresp(3) return {redis.call('hgetall', 'k').map.f, false}"),
            "*2 $1 v #f");
  EXPECT_EQ(Eval("local t = {} t.map = t return t"), "-ERR reached lua stack limit");
}

TEST_F(ScriptTest, KeysSeesEarlierWritesAndNoLaterOnes) {
  const std::string list =
      "EVAL \"redis.call('incr', 'a3') redis.call('del', 'a1') "
      "local all = redis.call('keys', 'a*') table.sort(all) return table.concat(all)\" 0\n";
  EXPECT_EQ(Say("MSET a1 1 a2 1 b 1\n" + list + "SET a4 1\nGET a3"), "+OK $4 a2a3 +OK $1 1");
  EXPECT_THAT(Say("MULTI\nKEYS b\nINCR a5\n" + list + "EXEC"),
              ::testing::EndsWith("*3 *1 $1 b :1 $8 a2a3a4a5"));
  EXPECT_EQ(commons_.scheduler.counts().undone_scripts, 0U);
  Say("HSET a6 f v");
  EXPECT_EQ(Eval("return redis.call('scan', 0, 'match', 'a*', 'type', 'hash')"),
            "*2 $1 0 *1 $2 a6");
  EXPECT_THAT(Eval("for i = 1, 9 do redis.pcall('keys', i) end"), HasSubstr("8 patterns"));
}

TEST_F(ScriptTest, AnErrorNamesItsLine) {
  EXPECT_THAT(Eval("#!lua\\n\\nredis.call('get')"),
              ::testing::MatchesRegex("-ERR Wrong number of args .*, on @user_script:3."));
  EXPECT_THAT(Eval("\\nreturn +"), HasSubstr("compiling script (new function): user_script:2:"));
  EXPECT_THAT(Eval("return 'got ' .. select(2, pcall(redis.call, 'get'))"), HasSubstr("got ERR"));
}

TEST_F(ScriptTest, ACaughtErrorOfArgumentsIsAString) {
  const std::string caught = "local _, e = pcall(redis.call, 'set', 'k', false) return ";
  EXPECT_THAT(Eval(caught + "type(e) .. type(e.err) .. e"),
              HasSubstr("stringnilERR Lua redis lib command arguments must be"));
  EXPECT_THAT(Eval(caught + "error(e, 0)"), HasSubstr("-ERR Lua redis lib"));
  EXPECT_THAT(Eval("return type(select(2, pcall(redis.call)))"), HasSubstr("string"));
  EXPECT_THAT(Eval("return type(select(2, pcall(redis.call, 'get')))"), HasSubstr("table"));
}

TEST_F(ScriptTest, AShebangCanForbidWrites) {
  EXPECT_THAT(Eval("#!lua flags=allow-oom,no-writes\\nredis.call('del', 'k')"),
              HasSubstr("read-only"));
  EXPECT_THAT(Eval("#!lua flags=no-write\\nreturn 1"), HasSubstr("Unexpected flag"));
  EXPECT_THAT(Say("EVAL_RO \"#!lua\\nreturn 1\" 0"), HasSubstr("with write flag"));
}

TEST_F(ScriptTest, TwoScriptsOfOneTransactionDrawDifferentNumbers) {
  const std::string draw = "EVAL \"redis.call('hset', 'k', math.random(), 1)\" 1 k\n";
  Say("MULTI\n" + draw + draw + "EXEC");
  EXPECT_EQ(Say("HLEN k"), ":2");
}

TEST_F(ScriptTest, ALimiterThatNamesItsCallsByTheTimeCountsThemAll) {
  const std::string note =
      "EVAL \"local t = redis.call('time') redis.call('zadd', 'k', t[1], t[1] .. t[2])\" 1 k\n";
  for (int i = 0; i < 10; ++i) Send(Connect(), note);
  Settle();
  Say("MULTI\n" + note + note + "EXEC");
  Say(note);
  EXPECT_EQ(Say("ZCARD k"), ":13");
}

TEST_F(ScriptTest, TheOperatorDecidesWhetherScriptsRun) {
  config::RespSettings settings;
  EXPECT_FALSE(RefuseScripting(settings, /*is_lua_fixed=*/true));
  EXPECT_TRUE(RefuseScripting(settings, /*is_lua_fixed=*/false));
  settings.allow_unfixed_lua = true;
  EXPECT_FALSE(RefuseScripting(settings, /*is_lua_fixed=*/false));

  ASSERT_EQ(Eval("return"), "$-1");
  backend_.in_effect.resp.scripts = false;
  EXPECT_THAT(Eval("return"), HasSubstr("resp.scripts"));
  EXPECT_THAT(Say("EVALSHA " + Sha1Of("return") + " 0"), HasSubstr("resp.scripts"));
}

TEST(ScriptCacheTest, AnOwnerFlushesAndEvictsOnlyItsOwnScripts) {
  ScriptCache cache;
  const std::string shared = cache.Add("writer", "return 1");
  cache.Add("reader", "return 1");
  const std::string own = cache.Add("reader", "return 2");
  for (size_t i = 0; i <= ScriptCache::kMaxBytesPerOwner / kMaxScriptBytes; ++i) {
    cache.Add("reader", std::string(kMaxScriptBytes - i, ' '));
  }
  EXPECT_EQ(cache.Find(own), nullptr);
  cache.Flush("reader");
  EXPECT_EQ(cache.size(), 1U);
  EXPECT_NE(cache.Find(shared), nullptr);
}

TEST_F(ScriptTest, APipelineOfSlowScriptsLetsOthersGoFirst) {
  backend_.in_effect.resp.script_time = kShortTime;
  const std::string loop = "EVAL \"while true do end\" 0\n";
  Send(session_, loop + loop + loop);
  while (session_.unsent().empty() && backend_.Step()) session_.Advance();
  EXPECT_EQ(std::ranges::count(Heard(session_), '-'), 1);
}

TEST_F(ScriptTest, TimeAdvancesFromTransactionToTransactionButNotWithinAScript) {
  std::vector<int64_t> micros;
  for (int pipeline = 0; pipeline < 20; ++pipeline) {
    const std::vector<std::string> words =
        absl::StrSplit(Say("MULTI\nTIME\nEXEC\nMULTI\nTIME\nEXEC\nTIME"), ' ');
    for (size_t at = 0; at < words.size(); ++at) {
      if (words[at] != "*2") continue;
      micros.push_back(std::stoll(words.at(at + 2)) * 1'000'000 + std::stoll(words.at(at + 4)));
    }
  }
  ASSERT_EQ(micros.size(), 60U);
  for (size_t at = 1; at < micros.size(); ++at) EXPECT_LT(micros[at - 1], micros[at]);
  EXPECT_EQ(Eval("return redis.call('time')[2] - redis.call('time')[2]"), ":0");
}

TEST_F(ScriptTest, ATableWithAKeyBeyondAnIntIsAJsonObject) {
  EXPECT_EQ(Eval("return cjson.encode({[2^31] = 1})"), "$16 {\"2147483648\":1}");
  EXPECT_THAT(Eval("return cjson.encode({[2^31 - 1] = 1})"), HasSubstr("excessively sparse"));
}

TEST_F(ScriptTest, WhatIsNoTextHasTheDigestOfTheEmptyString) {
  for (const std::string value : {"redis.call('get', 'k')", "nil", "true", "{}"}) {
    EXPECT_EQ(Eval("return redis.sha1hex(" + value + ")"), "$40 " + Sha1Of("")) << value;
  }
  EXPECT_EQ(Eval("return redis.sha1hex(12)"), "$40 " + Sha1Of("12"));
}

class ScriptScanTest : public Talking {
 protected:
  static constexpr int kKeys = 8000;  // More than the pages of one listing have by default.

  ScriptScanTest() {
    backend_.in_effect.resp.script_time = std::chrono::seconds(60);
    for (int i = 0; i < kKeys; ++i) backend_.Put("t:" + std::to_string(i), "0");
  }

  // Increments the keys of two pages, keeps its cursor in a key, and returns their number.
  static std::string StepOfScan() {
    return "EVAL \"local at, n = redis.call('get', 'at') or 0, 0 for i = 1, 2 do "
           "local page = redis.call('scan', at, 'match', 't:*', 'count', 150) "
           "for _, key in ipairs(page[2]) do redis.call('incr', key) n = n + 1 end "
           "at = tostring(tonumber(page[1])) if at == '0' then break end end "
           "redis.call('set', 'at', at) return n\" 0";
  }

  std::string Run(const std::string& script) { return Say("EVAL \"" + script + "\" 0"); }

  int64_t KeysWith(const std::string& value) {
    return std::ranges::count_if(backend_.keys, [&](const auto& one) {
      return one.first.starts_with("t:") && one.second.value == value;
    });
  }
};

TEST_F(ScriptScanTest, StepsStayNearTheirCountAndReachAllKeysAlsoIfTheNodeForgetsItsCursors) {
  int steps = 0;
  do {
    ASSERT_LT(++steps, 100);
    ASSERT_LT(std::stoi(Say(StepOfScan()).substr(1)), 500);
    commons_.cursors = {};
  } while (backend_.keys.at("at").value != "0");
  EXPECT_EQ(KeysWith("0"), 0);
}

TEST_F(ScriptScanTest, ClientsThatShareACursorEachGetOtherKeys) {
  for (int i = 0; i < 12; ++i) Send(Connect(), StepOfScan());
  Settle();
  EXPECT_GE(KeysWith("1"), 12 * 300);
  EXPECT_EQ(KeysWith("0") + KeysWith("1"), kKeys);
}

TEST_F(ScriptScanTest, ALoopSeesEachKeyOnceWithTheWritesBeforeIt) {
  EXPECT_EQ(Say("EVAL \"redis.call('mset', 't:new', 1, 't:999', 1) redis.call('del', 't:1', 't:2') "
                "local at, n = '0', 0 repeat local page = redis.call('scan', at) "
                "at, n = page[1], n + #page[2] until at == '0' return n\" 0"),
            ":" + std::to_string(kKeys - 1));
  EXPECT_EQ(commons_.walk_memory.bytes(), 0U);
}

TEST_F(ScriptScanTest, TheFirstPageHasCountKeysAndAtMost100More) {
  for (const int count : {10, 500, 3000}) {
    const std::string reply =
        Run("return #redis.call('scan', 0, 'count', " + std::to_string(count) + ")[2]");
    const int keys = std::stoi(reply.substr(1));
    EXPECT_TRUE(keys >= count && keys <= count + 100) << count << ": " << reply;
  }
}

TEST_F(ScriptScanTest, KeysAndAScanWithALargeCountGiveAllKeys) {
  const std::string all = ":" + std::to_string(kKeys);
  EXPECT_EQ(Run("return #redis.call('keys', '*')"), all);
  EXPECT_EQ(Run("local page = redis.call('scan', 0, 'count', 1e9) return {page[1], #page[2]}"),
            "*2 $1 0 " + all);
  EXPECT_EQ(Run("return #redis.call('scan', 0, 'match', '*:7999', 'count', 8000)[2]"), ":1");
  EXPECT_EQ(commons_.walk_memory.bytes(), 0U);
}

TEST_F(ScriptScanTest, TheFirstPageHasAllKeysIfFewBeginLikeThePattern) {
  EXPECT_EQ(Run("local page = redis.call('scan', 0, 'match', 't:10*') return {page[1], #page[2]}"),
            "*2 $1 0 :111");
}

TEST_F(ScriptScanTest, AScriptThatDeletesEachPageMayScanFromZeroAgain) {
  EXPECT_EQ(Run("local n = 0 repeat local keys = redis.call('scan', 0, 'count', 1000)[2] "
                "if #keys > 0 then n = n + redis.call('del', unpack(keys)) end "
                "until #keys == 0 return n"),
            ":" + std::to_string(kKeys));
  EXPECT_EQ(KeysWith("0"), 0);
}

TEST_F(ScriptScanTest, AScanFromZeroLeavesOutAListedKeyThatTheScriptHasFoundAbsent) {
  backend_.before = [&](const node::Operation& operation) -> std::optional<Refusal> {
    if (std::holds_alternative<node::AtomicRead>(operation)) backend_.keys.erase("t:100");
    return std::nullopt;
  };
  EXPECT_EQ(Run("local n = 0 repeat local keys = redis.call('scan', 0, 'match', 't:10*')[2] "
                "for _, key in ipairs(keys) do n = n + redis.call('del', key) end "
                "until #keys == 0 return n"),
            ":110");
}

TEST_F(ScriptScanTest, AKeyStaysListedAfterAWriteToItHasFailed) {
  EXPECT_EQ(Run("redis.pcall('setex', 't:7999', 'never', 1) return #redis.call('keys', 't:7999')"),
            ":1");
}

TEST_F(ScriptTest, ATransactionHoldsAScriptOnceAndKeepsItThroughAFlush) {
  const std::string source = "return redis.call('incr', 'k')" + std::string(30'000, ' ');
  Say("SCRIPT LOAD \"" + source + "\"\nMULTI");
  for (int i = 0; i < 400; ++i) ASSERT_EQ(Say("EVALSHA " + Sha1Of(source) + " 1 k"), "+QUEUED");
  EXPECT_LT(session_.bytes(), 10 * source.size());
  EXPECT_EQ(Say(Connect(), "SCRIPT FLUSH"), "+OK");
  EXPECT_THAT(Say("EXEC"), ::testing::EndsWith(":399 :400"));
}

}  // namespace
}  // namespace kvd::resp
