// Scripts without keys, in a sandbox whose clock advances by 0.1 ms each time that it is read.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <initializer_list>
#include <string>
#include <utility>
#include <variant>

#include "server/resp/commands/command.h"
#include "server/resp/scripts/sandbox.h"

namespace kvd::resp {
namespace {

class SandboxTest : public ::testing::Test {
 protected:
  using Examples = std::initializer_list<std::pair<std::string, const char*>>;

  SandboxTest() { percent_of_cpu = 100; }

  std::string Eval(const std::string& script, Duration time = std::chrono::milliseconds(20)) {
    steady = {};
    cpu_readings = 0;
    KeyTable table;
    Workspace workspace(table, {.sandbox = &sandbox_}, [] {});
    workspace.BeginTask({});
    sandbox_.Allow(time);
    const auto call = Call::Make(*FindCommand("eval"), {"eval", script, "0"}, 0);
    return std::get<Call>(call).Run(workspace).text;
  }

  // The values of an expression, with spaces between them.
  std::string ValuesOf(const std::string& expression) {
    return Eval(R"(
      local function hex(s) return (s:gsub('.', function(c) return bit.tohex(c:byte(), 2) end)) end
      local function join(first, ...)
        return tostring(first) .. (select('#', ...) > 0 and ' ' .. join(...) or '')
      end
      return join()" +
                    expression + ")",
                std::chrono::seconds(1));
  }

  void ExpectValues(Examples examples) {
    for (const auto& [expression, values] : examples)
      EXPECT_EQ(ValuesOf(expression), values) << expression;
  }

  void ExpectErrors(Examples examples) {
    for (const auto& [expression, error] : examples)
      EXPECT_THAT(ValuesOf(expression), ::testing::HasSubstr(error)) << expression;
  }

  static inline Duration steady;
  static inline int cpu_readings;
  static inline int percent_of_cpu;
  Sandbox sandbox_{[] { return ++cpu_readings, steady * percent_of_cpu / 100; },
                   [] { return steady += std::chrono::microseconds(100); }};
};

TEST_F(SandboxTest, AShortScriptSeldomReadsTheClocks) {
  EXPECT_EQ(Eval("for i = 1, 2000 do end return 'done'"), "done");
  EXPECT_EQ(cpu_readings, 2);
  EXPECT_LT(Milliseconds(steady), 2);
}

TEST_F(SandboxTest, OnlyTheLatestOfManySmallScriptsStayCompiled) {
  struct Compiling {
    CodeCache cache;
    std::string source;
  } compiling;
  const auto compile = [](lua_State* lua) {
    auto& [cache, source] = *static_cast<Compiling*>(Sandbox::Of(lua).context());
    EXPECT_TRUE(cache.Load(lua, source));
    return 0;
  };
  for (size_t i = 0; i <= CodeCache::kMaxScripts; ++i) {
    EXPECT_EQ(compiling.cache.Find("return 0") != nullptr, i > 0);
    compiling.source = "return " + std::to_string(i);
    sandbox_.Allow(std::chrono::seconds(1));
    ASSERT_EQ(sandbox_.Run(compile, &compiling), std::nullopt);
  }
  EXPECT_EQ(compiling.cache.Find("return 0"), nullptr);
  EXPECT_NE(compiling.cache.Find(compiling.source), nullptr);
}

TEST_F(SandboxTest, OnlyTheTimeOnACpuCounts) {
  EXPECT_THAT(Eval("while true do end"), ::testing::HasSubstr("more than 20 ms"));
  EXPECT_EQ(Milliseconds(steady), 20);
  percent_of_cpu = 10;
  EXPECT_THAT(Eval("while true do end"), ::testing::HasSubstr("more than 20 ms"));
  EXPECT_EQ(Milliseconds(steady), 200);
  EXPECT_LT(cpu_readings, 100);
}

TEST_F(SandboxTest, NeitherPcallNorALibraryOutlastsTheTime) {
  for (const char* script : {
           "while true do pcall(function() while true do end end) end",
           "local function loop() while true do end end xpcall(loop, loop)",
           "string.find(('a'):rep(100), ('a*'):rep(30) .. 'b')",
           "string.find(('a'):rep(100000), '.-b')",
           "string.find(('('):rep(100000), '%b()')",
           "string.gsub(('a'):rep(10000), '', ('%0'):rep(10000))",
           "string.rep('a', 2^31 - 1)",
           "local t = {} for i = 1, 50 do t = {t, t} end cjson.encode(t)",
           "local t = {} for i = 1, 50 do t[i] = t end cmsgpack.pack(t)",
           "local t = {} for i = 1, 30 do t = {t, t} end return t",
       }) {
    EXPECT_THAT(Eval(script, std::chrono::milliseconds(8)), ::testing::HasSubstr("8 ms")) << script;
    EXPECT_TRUE(sandbox_.is_out_of_time());
  }
}

TEST_F(SandboxTest, CompilingTakesTimeOnceAndAPartOfAScriptIsNeverKept) {
  const std::string script = "return 'a'" + std::string(100'000, ' ') + ".. 'b'";
  EXPECT_THAT(Eval(script), ::testing::HasSubstr("more than 20 ms"));
  EXPECT_EQ(Eval(script, std::chrono::seconds(1)), "ab");
  EXPECT_EQ(Eval(script), "ab");
}

TEST_F(SandboxTest, MemoryAndDepthAreLimited) {
  ExpectErrors({
      {"pcall(function() local s = 'x' while true do s = s .. s end end)", "64 MiB of memory"},
      {"(function() local function f() return 1 + f() end f() end)()", "ERR"},
      {"unpack({1}, -2^31, 2^31 - 1)", "too many results"},
      {"table.insert({}, -2^31 + 1, 'x')", "out of range"},
      {"(''):find(('a*'):rep(100000))", "pattern too complex"},
      {"cjson.decode_max_depth(1e9), cjson.decode(('['):rep(100000))", "too many nested"},
      {"cjson.encode((function() local t = {} t[1] = t return t end)())", "excessive nesting"},
      {R"(cmsgpack.unpack(('\145'):rep(100000)))", "nested more than 1000"},
      {R"(cmsgpack.unpack('\221\255\255\255\255'))", "Missing bytes"},
      {R"(cmsgpack.unpack(('\1'):rep(10000)))", "too many values"},
  });
  ExpectValues({{"#string.rep('', 2^31 - 1), #string.rep('', -2294967296)", "0 0"}});
}

TEST_F(SandboxTest, PatternsMatchAsInLua) {
  ExpectValues({
      {"('a.b'):find('.', 1, true)", "2 2"},
      {"('k = 12'):find('(%d+)()$', -3)", "5 6 12 7"},
      {"('f(a(b))c'):match('%b()'), ('ab'):match('^b')", "(a(b)) nil"},
      {"('abc'):gsub('%w*', '<%0>')", "<abc><> 2"},
      {"('aaa'):gsub('^a', '%%')", "%aa 1"},
      {"('a b c'):gsub('%a', {a = 1, c = 3}, 2)", "1 b c 2"},
      {"('x=1,y=2'):gmatch('(%w)=(%w)')()", "x 1"},
      {"select(2, ('abc,'):rep(2000):gsub('%s*[^,]+%s*', ''))", "2000"},
  });
  ExpectErrors({{"('a'):find('[a')", "missing ']'"}, {"('a'):gsub('a', '%2')", "capture index"}});
}

TEST_F(SandboxTest, JsonIsThatOfCjson) {
  ExpectValues({
      {R"(cjson.encode({1.5, 2^53, {}, {a = cjson.null}, nil, 'a/\n\1'}))",
       R"([1.5,9.007199254741e+15,{},{"a":null},null,"a\/\n\u0001"])"},
      {R"(hex(cjson.decode([["\u00e9\u20ac\ud83d\ude00"]])))", "c3a9e282acf09f9880"},
      {R"(cjson.decode(' {"a": [true, null]} ').a[2] == cjson.null)", "true"},
      {"cjson.encode_sparse_array(true), cjson.encode({[99] = 1})", R"(true {"99":1})"},
  });
  ExpectErrors({
      {"cjson.encode({[99] = 1})", "excessively sparse array"},
      {"cjson.encode(0/0)", "must not be NaN or Inf"},
      {"cjson.decode('[1,]')", "Expected value but found T_ARR_END at character 4"},
      {R"(cjson.decode([["\ud83d"]]))", "invalid unicode escape code"},
  });
}

TEST_F(SandboxTest, MessagePackTakesTheShortestForm) {
  ExpectValues({
      {"hex(cmsgpack.pack(127, 128, 256, -32, -33, -129))", "7fcc80cd0100e0d0dfd1ff7f"},
      {"hex(cmsgpack.pack(1.5, {}, {a = true}, {'b'}, nil))", "ca3fc000009081a161c391a162c0"},
      {"cmsgpack.unpack(cmsgpack.pack(0.1, -2^40, false, 'a'))", "0.1 -1099511627776 false a"},
      {"cmsgpack.unpack_one('abc', 1)", "2 98"},
      {"cmsgpack.unpack_limit('abc', 5, 1)", "-1 98 99"},
  });
  ExpectErrors({{"cmsgpack.unpack_one('a', 2)", "offset of 2"}});
}

TEST_F(SandboxTest, StructPacksByItsFormat) {
  ExpectValues({
      {"hex(struct.pack('>I3<hsc2', 7, -2, 'a', 'bcd'))", "000007feff61006263"},
      {"struct.unpack('dLc0b', struct.pack('dLc0b', 0.5, 2, 'ab', -1))", "0.5 ab -1 20"},
      {"struct.size('bi'), struct.size('!bi')", "5 8"},
  });
  ExpectErrors({{"struct.unpack('Bc0', 'ab')", "too short"},
                {"struct.unpack('b', 'a', 2^40)", "too short"},
                {"struct.pack('ss', 'a')", "bad argument #3"},
                {"struct.size('c99999999999')", "overflow"}});
}

TEST_F(SandboxTest, BitsWrapAtThirtyTwo) {
  ExpectValues({
      {"bit.tobit(2^32 + 1), bit.bnot(0), bit.band(7, 6, 3), bit.lshift(1, 31)",
       "1 -1 2 -2147483648"},
      {"bit.rshift(-1, 28), bit.arshift(-16, 2), bit.ror(2, 33)", "15 -4 1"},
      {"bit.tohex(bit.bswap(255)), bit.tohex(255, -2^31)", "ff000000 000000FF"},
  });
}

TEST_F(SandboxTest, ASeedGivesTheRandomNumbersOfRedis) {
  ExpectValues(
      {{"math.randomseed(0), math.random(), math.random(100)", "nil 0.17082803611217 75"}});
}

}  // namespace
}  // namespace kvd::resp
