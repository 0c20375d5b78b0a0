// Consumer groups. The stream s begins with the entries 1-0 to 3-0, which its group g has not read.
// waiters_test.cc has the consumers that wait, and pages_test.cc random commands.

#include <chrono>
#include <string>
#include <variant>

#include "absl/strings/escaping.h"
#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

class GroupsTest : public Talking {
 protected:
  GroupsTest() {
    backend_.in_effect.resp.script_time = std::chrono::seconds(60);
    Say("XADD s 1 f a\nXADD s 2 f b\nXADD s 3 f c\nXGROUP CREATE s g 0");
  }

  // Their ids count on from 4-0.
  void AddEntries(int count) {
    EXPECT_EQ(Say("EVAL \"for i = 1, ARGV[1] do redis.call('xadd', 's', '4-*', 'f', 'v') end\" 0 " +
                  std::to_string(count)),
              "$-1");
  }

  std::string ReadNew(const std::string& consumer_and_options) {
    return Say("XREADGROUP GROUP g " + consumer_and_options + " STREAMS s >");
  }
};

TEST_F(GroupsTest, AnEntryGoesToOneConsumerAndIsPendingUntilItIsAcknowledged) {
  EXPECT_EQ(ReadNew("bob COUNT 1"), "*1 *2 $1 s *1 *2 $3 1-0 *2 $1 f $1 a");
  EXPECT_THAT(ReadNew("ann COUNT 1 NOACK"), HasSubstr("*1 *2 $3 2-0"));
  EXPECT_THAT(ReadNew("ann"), HasSubstr("*1 *2 $3 3-0"));
  EXPECT_EQ(Say("XPENDING s g"), "*4 :2 $3 1-0 $3 3-0 *2 *2 $3 ann $1 1 *2 $3 bob $1 1");
  EXPECT_THAT(Say("XACK s g 1 wrong"), StartsWith("-ERR Invalid stream ID"));
  EXPECT_EQ(Say("XACK s g 1 1 2 3\nXPENDING s g"), ":2 *4 :0 $-1 $-1 *-1");
}

TEST_F(GroupsTest, AnIdleConsumerWritesNothing) {
  ReadNew("ann");
  const Version before = backend_.keys.at("s").version;
  EXPECT_EQ(ReadNew("bob"), "*-1");
  EXPECT_EQ(Say("XAUTOCLAIM s g bob 3600000 -\nXACK s g 9"), "*3 $3 0-0 *0 *0 :0");
  EXPECT_EQ(backend_.keys.at("s").version, before);
}

TEST_F(GroupsTest, ADeletedEntryStaysPendingUntilItIsClaimed) {
  ReadNew("ann");
  Say("XDEL s 2\nXTRIM s MAXLEN 1");
  EXPECT_EQ(Say("XREADGROUP GROUP g ann STREAMS s 1"),
            "*1 *2 $1 s *2 *2 $3 2-0 *-1 *2 $3 3-0 *2 $1 f $1 c");
  EXPECT_EQ(Say("XAUTOCLAIM s g bob 0 - COUNT 2"), "*3 $3 3-0 *0 *2 $3 1-0 $3 2-0");
  EXPECT_THAT(Say("XPENDING s g - + 9"), ::testing::MatchesRegex(".1 .4 .3 3-0 .3 ann :[0-9]+ :2"));
}

TEST_F(GroupsTest, OnlyAnIdleEntryIsClaimedAndOnlyForceMakesOnePending) {
  ReadNew("ann COUNT 1");
  EXPECT_EQ(Say("XCLAIM s g bob 3600000 1 JUSTID"), "*0");
  backend_.Pass(std::chrono::hours(1));
  EXPECT_EQ(Say("XCLAIM s g bob 3600000 1 2 JUSTID\nXPENDING s g - + 9 ann"), "*1 $3 1-0 *0");
  EXPECT_EQ(Say("XCLAIM s g bob 0 2 9 FORCE JUSTID TIME 1234 RETRYCOUNT 7"), "*1 $3 2-0");
  EXPECT_THAT(Say("XINFO STREAM s FULL"), HasSubstr("*4 $3 2-0 $3 bob :1234 :7"));
}

TEST_F(GroupsTest, EntriesThatWereTrimmedUnreadLeaveTheLagAtTheNextRead) {
  AddEntries(5);
  Say("XREADGROUP GROUP g c COUNT 1 STREAMS s >\nXTRIM s MAXLEN 3");
  Say("XREADGROUP GROUP g c COUNT 1 STREAMS s >");
  EXPECT_THAT(Say("XINFO GROUPS s"), EndsWith("entries-read :6 $3 lag :2"));
}

TEST_F(GroupsTest, AWrongCountIsMendedAtTheNewestEntry) {
  Say("XGROUP SETID s g 2 ENTRIESREAD 0\nXREADGROUP GROUP g c STREAMS s >");
  EXPECT_THAT(Say("XINFO GROUPS s"), EndsWith("entries-read :3 $3 lag :0"));
}

TEST_F(GroupsTest, TheLagIsUnknownWhileAGapLiesAhead) {
  EXPECT_THAT(Say("XINFO GROUPS s"), EndsWith("entries-read $-1 $3 lag :3"));
  ReadNew("ann COUNT 1");
  EXPECT_THAT(Say("XDEL s 2\nXINFO GROUPS s"), EndsWith("entries-read :1 $3 lag $-1"));
  ReadNew("ann");
  EXPECT_THAT(Say("XINFO GROUPS s"), EndsWith("entries-read :3 $3 lag :0"));
  EXPECT_THAT(Say("XGROUP SETID s g 2-5 ENTRIESREAD 2\nXINFO GROUPS s"), EndsWith("lag :1"));
}

TEST_F(GroupsTest, NamesThatBeginAlikeAreKeptApart) {
  ReadNew("a COUNT 1");
  ReadNew("ab");
  Say("XGROUP CREATE s gp 0\nXREADGROUP GROUP gp a STREAMS s >");
  EXPECT_EQ(Say("XGROUP DELCONSUMER s g a\nXPENDING s g"),
            ":1 *4 :2 $3 2-0 $3 3-0 *1 *2 $2 ab $1 2");
  EXPECT_THAT(Say("XGROUP DESTROY s g\nXPENDING s gp"), StartsWith(":1 *4 :3"));
  EXPECT_THAT(Say("XGROUP CREATE s g 0\nXPENDING s g"), StartsWith("+OK *4 :0"));
}

TEST_F(GroupsTest, ARefusedReadDeliversNothing) {
  EXPECT_THAT(Say("XREADGROUP GROUP g ann STREAMS s absent > >"), StartsWith("-NOGROUP"));
  EXPECT_THAT(ReadNew(std::string(4097, 'c')), HasSubstr("the limit is 4 KiB"));
  EXPECT_THAT(ReadNew("ann"), StartsWith("*1 *2 $1 s *3"));
}

TEST_F(GroupsTest, ADeliveryReachesItsConsumerAlthoughTheAnswerToItsCommitIsLost) {
  backend_.answers_to_lose = 1;
  EXPECT_THAT(ReadNew("ann COUNT 1"), HasSubstr("1-0"));
  EXPECT_THAT(Say("XPENDING s g"), StartsWith("*4 :1"));
}

TEST_F(GroupsTest, AConsumerNeedsTheRightToWriteWhateverItIsCalled) {
  const security::Identity ann{config::IdentityRole::kClient, "ann", "kvd://test/client/ann"};
  backend_.rules = {{ann.uri, {config::Permission::kRead}, ""}};
  Session& reader = Connect({.certified = ann, .needs_identity = true});
  EXPECT_THAT(Say(reader, "XPENDING s g"), StartsWith("*4"));
  for (const char* line : {"XREADGROUP GROUP g streams NOACK STREAMS s >", "XACK s g 1",
                           "XGROUP DESTROY s g", "XCLAIM s g c 0 1", "XAUTOCLAIM s g c 0 -"}) {
    EXPECT_THAT(Say(reader, line), StartsWith("-NOPERM")) << line;
  }
  EXPECT_THAT(ReadNew("streams NOACK"), StartsWith("*1 *2 $1 s *3"));
}

TEST_F(GroupsTest, TheStoredFormNeverChanges) {
  Say("XCLAIM s g c 0 1 FORCE TIME 5 RETRYCOUNT 7");
  const std::string value = backend_.keys.at("s").value;
  const std::string id = "00000000000000010000000000000000";
  const std::string hex = absl::BytesToHexString(value);
  EXPECT_THAT(hex, HasSubstr("ffffffff0403"));
  EXPECT_THAT(hex, HasSubstr("0200000067671800000000000000000000000000000000000000"
                             "ffffffffffffffff08000000720100000067636308000000"));
  EXPECT_THAT(hex,
              EndsWith("1c0000007201000000676f0100000063" + id + "000000001700000072010000006770" +
                       id + "110000000000000000000005000000000000000763"));
  EXPECT_FALSE(collection::DecodeRoot(value + collection::RecordOf({"x", ""})).ok());
  Say("XGROUP DESTROY s g");
  EXPECT_THAT(absl::BytesToHexString(backend_.keys.at("s").value), HasSubstr("ffffffff0401"));
}

TEST_F(GroupsTest, PendingEntriesInPagesOutliveTheEntriesAndMoveWithTheKey) {
  backend_.in_effect.resp.page_bytes = 64;
  backend_.page_cache().SetCapacity(0);
  AddEntries(100);
  ReadNew("ann");
  EXPECT_EQ(Say("XTRIM s MAXLEN 0"), ":103");
  EXPECT_EQ(collection::PagedHeadOf(backend_.keys.at("s").value).value().pages,
            backend_.parts.at("s").size());
  const std::string described = Say("XINFO STREAM s FULL COUNT 0");
  EXPECT_THAT(described, HasSubstr("pel-count :103"));
  EXPECT_EQ(Say("RENAME s t"), "+OK");
  EXPECT_EQ(Say("XINFO STREAM t FULL COUNT 0"), described);
  EXPECT_EQ(Say("XADD t 5 f v"), "$3 5-0");
  EXPECT_EQ(Say("XGROUP DESTROY t g\nXLEN t"), ":1 :1");
  EXPECT_THAT(backend_.parts["t"], IsEmpty());
}

TEST_F(GroupsTest, ABacklogComesInBatchesAndEachFurtherCommandReadsFewPages) {
  backend_.page_cache().SetCapacity(0);
  AddEntries(10'100);
  EXPECT_EQ(ReadNew("ann").substr(0, 18), "*1 *2 $1 s *10000 ");
  ASSERT_GT(backend_.parts.at("s").size(), 600U);
  size_t pages = 0;
  backend_.before = [&pages](const node::Operation& operation) {
    if (const auto* get = std::get_if<node::GetParts>(&operation)) pages += get->numbers.size();
    return std::optional<Refusal>();
  };
  for (const char* line :
       {"XREADGROUP GROUP g bob COUNT 1 STREAMS s >", "XREADGROUP GROUP g bob STREAMS s 0",
        "XACK s g 4-5000", "XAUTOCLAIM s g bob 0 4-7000 COUNT 1", "XPENDING s g",
        "XPENDING s g - + 9 bob", "XINFO GROUPS s", "XGROUP DELCONSUMER s g bob",
        "XGROUP DESTROY s g"}) {
    pages = 0;
    EXPECT_NE(Say(line).at(0), '-') << line;
    EXPECT_GT(pages, 0U) << line;
    EXPECT_LT(pages, 150U) << line;
  }
  backend_.before = nullptr;
}

TEST_F(GroupsTest, AStreamThatMustStayOneValueDeliversWhatFits) {
  backend_.allows_parts = false;
  backend_.in_effect.limits.max_value_bytes = 4096;
  AddEntries(100);
  EXPECT_THAT(ReadNew("ann"), StartsWith("*1 *2 $1 s *4 "));
  ReadNew("ann");
  EXPECT_THAT(ReadNew("ann"), HasSubstr("limits.large_collections"));
  EXPECT_EQ(Say("XACK s g 1 2 3"), ":3");
  EXPECT_THAT(ReadNew("ann"), StartsWith("*1"));
}

}  // namespace
}  // namespace kvd::resp
