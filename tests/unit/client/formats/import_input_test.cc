#include "client/formats/import_input.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "client/formats/cell_guard.h"
#include "client/formats/gzip.h"
#include "client/formats/table.h"
#include "common/random.h"

namespace kvd::formats {
namespace {

using namespace std::string_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Pair;
using ::testing::StartsWith;

struct Imported {
  std::vector<std::pair<std::string, std::string>> pairs;
  std::vector<Record> records;
  std::vector<std::string> flaws;
  std::string description;
  std::vector<std::string> caveats;
};

// The source gives three bytes at a time, so that every token crosses a chunk.
Imported Import(const std::string& text, ImportInput::Options options = {}) {
  options.now = 1'800'000'000'000;
  size_t at = 0;
  ImportInput input(
      [&] { return text.substr(std::min(std::exchange(at, at + 3), text.size()), 3); },
      std::move(options));
  Imported all;
  for (Item item = *input.Next(); !std::holds_alternative<End>(item); item = *input.Next()) {
    if (const auto* record = std::get_if<Record>(&item)) {
      all.pairs.emplace_back(record->key, record->value);
      all.records.push_back(*record);
    } else {
      all.flaws.push_back(std::get<Flaw>(item).ToString());
    }
  }
  all.description = input.description();
  all.caveats = input.caveats();
  return all;
}

std::string FirstFlaw(const std::string& text, ImportInput::Options options = {}) {
  const Imported all = Import(text, std::move(options));
  return all.flaws.empty() ? "" : all.flaws.front();
}

// REQUIRES: only ASCII and ä.
std::string InUtf16(std::string_view text, bool is_big) {
  std::string out = is_big ? "\xFE\xFF" : "\xFF\xFE";
  for (const char c : text) {
    if (c == '\xC3') continue;
    const char low = c == '\xA4' ? '\xE4' : c;
    out += is_big ? std::string{'\0', low} : std::string{low, '\0'};
  }
  return out;
}

std::string WithLineEnds(std::string_view text, std::string_view end) {
  std::string out;
  for (const char& c : text) out += c == '\n' ? end : std::string_view(&c, 1);
  return out;
}

TEST(ImportInputTest, EveryFormatIsToldFromItsContentHoweverItIsSaved) {
  const std::map<std::string, std::string> formats = {
      {"{\"key\":\"a\",\"value\":1.50}\n{\"key\":\"b\",\"value\":\"ä x\"}\n", "JSON lines"},
      {"{\n \"value\": 1.50,\n \"key\": \"a\"\n}\n{\n \"key\": \"b\",\n \"value\": \"\\u00e4 "
       "x\"\n}",
       "JSON lines"},
      {"[\n{\"key\":\"a\",\"value\":1.50},\n{\"key\":\"b\",\"value\":\"ä x\"}]\n", "a JSON array"},
      {"{\n\"a\": 1.50,\n\"b\": \"ä x\"\n}\n", "a JSON object of keys and values"},
      {"key,value\na,1.50\nb,ä x\n", "CSV with a header"},
      {"Value; Key;;\n1.50; a;;\n;;;\n\"ä x\"; b;;\n", "CSV with semicolons, with a header"},
      {",key,value\n0,a,1.50\n1,b,ä x", "CSV with a header"},
      {"Prices,\n\nkey,value\na,1.50\nb,ä x\n", "CSV with a header below a title of 1 row"},
      {"sep=;\na;1.50\nb;ä x\n", "CSV with semicolons, without a header"},
      {"a\t1.50\nb\tä x\n", "TSV without a header"},
      {"# it's a note\n\nexport a=1.50 # price\nb = \"ä x\"\n", "a .env file"},
      {R"({"header":{"cluster_id":1},"kvs":[{"key":"YQ==","create_revision":2,"value":"MS41MA=="},)"
       R"({"key":"Yg==","create_revision":3,"version":1,"value":"w6QgeA=="}],"count":2})",
       "JSON of etcd"},
      {R"({"key":"YQ==","create_revision":2,"value":"MS41MA=="})"
       "\n"
       R"({"key":"Yg==","create_revision":3,"value":"w6QgeA=="})",
       "JSON of etcd"},
  };
  for (const auto& [text, description] : formats) {
    for (const std::string& saved :
         {text, "\xEF\xBB\xBF" + text, WithLineEnds(text, "\r\n"), WithLineEnds(text, "\r"),
          InUtf16(text, true), InUtf16(text, false), Gzip(InUtf16(text, false)),
          Gzip(text) + "\0\0"s, Gzip(text.substr(0, 9)) + Gzip(text.substr(9))}) {
      const Imported all = Import(saved);
      EXPECT_THAT(all.flaws, IsEmpty()) << text;
      EXPECT_THAT(all.pairs, ElementsAre(Pair("a", "1.50"), Pair("b", "ä x"))) << text;
      EXPECT_EQ(all.description, description);
    }
  }
}

TEST(ImportInputTest, Utf16WithoutAMarkOrWithAnIncompleteCharacterIsRefused) {
  for (const bool is_big : {false, true}) {
    const std::string text = InUtf16("key,value\na,1\nb,2", is_big);
    EXPECT_THAT(FirstFlaw(text.substr(2)), HasSubstr("UTF-16 without a byte order mark"));
    EXPECT_THAT(FirstFlaw(text + "3"), HasSubstr("the UTF-16 has an incomplete character"));
  }
}

TEST(ImportInputTest, SurrogatesInJsonEscapesCountOnlyInPairs) {
  const auto record = [](const std::string& value) {
    return R"({"key":"k","value":")" + value + "\"}";
  };
  EXPECT_THAT(Import(record(R"(\ud83d\ude00\udbff\udfff\ue000\u0000)")).pairs,
              ElementsAre(Pair("k", "\U0001F600\U0010FFFF\uE000\0"s)));
  for (const char* value : {R"(\ud83d)", R"(\ude00\ude00)", R"(\ud83d\u0041)", R"(\u12g4)"}) {
    EXPECT_THAT(FirstFlaw(record(value)), HasSubstr("column 21: this \\u escape")) << value;
  }
}

TEST(ImportInputTest, ConsulEncodesOnlyItsValues) {
  const Imported all =
      Import(R"([{"key":"app/","flags":0,"value":""},{"key":"app/a","flags":7,"value":"MQ=="}])");
  EXPECT_THAT(all.pairs, ElementsAre(Pair("app/", ""), Pair("app/a", "1")));
  EXPECT_THAT(all.caveats, ElementsAre(StartsWith("1 key had flags")));
}

TEST(ImportInputTest, AFileOfEtcdThatLacksKeysOrValuesIsTakenOnlyIfSoTold) {
  const std::string head = R"({"header":{"cluster_id":1})";
  const std::string cut = head + R"(,"kvs":[{"key":"YQ==","lease":7587}],"more":true,"count":9})";
  EXPECT_THAT(FirstFlaw(cut), HasSubstr("--limit"));
  EXPECT_THAT(FirstFlaw(head + R"(,"kvs":[{"key":"YQ=="}]})"), HasSubstr("--keys-only"));
  EXPECT_EQ(FirstFlaw(head + "}"), "");
  const Imported all = Import(cut, {.format = FileFormat::kEtcd});
  EXPECT_THAT(all.flaws, IsEmpty());
  EXPECT_THAT(all.pairs, ElementsAre(Pair("a", "")));
}

TEST(ImportInputTest, LeasesOfEtcdAndLocksOfConsulAreKnown) {
  const auto is_leased = [](bool wanted) { return ::testing::Field(&Record::is_leased, wanted); };
  EXPECT_THAT(Import(R"({"key":"YQ==","create_revision":2,"lease":7587,"value":"MQ=="})"
                     R"({"key":"Yg==","create_revision":3,"value":"MQ=="})")
                  .records,
              ElementsAre(is_leased(true), is_leased(false)));
  EXPECT_THAT(Import(R"([{"key":"lock","flags":3304740253564472344,"value":""},)"
                     R"({"key":"after jq","flags":3304740253564472300,"value":""},)"
                     R"({"key":"semaphore","flags":16210313421097356768,"value":""},)"
                     R"({"key":"plain","flags":7,"value":""}])")
                  .records,
              ElementsAre(is_leased(true), is_leased(true), is_leased(true), is_leased(false)));
}

TEST(ImportInputTest, ValuesThatMayBeEncodedOtherwiseAreTold) {
  EXPECT_THAT(Import(R"({"key":"a/b","value":"YQ=="})").caveats, ElementsAre(HasSubstr("consul")));
  EXPECT_THAT(Import(R"([{"key":"a","flags":0,"value":"true"}])").caveats,
              ElementsAre(HasSubstr("no value is text")));
  EXPECT_THAT(Import(R"({"key":"test","value":"true"})").caveats, IsEmpty());
}

TEST(ImportInputTest, OtherColumnsAndSpacesAroundKeysAreTold) {
  const Imported all = Import("key,notes,value\na ,old,1\n");
  EXPECT_THAT(all.pairs, ElementsAre(Pair("a ", "1")));
  EXPECT_THAT(all.caveats, ElementsAre(HasSubstr("\"notes\""), HasSubstr("spaces")));
}

TEST(ImportInputTest, JsonGoesBeforeTheNameAndTheFormatBeforeBoth) {
  const std::string line = R"({"key":"YQ==","value":"MQ=="})";
  EXPECT_THAT(Import(R"({"key":"a","value":"1"})", {.name = "old.csv"}).pairs,
              ElementsAre(Pair("a", "1")));
  EXPECT_THAT(FirstFlaw("a=1 ; comment", {.name = "a.ini"}), HasSubstr("reads no .ini"));
  EXPECT_THAT(Import(line, {.format = FileFormat::kJsonLines}).pairs,
              ElementsAre(Pair("YQ==", "MQ==")));
  EXPECT_THAT(Import(line, {.format = FileFormat::kEtcd}).pairs, ElementsAre(Pair("a", "1")));
  EXPECT_EQ(Import(line, {.format = FileFormat::kObject}).pairs.size(), 2U);
  EXPECT_THAT(Import("{u7}:a=1,2", {.name = "x.d/A.CSV.gz"}).pairs,
              ElementsAre(Pair("{u7}:a=1", "2")));
}

TEST(ImportInputTest, WhatAllowsTwoReadingsOrNoneIsRefused) {
  const std::map<std::string, std::string> refusals = {
      {"a;1,5\nb;2,5\n", "--delimiter"},
      {"name,value\na,1\n", "--header or --no-header"},
      {"product,price\na,1\nb,2\nc,3\n", "--header or --no-header"},
      {"Report,\na,1\n", "--header or --no-header"},
      {"id,email\n1,a@b\n", "--header or --no-header"},
      {"s=a,1\ns=b,2\n", "--format env"},
      {R"({"key":"Zm9v","value":"YmFy","version":3})", "--format etcd"},
      {"Error: no leader, try again\n", "--format"},
      {"a: 1,2\nb: 3,4\n", "--format"},
      {"{'key':'a','value':'1'}\n", "double quotes"},
      {"{\"k\":\"a\",\"v\":\"1\"}\n{\"k\":\"b\",\"v\":\"2\"}\n", "\"k\" is not one of"},
      {R"({"Key":"a","Value":"1"})", "\"Key\" is not one of"},
      {R"({"key":"a","secret":"1"})", "--format object"},
      {"KVDPIPE\n", "kvctl restore"},
      {"PK\3\4", "save the sheet as CSV"},
  };
  for (const auto& [text, why] : refusals) {
    const Imported all = Import(text);
    EXPECT_THAT(all.pairs, IsEmpty()) << text;
    EXPECT_THAT(FirstFlaw(text), HasSubstr(why));
  }
  EXPECT_THAT(Import("a;1,5\n", {.table = {.delimiter = ';'}}).pairs,
              ElementsAre(Pair("a", "1,5")));
  EXPECT_EQ(Import("name,value\na,1\n", {.table = {.has_header = true}}).pairs.size(), 1U);
  EXPECT_EQ(Import("key,value\na,1\n", {.table = {.has_header = false}}).pairs.size(), 2U);
}

TEST(ImportInputTest, NoFieldIsGuessed) {
  const std::map<std::string, std::string> refusals = {
      {R"("value":"v","ttl":5)", "\"ttl\" is not one of"},
      {R"("value":"v","ttl_ms":0)", "1 ms to 100 years"},
      {R"("value":"v","ttl_ms":1,"expires_at_ms":1)", "give one"},
      {R"("value":"v","expires_in_ms":5)", "sets no end"},
      {R"("value":"v","expires_at_ms":1e30)", "100 years ahead"},
      {R"("value":"v","expires_at_ms":1800003600)", "multiply seconds by 1000"},
      {R"("value":"v","value":"w")", "twice"},
      {R"("value":"v","encoding":"hex")", "not one of utf-8"},
      {R"("value":"v","encoding":"base64")", "not base64"},
      {R"("value":01)", "no value of JSON"},
      {R"("value":"\ud83d")", "no whole character"},
      {R"("value":null)", "has no \"value\""},
      {R"("value":{"a":[1]})", "an object or an array"},
      {"\"value\":" + std::string(100'000, '['), "an object or an array"},
      {"\"value\":\"\xE9\"", "not UTF-8"},
  };
  for (const auto& [fields, why] : refusals) {
    EXPECT_THAT(Import(R"({"key":"abcd",)" + fields + "}").flaws, ElementsAre(HasSubstr(why)));
  }
}

TEST(ImportInputTest, AFlawHasItsLineAndColumn) {
  const std::map<std::string, std::string> places = {
      {"\n{\"key\":\"ä\",\"value\":\"C:\\data\"}", "line 2, column 23: JSON has no such escape"},
      {"[\n {\"key\":\"a\",\"value\":\"1\"},\n]", "line 2, column 25: JSON has no comma"},
      {"[{\"key\":\"a\",\"value\":\"1\"}", "line 1, column 25: the JSON ends"},
      {"key,value\na,\"x\ny\"\nb,1,2\n", "line 4, column 5: the row has more"},
      {"key,value\ra,1\rb,\xE4\r", "line 3, column 3: \"\\xe4\" is not UTF-8"},
      {"key,value\na,\"1\nb,2\n", "line 2, column 3: a quote is open"},
      {"key,value,ttl\n", "line 1, column 11: column \"ttl\" is not one of"},
      {"key,value,expires_at_ms\na,1,1.89609E+12\n", "line 2, column 5: \"expires_at_ms\" is"},
      {"key,value\na,1\nkey,value\n", "line 3: the header is there again"},
      {"A=1\nB\n", "line 2, column 2: is not NAME=VALUE"},
  };
  for (const auto& [text, flaw] : places) EXPECT_THAT(FirstFlaw(text), StartsWith(flaw));
}

TEST(ImportInputTest, ValuesOfEnvKeepWhatTheirQuotesHold) {
  const Imported all = Import("A='x \\n # y'\nB=\"1\\n\\\"2\r\n3\"\nC=#f00\nD= # none\nE=${A}=b\n");
  EXPECT_THAT(all.pairs, ElementsAre(Pair("A", "x \\n # y"), Pair("B", "1\n\"2\n3"),
                                     Pair("C", "#f00"), Pair("D", ""), Pair("E", "${A}=b")));
  EXPECT_THAT(all.caveats, ElementsAre(HasSubstr("not expanded")));
}

TEST(ImportInputTest, BackticksAroundAValueOfEnvAreNotGuessedAt) {
  for (const char* value : {"`it's \"x\"`", "`date` # when"}) {
    EXPECT_THAT(FirstFlaw("Z=1\nA="s + value + "\n"), StartsWith("line 2, column 3: backticks"));
  }
  EXPECT_THAT(Import("A='`x`'\nB=a`b`\nC=`pw\n").pairs,
              ElementsAre(Pair("A", "`x`"), Pair("B", "a`b`"), Pair("C", "`pw")));
  const auto open = Import("A=`pw\nB=a`b\n");
  EXPECT_THAT(open.pairs, ElementsAre(Pair("A", "`pw"), Pair("B", "a`b")));
  EXPECT_THAT(open.caveats, ElementsAre(HasSubstr("opening backtick")));
}

TEST(CellGuardTest, WhatASpreadsheetWouldConvertGetsAnApostrophe) {
  for (const std::string cell : {"007",
                                 "1.10",
                                 "1.5",
                                 "1e5",
                                 "3-4",
                                 "2030-01-31",
                                 "12:30",
                                 "1:30 PM",
                                 "50%",
                                 ".5",
                                 "1,000",
                                 " 7",
                                 "-0",
                                 "-007",
                                 "(5)",
                                 "$5",
                                 "€5",
                                 "5 €",
                                 "MARCH1",
                                 "Jan 5",
                                 "true",
                                 "WAHR",
                                 "4111111111111111",
                                 "=1",
                                 "+1",
                                 "@a",
                                 "'a"}) {
    EXPECT_EQ(GuardCell(cell), "'" + cell);
  }
  for (const char* cell :
       {"", "0", "42", "-42", "user:007", "k1", "-", "a = b - c", "it's, 'so'", R"({"a":1})"}) {
    EXPECT_EQ(GuardCell(cell), cell);
  }
}

TEST(CellGuardTest, AFormulaAfterAnySeparatorGetsAnApostrophe) {
  for (const std::string before : {"a;", "a,", "a\t", "a|", "a ", "a\n", "a\r", "a; ", "a;\""}) {
    EXPECT_EQ(GuardCell(before + "=1+1"), before + "'=1+1");
  }
}

TEST(ImportInputTest, ApostrophesOfOtherTablesAndEarlierExportsMeanWhatTheyDid) {
  const std::string rows = "'007,\"a;'=1\",utf-8,\n'=1,''-a,utf-8,\n'+w==,YQ==,base64,\n";
  EXPECT_THAT(Import(ExportHeader(',') + rows).pairs,
              ElementsAre(Pair("'007", "a;'=1"), Pair("=1", "'-a"), Pair("\xfb", "a")));
  EXPECT_THAT(Import("key,value\n'007,'=1\n").pairs, ElementsAre(Pair("'007", "'=1")));
}

TEST(ImportInputTest, HalfARecordBeforeTheEndOfCutGzipIsNoRecord) {
  std::string table = "key,value\n";
  for (int i = 0; i < 100; ++i) table += std::to_string(i * 7919) + ",whole\n";
  const std::string packed = Gzip(table);
  for (size_t size = 2; size < packed.size(); ++size) {
    const Imported all = Import(packed.substr(0, size));
    EXPECT_THAT(all.flaws, ElementsAre(HasSubstr("ends early"))) << size;
    for (const auto& [key, value] : all.pairs) ASSERT_EQ(value, "whole");
  }
}

TEST(ImportInputTest, ALineIsDoneOnlyWithItsLastRecord) {
  const Imported all = Import("{\"a\":1,\"b\":2,\n\"c\":3\n}");
  ASSERT_EQ(all.records.size(), 3U);
  EXPECT_EQ(all.records[0].next_line, 1U);
  EXPECT_EQ(all.records[1].next_line, 2U);
  EXPECT_THAT(Import("key,value\na,\"1\n2\"\nb,3", {.first_line = 3}).pairs,
              ElementsAre(Pair("b", "3")));
}

TEST(ImportInputTest, ALineOfAPipeIsARecordBeforeTheNextIsWritten) {
  int reads = 0;
  ImportInput input([&] { return ++reads, "{\"key\":\"a\",\"value\":\"1\"}\n"s; }, {});
  for (int line = 1; line <= 3; ++line) {
    EXPECT_TRUE(std::holds_alternative<Record>(*input.Next()));
    EXPECT_EQ(reads, line);
  }
}

TEST(ImportInputTest, TextWithoutEndIsGivenUp) {
  const std::vector<std::pair<std::string, char>> texts = {
      {R"({"key":")", 'x'}, {R"({"key":)", '1'},
      {"{\"a\"", ' '},      {"key,value\n", 'x'},
      {"key,value\n", ','}, {"key,value\n\"", '\n'},
      {"A=", 'x'},          {"A=\"", '\n'},
      {"A=1\n#", 'x'},      {R"({"header":{"cluster_id":)", '['}};
  for (auto [beginning, filler] : texts) {
    const std::string chunk(10'000, filler);
    ImportInput input([&, head = beginning]() mutable { return std::exchange(head, chunk); }, {});
    int flaws = 0;
    for (Item item = *input.Next(); !std::holds_alternative<End>(item); item = *input.Next()) {
      flaws += std::holds_alternative<Flaw>(item) ? 1 : 0;
    }
    EXPECT_GT(flaws, 0) << beginning;
  }
}

TEST(ImportInputTest, AnExportedTableComesBackTheSameAndHasNoFormula) {
  const std::string alphabet = "=+-@' \t\r\n,;|\"a01\0\xff"s;
  Random random(1);
  const auto draw = [&](uint64_t least) {
    std::string bytes;
    for (uint64_t i = random.Between(least, 5); i > 0; --i)
      bytes += alphabet[random.Below(alphabet.size())];
    return bytes;
  };
  for (const char delimiter : {',', '\t'}) {
    std::vector<std::pair<std::string, std::string>> pairs = {{"key", "value"}};
    while (pairs.size() < 2000) pairs.emplace_back(draw(1), draw(0));
    std::string table = ExportHeader(delimiter);
    std::string raw = table;
    for (const auto& [key, value] : pairs) {
      table += ExportRow(key, value, 0, delimiter);
      raw += ExportRow(key, value, 0, delimiter, CellStyle::kRaw);
    }
    EXPECT_EQ(Import(table).pairs, pairs);
    EXPECT_EQ(Import(raw).pairs, pairs);

    // Whatever splits the text, no piece is a formula. A minus may begin a plain number.
    EXPECT_THAT(table,
                ::testing::Not(::testing::ContainsRegex("[,;|\t\r\n][ \"]*([=+@]|-[01]*[-+=@a])")));
  }
}

class ImportPartsTest : public ::testing::Test {
 protected:
  const std::string root_ = R"({"key":"q","root":"cg==","parts":2})" + "\n"s;
  const std::string first_ = R"({"key":"q","part":0,"data":"YQ=="})" + "\n"s;
  const std::string second_ = R"({"data":"","part":18446744073709551615,"key":"q"})" + "\n"s;
  const std::string plain_ = R"({"key":"k","value":"v"})" + "\n"s;
};

TEST_F(ImportPartsTest, AnImportResumesAtTheRootUntilTheLastPart) {
  const Imported all = Import(plain_ + root_ + first_ + second_);
  ASSERT_THAT(all.pairs,
              ElementsAre(Pair("k", "v"), Pair("q", "r"), Pair("q", "a"), Pair("q", "")));
  EXPECT_EQ(all.records[1].next_line, 2U);
  EXPECT_EQ(all.records[2].next_line, 2U);
  EXPECT_EQ(all.records[3].next_line, 5U);
  EXPECT_EQ(all.records[3].part, UINT64_MAX);
  EXPECT_THAT(FirstFlaw(root_ + first_ + second_, {.first_line = 2}), HasSubstr("follows no"));
}

TEST_F(ImportPartsTest, AMissingOrMisplacedLineIsOneFlaw) {
  for (const std::string& text :
       {root_ + first_, root_ + second_ + plain_, root_ + first_ + plain_ + second_}) {
    EXPECT_THAT(Import(text).flaws, ElementsAre(HasSubstr("followed by 1 of its 2 parts")));
  }
  EXPECT_THAT(Import(root_ + first_ + first_ + second_).flaws, ElementsAre(HasSubstr("repeated")));
  EXPECT_THAT(FirstFlaw(root_ + R"({"key":"Q","part":0,"data":""})"), HasSubstr("the same key"));
  EXPECT_THAT(Import(first_ + second_).flaws, ElementsAre(HasSubstr("follows no")));
}

TEST_F(ImportPartsTest, ARootNeverPassesForAValue) {
  EXPECT_THAT(FirstFlaw(R"({"key":"q","root":"cg=="})"), HasSubstr("needs either"));
  EXPECT_THAT(FirstFlaw(R"({"key":"q","value":"r","parts":1})"), HasSubstr("needs either"));
  EXPECT_THAT(FirstFlaw(R"({"key":"q","root":"cg==","parts":0})"), HasSubstr("1 or more"));
  EXPECT_THAT(FirstFlaw(R"({"key":"q","has_parts":true})"), HasSubstr("only kvctl export"));
}

}  // namespace
}  // namespace kvd::formats
