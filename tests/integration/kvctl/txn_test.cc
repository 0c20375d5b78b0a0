// kvctl txn, kvctl get --atomic and backups of one moment, against a real node.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <string>

#include "tests/integration/support/backups.h"
#include "tests/support/cluster.h"

namespace kvd::testing {
namespace {

using ::testing::HasSubstr;

class KvctlTxnTest : public ::testing::Test {
 protected:
  const Cluster cluster_{{.nodes = 1, .partitions = 16}};
  const std::string folder_ = cluster_.folder() / "backups";
};

TEST_F(KvctlTxnTest, WritesAllOrNamesTheKeyWhoseConditionFailed) {
  EXPECT_EQ(cluster_.Kvctl({"txn", "-"}, "put alice 70\nput bob 30\n").out, "OK\n");
  const Finished failed =
      cluster_.Kvctl({"txn", "del alice", "put bob 100 --if-value 31", "-o", "json"});
  EXPECT_EQ(failed.code, 4) << failed;
  EXPECT_THAT(failed.out + failed.err, HasSubstr(R"("failed_key":"bob")"));
  EXPECT_EQ(ContentsOf(cluster_), (KeyValues{{"alice", "70"}, {"bob", "30"}}));
}

TEST_F(KvctlTxnTest, AnIncrementIsAnItemThatFailsAllOthersOnText) {
  EXPECT_EQ(cluster_.Kvctl({"txn", "incr alice", "incr bob -5", "put text a"}).code, 0);
  EXPECT_EQ(cluster_.Kvctl({"batch", "incr alice 2 --if-exists # twice"}).code, 0);
  EXPECT_EQ(cluster_.Kvctl({"txn", "incr alice", "incr text"}).code, 2);
  EXPECT_EQ(cluster_.Kvctl({"txn", "incr alice 1.5"}).code, 2);
  EXPECT_EQ(ContentsOf(cluster_), (KeyValues{{"alice", "3"}, {"bob", "-5"}, {"text", "a"}}));
}

TEST_F(KvctlTxnTest, ABatchOverPartitionsPointsToIt) {
  EXPECT_THAT(cluster_.Kvctl({"batch", "put alice 1", "put bob 2"}).err, HasSubstr("kvctl txn"));
}

TEST_F(KvctlTxnTest, AnAtomicGetPrintsWhatAPlainOneDoes) {
  PutContents(cluster_, {{"alice", "70"}, {"bob", "30"}});
  const Finished plain = cluster_.Kvctl({"get", "bob", "nobody", "alice", "bob"});
  const Finished atomic = cluster_.Kvctl({"get", "--atomic", "bob", "nobody", "alice", "bob"});
  EXPECT_THAT(atomic.out, HasSubstr("70"));
  EXPECT_EQ(atomic.out, plain.out);
  EXPECT_EQ(atomic.code, plain.code);
}

TEST_F(KvctlTxnTest, ABackupTakesACutUnlessToldOtherwise) {
  PutContents(cluster_, {{"carol", "1"}});
  EXPECT_EQ(KvctlJson(cluster_, {"backup", "create", folder_})["cut"], true);
  KvctlJson(cluster_, {"txn", "put alice 70", "put bob 30"});
  EXPECT_EQ(KvctlJson(cluster_, {"backup", "create", folder_, "--no-cut"})["cut"], false);
  EXPECT_EQ(KvctlJson(cluster_, {"backup", "create", folder_})["cut"], true);
  const Cluster target({.nodes = 1, .partitions = 32});
  KvctlJson(target, {"restore", folder_});
  EXPECT_EQ(ContentsOf(target), ContentsOf(cluster_));
}

}  // namespace
}  // namespace kvd::testing
