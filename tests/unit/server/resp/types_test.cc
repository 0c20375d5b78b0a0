// The main commands of each collection, and what is kvd's own about them. tests/redis compares all
// of them with Redis.

#include <set>
#include <sstream>
#include <string>

#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

using TypesTest = Talking;

TEST_F(TypesTest, AListIsEditedByRankAndByValue) {
  EXPECT_EQ(Say("RPUSH l a b a\nLPUSH l y x\nLINSERT l AFTER b c\nLPOS l a RANK -1"),
            ":3 :5 :6 :5");
  EXPECT_EQ(Say("LREM l -1 a\nLSET l -1 d\nLTRIM l 1 -1\nRPOP l 2"), ":1 +OK +OK *2 $1 d $1 b");
  EXPECT_EQ(Say("LMPOP 2 none l LEFT COUNT 9\nEXISTS l"), "*2 $1 l *2 $1 y $1 a :0");
}

TEST_F(TypesTest, ASortedSetHasRangesOfRanksScoresAndNames) {
  EXPECT_EQ(Say("ZADD z 1 a 2 b 3 c\nZADD z GT CH 0 a 4 c\nZREVRANK z a"), ":3 :1 :2");
  EXPECT_EQ(Say("ZRANGE z +inf (1 BYSCORE REV LIMIT 1 5"), "*1 $1 b");
  EXPECT_EQ(Say("ZRANGEBYLEX z (a [c\nZREVRANGE z 0 0"), "*2 $1 b $1 c *1 $1 c");
  EXPECT_EQ(Say("ZREMRANGEBYSCORE z -inf 2\nZMSCORE z b c"), ":2 *2 $-1 $1 4");
}

TEST_F(TypesTest, SetsAndSortedSetsAreCombined) {
  Say("SADD s 10 9 8\nSADD t 9 7\nZADD z 5 9 6 1");
  EXPECT_EQ(Say("SDIFF s t\nSINTER s t\nSUNIONSTORE u s t"), "*2 $1 8 $2 10 *1 $1 9 :4");
  EXPECT_EQ(Say("ZINTER 2 s z WEIGHTS 2 0.5 WITHSCORES"), "*2 $1 9 $3 4.5");
}

TEST_F(TypesTest, Resp3HasDoublesSetsAndMaps) {
  Say("ZADD z 0.1 a 1800000000000000000 b\nSADD s a\nXADD x 1 f v");
  EXPECT_EQ(Say("XREAD STREAMS x 0"), "*1 *2 $1 x *1 *2 $3 1-0 *2 $1 f $1 v");
  Say("HELLO 3");
  EXPECT_EQ(Say("XREAD STREAMS x 0"), "%1 $1 x *1 *2 $3 1-0 *2 $1 f $1 v");
  EXPECT_EQ(Say("ZPOPMIN z 1\nZPOPMIN z"), "*1 *2 $1 a ,0.1 *2 $1 b ,1800000000000000000");
  EXPECT_EQ(Say("SMEMBERS s"), "~1 $1 a");
}

TEST_F(TypesTest, AStreamOutlivesItsEntriesAndItsIdsAscendWhateverTheClockSays) {
  EXPECT_EQ(Say("XADD x * f v"), "$15 1800000000000-0");
  Say("XADD x MAXLEN 0 1900000000000-4 f v");
  EXPECT_EQ(Say("TYPE x\nXLEN x\nXADD x * f v"), "+stream :0 $15 1900000000000-5");
}

TEST_F(TypesTest, AnApproximateTrimLeavesFewSurplusBytes) {
  for (int i = 0; i < 5; ++i) {
    Say("XADD small MAXLEN ~ 2 * f v\nXADD large MAXLEN ~ 2 * f " + std::string(5000, 'v'));
  }
  EXPECT_EQ(Say("XLEN small\nXLEN large"), ":5 :2");
}

TEST_F(TypesTest, SortReadsTheKeysThatItsPatternsName) {
  Say("RPUSH l a b c\nMSET w_a 3 w_b 1 w_c 2\nHSET h_b f B");
  EXPECT_EQ(Say("SORT l BY w_* LIMIT 0 2 GET # GET h_*->f"), "*4 $1 b $1 B $1 c $-1");
}

TEST_F(TypesTest, ABitFieldWrapsSaturatesOrFails) {
  EXPECT_EQ(Say("BITFIELD b SET i5 #1 15 INCRBY i5 5 1 OVERFLOW SAT INCRBY u5 5 99 OVERFLOW FAIL "
                "INCRBY u5 5 1 GET u16 0"),
            "*5 :0 :-16 :31 $-1 :1984");
}

TEST_F(TypesTest, MoveAndCopyTakeAKeyToAnotherDatabaseWithItsExpiryTime) {
  backend_.in_effect.resp.databases = 3;
  Say("SADD s a\nEXPIRE s 50");
  EXPECT_EQ(Say("COPY s s DB 1"), ":1");
  EXPECT_EQ(Say("MOVE s 1\nMOVE s 2\nEXISTS s"), ":0 :1 :0");
  EXPECT_EQ(Say("SELECT 2\nTTL s\nSMEMBERS s"), "+OK :50 *1 $1 a");
  EXPECT_THAT(Say("MOVE s 3"), StartsWith("-ERR DB index is out of range"));
}

TEST_F(TypesTest, ARotationKeepsTheExpiryTimeAndAStoredResultRemovesIt) {
  Say("RPUSH l 1\nEXPIRE l 50");
  EXPECT_EQ(Say("RPOPLPUSH l l"), "$1 1");
  EXPECT_EQ(Say("TTL l\nSORT l STORE l"), ":50 :1");
  EXPECT_EQ(Say("TTL l"), ":-1");
}

TEST_F(TypesTest, ACommandThatChangesNothingWritesNothing) {
  Say("RPUSH l a\nSADD s a\nZADD z 1 a\nXADD x 1 f v\nSETBIT b 0 1");
  for (const char* command : {"LTRIM l 0 5", "LREM l 0 b", "LPOP l 0", "LPUSHX none a", "SADD s a",
                              "SREM s b", "SMOVE s s a", "ZADD z 1 a", "ZREMRANGEBYSCORE z 2 3",
                              "XTRIM x MAXLEN 1", "XDEL x 2", "BITFIELD b SET u1 0 1"}) {
    backend_.served.clear();
    Say(command);
    EXPECT_THAT(backend_.served, ::testing::ElementsAre("get")) << command;
  }
}

TEST_F(TypesTest, ACollectionAtItsLimitTakesNothingAndLosesNothing) {
  Say("RPUSH full a b c\nRPUSH l x");
  backend_.in_effect.limits.max_value_bytes = 40;
  for (const char* command : {"RPUSH l y z", "RPOPLPUSH l full", "SADD new a b", "ZADD new 1 a"}) {
    EXPECT_THAT(Say(command), HasSubstr("limits.max_value_bytes")) << command;
  }
  EXPECT_EQ(Say("LRANGE l 0 -1\nEXISTS new\nLPOP full"), "*1 $1 x :0 $1 a");
}

TEST_F(TypesTest, GarbageIsNamedAndCanBeDeleted) {
  Say("RPUSH l a");
  backend_.Put("l", backend_.keys.at("l").value + "garbage");
  for (const char* command : {"LLEN l", "RPUSH l b", "BLPOP l 0", "SORT l"}) {
    EXPECT_THAT(Say(command), HasSubstr("'l' is no valid collection")) << command;
  }
  EXPECT_EQ(Say("DEL l\nRPUSH l b"), ":1 :1");
}

TEST_F(TypesTest, HugeCountsAndRangesCostNoMoreThanTheCollection) {
  const std::string most = "9223372036854775807";
  Say("RPUSH l a\nSADD s a\nZADD z 1 a");
  EXPECT_THAT(Say("SRANDMEMBER s -99999999999"), HasSubstr("more than 64 MiB"));
  EXPECT_THAT(Say("BITFIELD b SET u8 4294967000 1"), HasSubstr("resp.max_value_bytes"));
  EXPECT_EQ(Say("ZUNION " + most + " z"), "-ERR syntax error");
  EXPECT_EQ(Say("LMPOP " + most + " l LEFT"), "-ERR syntax error");
  for (const char* command : {"LRANGE l -9223372036854775808 ", "LPOP l ", "SPOP s ",
                              "ZRANDMEMBER z ", "ZRANGEBYSCORE z 0 1 LIMIT 0 "}) {
    EXPECT_EQ(Say(command + most), "*1 $1 a") << command;
  }
}

TEST_F(TypesTest, AScanFindsEachLastingMemberOnceWhileOthersAreRemoved) {
  Say("SADD s" + Numbered("m", 300));
  std::multiset<std::string> found;
  int pages = 0;
  for (std::string cursor = "0"; pages == 0 || cursor != "0"; ++pages) {
    std::istringstream reply(Say("SSCAN s " + cursor + " COUNT 30"));
    std::string head;
    std::string name;
    reply >> head >> head >> cursor >> head;
    while (reply >> head >> name) found.insert(name);
    Say("SREM s " + name);
  }
  EXPECT_EQ(pages, 10);
  EXPECT_EQ(found.size(), size_t{300});
  EXPECT_EQ(std::set(found.begin(), found.end()).size(), size_t{300});
}

TEST_F(TypesTest, ASmallChangeOfALargeCollectionIsASmallWrite) {
  backend_.allows_parts = false;
  Say("HSET h" + Numbered("f", 2000) + "\nZADD z" + Numbered("", 2000));
  Say("RPUSH l" + Numbered("e", 1000) + "\nSADD s" + Numbered("m", 1000));
  size_t written = 0;
  backend_.before = [&](const node::Operation& operation) {
    for (const node::KeyWrite& write : WritesOf(operation)) written += write.value.size();
    return std::nullopt;
  };
  for (const char* command :
       {"HSET h f10 x f900 y", "ZADD z 1500 7", "RPOPLPUSH l l", "SPOP s 2"}) {
    written = 0;
    Say(command);
    EXPECT_THAT(written, ::testing::AllOf(::testing::Gt(0U), ::testing::Lt(400U))) << command;
  }
}

TEST_F(TypesTest, ACommandOnALargeHashCostsOnlyItsOwnField) {
  Say("HSET h large " + std::string(60'000, 'v'));
  std::string multi = "MULTI";
  for (int i = 0; i < 1500; ++i) multi += "\nHINCRBY h n 1";
  EXPECT_THAT(Say(multi + "\nEXEC"), EndsWith(":1499 :1500"));
}

}  // namespace
}  // namespace kvd::resp
