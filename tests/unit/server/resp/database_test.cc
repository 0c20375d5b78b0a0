// Several databases. Database 0 has keys on both sides of the reserved names.

#include "common/reserved_keys.h"
#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class SelectTest : public Talking {
 protected:
  SelectTest() { Say("MSET a 0 z 0 \"\" 0\nSELECT 1\nSET a 1\nSELECT 10\nSET b 10\nSELECT 0"); }

  void Fill(uint32_t database, int keys) {
    for (int i = 0; i < keys; ++i) backend_.Put(KeyInDatabase(database, std::to_string(i)), "");
  }
};

TEST_F(SelectTest, WalksSeeOnlyTheirDatabaseAndNoPrefix) {
  EXPECT_EQ(Say("KEYS *\nDBSIZE\nKEYS kvd*"), "*3 $1 a $0  $1 z :3 *0");
  EXPECT_EQ(Say("SELECT 1\nKEYS a*\nSCAN 0\nRANDOMKEY\nDBSIZE"),
            "+OK *1 $1 a *2 $1 0 *1 $1 a $1 a :1");
}

TEST_F(SelectTest, DatabaseZeroStepsOverALargeOne) {
  Fill(1, 13500);
  backend_.served.clear();
  EXPECT_THAT(Say("KEYS *"), StartsWith("*3 "));
  EXPECT_THAT(backend_.served, ::testing::ElementsAre("scan", "snapshot", "scan", "scan", "drop"));
  backend_.served.clear();
  EXPECT_EQ(Say("DBSIZE"), ":3");
  EXPECT_EQ(backend_.served.size(), 6U) << "no partition is asked by itself";
  EXPECT_THAT(Say("SCAN 0"), StartsWith("*2 $1 0 *3 "));
  EXPECT_EQ(Say("DBSIZE\nFLUSHDB\nDBSIZE\nSELECT 1\nDBSIZE"), ":3 +OK :0 +OK :13501");
}

TEST_F(SelectTest, OnlyFlushAllTouchesOtherDatabases) {
  Say("SELECT 1\nFLUSHDB");
  EXPECT_EQ(backend_.keys.size(), 4U);
  Say("FLUSHALL");
  EXPECT_TRUE(backend_.keys.empty());
}

TEST_F(SelectTest, QueuedSelectCountsOnlyIfItsTransactionRuns) {
  EXPECT_THAT(Say("MULTI\nSELECT 1\nDISCARD\nGET a"), EndsWith("$1 0"));
  EXPECT_THAT(Say("WATCH a\nMULTI\nSELECT 1\nEXEC\nGET a"), EndsWith("began in $1 0"));
  EXPECT_THAT(Say("MULTI\nGET a\nSELECT 1\nGET a\nEXEC\nGET a"), EndsWith("*3 $1 0 +OK $1 1 $1 1"));
  EXPECT_EQ(Say("RESET\nGET a"), "+RESET $1 0");
}

TEST_F(SelectTest, WatchRemembersItsDatabase) {
  EXPECT_THAT(Say("SELECT 1\nWATCH a\nSELECT 0\nSET a x\nMULTI\nEXEC"), EndsWith("*0"));
  EXPECT_THAT(Say("SELECT 1\nWATCH a\nSET a x\nSELECT 0\nMULTI\nEXEC"), EndsWith("*-1"));
  EXPECT_THAT(Say("WATCH " + KeyInDatabase(1, "a")), StartsWith("-ERR"));
}

TEST_F(SelectTest, RefusedSelectKeepsTheDatabaseAndProtectsIt) {
  EXPECT_THAT(Say("SELECT 1\nSELECT 16\nGET a"), EndsWith("$1 1"));
  EXPECT_THAT(Say("FLUSHDB"), HasSubstr("may not flush"));
  backend_.knows_cluster = false;
  EXPECT_THAT(Say("SELECT 2"), EndsWith("(NODE_JOINING)"));
}

}  // namespace
}  // namespace kvd::resp
