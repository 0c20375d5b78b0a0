// The disk of n1 changes one bit of the value of "key".

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "tests/integration/support/traffic.h"
#include "tests/support/binaries.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"
#include "tests/support/noise.h"

namespace kvd::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

class DamageTest : public ::testing::Test {
 protected:
  // What the node reads to start stands before and behind a partition's keys: in other blocks, if
  // there are more keys on either side.
  void PutKeys(const Cluster& cluster) const {
    const client::Client client = cluster.ClientOf(1);
    for (int i = 0; i < 100; ++i) {
      for (const char* side : {"a", "z"}) {
        ASSERT_TRUE(client.Put(side + std::to_string(i), value_.substr(0, 10'000)).ok());
      }
    }
    ASSERT_TRUE(client.Put("key", value_).ok());
    ASSERT_TRUE(client.Put("other", "v").ok());
    ASSERT_TRUE(Eventually([&] { return HasTheValue(cluster); }));
  }

  // In the store of n1.
  [[nodiscard]] bool HasTheValue(const Cluster& cluster) const {
    const auto get = cluster.ClientOf(1).Get("key", {.consistency = client::Consistency::kStale});
    return get.ok() && get->served.hops == 0 && get->entry && get->entry->value == value_;
  }

  void RestartWithDamage(Cluster& cluster) const {
    EXPECT_EQ(cluster.Stop(1), 0);
    bool found = false;
    for (const auto& file : std::filesystem::directory_iterator(cluster.data_dir(1) / "data")) {
      if (file.path().extension() != ".sst") continue;
      std::string bytes = ReadWholeFile(file.path());
      const size_t at = bytes.find(value_.substr(50'000, 100));
      if (at == std::string::npos) continue;
      found = true;
      bytes[at] = static_cast<char>(bytes[at] ^ 1);
      WriteWholeFile(file.path(), bytes);
    }
    EXPECT_TRUE(found) << "the value is in no file of the data";
    cluster.Start(1);
    cluster.AwaitReady();
  }

  const std::string value_ = NoiseOf(1, 100'000);  // Several blocks.
};

TEST_F(DamageTest, WithoutAnotherReplicaWhatNeedsTheValueFailsAndTheRestIsServed) {
  Cluster cluster({.nodes = 1, .partitions = 16});
  PutKeys(cluster);
  RestartWithDamage(cluster);
  const Finished get = cluster.Kvctl({"get", "key", "-o", "json"});
  EXPECT_EQ(get.code, 11) << get;
  EXPECT_THAT(get.err, HasSubstr("\"reason\":\"DATA_DAMAGED\""));
  const Finished backup = cluster.Kvctl({"backup", "create", cluster.folder() / "backup"});
  EXPECT_EQ(backup.code, 11) << backup;
  EXPECT_EQ(cluster.Kvctl({"get", "other"}).out, "v");
  EXPECT_THAT(cluster.Kvctl({"status"}).out, HasSubstr("the data of n1 is damaged"));
}

TEST_F(DamageTest, RecoverKeepsEveryReadableKeyOfALoneNodeAndListsTheRest) {
  Cluster cluster({.nodes = 1, .partitions = 16});
  PutKeys(cluster);
  RestartWithDamage(cluster);
  EXPECT_EQ(cluster.Kvctl({"verify"}).code, 11);
  ASSERT_TRUE(cluster.ClientOf(1).Put("other", "only in the log").ok());
  cluster.Kill(1);
  Process::Options recover{.command = {KvdBinary(), "recover", "-d", cluster.data_dir(1)}};
  EXPECT_THAT(RunToEnd(recover).err, HasSubstr("--unreadable"));

  recover.command.emplace_back("--unreadable");
  const Finished listed = RunToEnd(recover);
  EXPECT_EQ(listed.code, 10) << listed;
  EXPECT_THAT(listed.out, HasSubstr("are lost: 1\n  \"key\"\n"));
  EXPECT_FALSE(std::filesystem::exists(cluster.data_dir(1) / "data.new"));

  recover.command.emplace_back("--accept-data-loss");
  ASSERT_EQ(RunToEnd(recover).code, 0);
  EXPECT_TRUE(std::filesystem::exists(cluster.data_dir(1) / "data.damaged/CURRENT"));
  cluster.Start(1);
  cluster.AwaitReady();
  EXPECT_EQ(cluster.Kvctl({"get", "other"}).out, "only in the log");
  EXPECT_EQ(cluster.Kvctl({"count"}).out, "201\n");
  EXPECT_EQ(cluster.Kvctl({"verify"}).code, 0);
}

TEST(StartupFilesTest, VerifyFindsDamageWhileABackupCanStillBeMade) {
  for (const char* name : {"IDENTITY", "TOPOLOGY", "data/CURRENT", "log/0000000001.segment"}) {
    SCOPED_TRACE(name);
    Cluster cluster({.nodes = 1, .partitions = 16});
    ASSERT_TRUE(cluster.ClientOf(1).Put("key", "v").ok());
    EXPECT_EQ(cluster.Kvctl({"verify"}).code, 0);
    std::fstream(cluster.data_dir(1) / name).seekp(4) << "XXXX";
    EXPECT_EQ(cluster.Kvctl({"verify"}).code, 11);
    EXPECT_EQ(cluster.Kvctl({"backup", "create", cluster.folder() / "backup"}).code, 0);
  }
}

TEST_F(DamageTest, WithThreeReplicasNobodyNoticesAndTheNodeCopiesItsDataAnew) {
  Cluster cluster({.partitions = 16});
  PutKeys(cluster);
  RestartWithDamage(cluster);
  Traffic traffic(cluster, /*clients=*/2);
  EXPECT_TRUE(Eventually([&] {
    const auto get = cluster.ClientOf(1).Get("key", {.consistency = client::Consistency::kStale});
    EXPECT_TRUE(get.ok() && get->entry->value == value_);
    return cluster.log(1).find("the data is damaged") != std::string::npos;
  }));
  ASSERT_TRUE(Eventually([&] { return std::filesystem::exists(cluster.data_dir(1) / "DAMAGED"); }));
  traffic.Await(kAWhile);
  traffic.Stop();

  ASSERT_TRUE(Eventually(2 * kTimeout, [&] {
    return cluster.log(1).find("the damaged data is deleted") != std::string::npos;
  }));
  EXPECT_FALSE(std::filesystem::exists(cluster.data_dir(1) / "DAMAGED"));
  EXPECT_TRUE(Eventually([&] { return HasTheValue(cluster); }));
  traffic.ExpectNothingLost(cluster.ClientOf(1));
  EXPECT_THAT(traffic.anomalies(), IsEmpty());
  EXPECT_THAT(traffic.failures(), IsEmpty());
}

TEST_F(DamageTest, ANodeThatCannotApplyAWriteKeepsItsDataAndItsVoteWhileAnotherIsDown) {
  Cluster cluster({.partitions = 16});
  PutKeys(cluster);
  RestartWithDamage(cluster);
  cluster.Kill(3);
  (void)cluster.KvctlAt(2, {"put", "key", "new", "--if-value", "old", "--timeout", "5s"});
  EXPECT_TRUE(Eventually([&] {
    return cluster.Kvctl({"status"}).out.find("anew yet: n3 is not up") != std::string::npos;
  }));
  EXPECT_TRUE(cluster.ClientOf(1).Put("key", "newer").ok());
  EXPECT_EQ(cluster.Kvctl({"get", "key"}).out, "newer");
  EXPECT_FALSE(std::filesystem::exists(cluster.data_dir(1) / "DAMAGED"));
}

}  // namespace
}  // namespace kvd::testing
