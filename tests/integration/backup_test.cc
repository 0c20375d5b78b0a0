// kvctl backup and kvctl restore, against real nodes.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <csignal>
#include <filesystem>
#include <string>
#include <vector>

#include "tests/integration/support/backups.h"
#include "tests/support/authority.h"
#include "tests/support/binaries.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"
#include "tests/support/noise.h"
#include "tests/support/small_disk.h"

namespace kvd::testing {
namespace {

using ::testing::HasSubstr;

class BackupTest : public ::testing::Test {
 protected:
  static Cluster::Options OneNode() { return {.nodes = 1, .partitions = 16}; }

  // Gives every `step`-th of 1000 keys a new value of 1 KB.
  void Change(int step) {
    KeyValues changes;
    for (int i = 0; i < 1000; i += step) {
      const std::string key = fmt::format("user:{}", i);
      contents_[key] = changes[key] = NoiseOf(++values_, 1000);
    }
    PutContents(source_, changes);
  }

  nlohmann::json BackUp() const { return KvctlJson(source_, {"backup", "create", backups_}); }

  void ExpectRestorable() const {
    const Cluster target(OneNode());
    KvctlJson(target, {"restore", backups_});
    EXPECT_TRUE(ContentsOf(target) == contents_);
  }

  [[nodiscard]] bool HasCheckpoint() const {
    if (!std::filesystem::exists(backups_)) return false;
    for (const auto& file : std::filesystem::directory_iterator(backups_)) {
      if (file.path().extension() == ".unfinished") return true;
    }
    return false;
  }

  const Cluster source_{OneNode()};
  const std::string backups_ = source_.folder() / "backups";
  KeyValues contents_;
  uint64_t values_ = 0;
};

TEST_F(BackupTest, AfterAHundredthChangedABackupCostsLessThanATenthAndNeedsNoOtherOne) {
  Change(1);
  BackUp();
  const uint64_t first = BytesBelow(backups_);
  Change(100);
  ASSERT_TRUE(source_.ClientOf(1).Delete("user:1").ok());
  contents_.erase("user:1");
  BackUp();
  EXPECT_LT(BytesBelow(backups_) - first, first / 10);

  EXPECT_EQ(KvctlJson(source_, {"backup", "prune", backups_, "--keep", "1"})["removed"], 1);
  ExpectRestorable();
  using std::filesystem::perms;
  for (const auto& file : std::filesystem::recursive_directory_iterator(backups_)) {
    EXPECT_EQ(file.status().permissions() & ~perms::owner_all, perms::none) << file;
  }
}

TEST_F(BackupTest, AFrequentBackupReadsOnlyThePartitionThatHasChanged) {
  const Cluster three(Cluster::Options{.nodes = 3, .partitions = 16});
  for (int i = 0; i < 200; ++i) contents_[fmt::format("user:{}", i)] = "value";
  PutContents(three, contents_);
  const std::vector<std::string> back_up = {"backup", "create", backups_, "--frequent"};
  EXPECT_EQ(KvctlJson(three, back_up)["skipped_partitions"], 0);
  // A partition is also read if its owner has changed.
  EXPECT_TRUE(Eventually([&] {
    EXPECT_TRUE(three.ClientOf(1).Delete(contents_.begin()->first).ok());
    contents_.erase(contents_.begin());
    return KvctlJson(three, back_up)["skipped_partitions"] == 15;
  }));
  EXPECT_EQ(KvctlJson(three, {"backup", "prune", backups_, "--keep-daily", "1"})["kept"], 1);
  ExpectRestorable();
}

TEST_F(BackupTest, AKilledBackupIsResumedAndThenHasWhatWasWrittenSince) {
  Change(1);
  Process kvctl(KvctlCommand({"-e", source_.endpoints(), "backup", "create", backups_, "--rate",
                              "20KiB", "--timeout", "0"}));
  ASSERT_TRUE(Eventually([&] { return HasCheckpoint(); })) << kvctl.err();
  kvctl.Signal(SIGKILL);
  ASSERT_EQ(kvctl.Wait(kTimeout), 128 + SIGKILL);
  EXPECT_EQ(source_.Kvctl({"restore", backups_}).code, 3);

  Change(10);
  EXPECT_GT(BackUp()["resumed_partitions"], 0);
  ExpectRestorable();
}

TEST_F(BackupTest, APipeCopiesOneClusterIntoAnother) {
  contents_ = {{std::string("\0\xff\n", 3), ""}, {"largest", NoiseOf(0, 1U << 20U)}};
  PutContents(source_, contents_);
  Change(10);
  const Cluster target({.nodes = 1, .partitions = 32});
  const Finished piped =
      RunToEnd({.command = {"/bin/bash", "-o", "pipefail", "-c",
                            R"("$0" -e "$1" backup create - | "$0" -e "$2" restore -)",
                            KvctlBinary(), source_.endpoints(), target.endpoints()}});
  ASSERT_EQ(piped.code, 0) << piped;
  EXPECT_TRUE(ContentsOf(target) == contents_);
}

TEST_F(BackupTest, AKeyKeepsItsEndAndIsLeftOutAfterIt) {
  using client::Expiry;
  const client::Client writer = source_.ClientOf(1);
  ASSERT_TRUE(writer.Put("lasting", "1").ok());
  ASSERT_TRUE(writer.Put("long", "2", {.expiry = Expiry::Ttl(std::chrono::hours(1))}).ok());
  // The TTL grows until it outlasts a backup on this machine.
  std::chrono::milliseconds ttl(250);
  ASSERT_TRUE(Eventually([&] {
    ttl *= 2;
    return writer.Put("short", "3", {.expiry = Expiry::Ttl(ttl)}).ok() && BackUp()["keys"] == 3;
  }));
  ASSERT_TRUE(Eventually([&] { return !writer.Get("short")->entry; }));

  const Cluster target(OneNode());
  EXPECT_EQ(KvctlJson(target, {"restore", backups_})["expired"], 1);
  EXPECT_EQ(ContentsOf(target), (KeyValues{{"lasting", "1"}, {"long", "2"}}));
  const client::Client reader = target.ClientOf(1);
  EXPECT_FALSE(reader.Get("lasting")->expires);
  EXPECT_EQ(reader.Get("long")->expires.value().at, writer.Get("long")->expires.value().at);
}

TEST_F(BackupTest, NoOldVersionReturnsInANewCluster) {
  ASSERT_TRUE(source_.ClientOf(1).Put("key", "backed up").ok());
  BackUp();
  const Version lost = source_.ClientOf(1).Put("key", "lost")->version;
  const Cluster target(OneNode());
  EXPECT_EQ(KvctlJson(target, {"restore", backups_})["versions_may_repeat"], false);
  EXPECT_GT(target.ClientOf(1).Get("key")->entry.value().version, lost);
}

TEST_F(BackupTest, AnOlderClusterIsRefusedAndOneWithTheFirstIndexOfThePlanIsNot) {
  const Cluster newer(OneNode());
  const Version backed_up = newer.ClientOf(1).Put("key", "backed up")->version;
  KvctlJson(newer, {"backup", "create", backups_});
  EXPECT_EQ(source_.Kvctl({"restore", backups_}).code, 10);

  Cluster target({.nodes = 1, .partitions = 16, .start = false});
  const uint64_t first_index = KvctlJson(target, {"restore", backups_, "--plan"}).at("first_index");
  std::string file = ReadWholeFile(target.file());
  file.insert(file.find("partitions:"), fmt::format("first_index: {}, ", first_index));
  WriteWholeFile(target.file(), file);
  target.StartAll();
  target.AwaitReady();
  EXPECT_EQ(KvctlJson(target, {"restore", backups_})["versions_may_repeat"], false);
  EXPECT_GT(first_index, backed_up);
  EXPECT_GT(target.ClientOf(1).Get("key")->entry.value().version, first_index);
}

TEST_F(BackupTest, ADiskThatFillsHalfwayCostsNoEarlierBackup) {
  if (const std::string why = SmallDisk::WhyNone(); !why.empty()) GTEST_SKIP() << why;
  const SmallDisk disk(backups_, 7'500'000);
  Change(10);
  BackUp();
  const uint64_t before = BytesBelow(backups_);
  // All in one partition, so that no estimate from the others foresees them.
  for (uint64_t i = 0; i < 8; ++i) {
    ASSERT_TRUE(source_.ClientOf(1).Put(fmt::format("{{large}}{}", i), NoiseOf(i, 1'000'000)).ok());
  }
  const Finished refused = source_.Kvctl({"backup", "create", backups_, "--timeout", "0"});
  EXPECT_EQ(refused.code, 9) << refused;
  EXPECT_GT(BytesBelow(backups_), before + 1'000'000);
  ExpectRestorable();
}

TEST(BackupRightsTest, ABackupNeedsToReadItsWholePrefixAndARestoreToWrite) {
  const TempFolder folder;
  const Authority authority(folder.path());
  authority.Issue("node", "n1", "IP:127.0.0.1");
  authority.Issue("admin", "root");
  authority.Issue("client", "backup");
  const std::string settings = fmt::format(
      "tls: {{ mode: mutual, ca_file: {}, cert_file: {}, key_file: {} }}\n"
      "auth:\n  rules:\n"
      "    - {{ identity: 'kvd://demo/client/backup', allow: [read], prefix: 'shop/' }}\n"
      "    - {{ identity: 'kvd://demo/admin/*', allow: [read, write, admin] }}\n",
      authority.ca(), authority.certificate("n1"), authority.key("n1"));
  const client::Tls root{authority.ca(), authority.certificate("root"), authority.key("root")};
  const Cluster cluster({.nodes = 1, .partitions = 16, .settings = settings, .tls = root});
  PutContents(cluster, {{"shop/cart", "book"}, {"salary", "secret"}});

  const std::string backups = folder.path() / "backups";
  const auto as_client = [&](std::vector<std::string> words) {
    words.insert(words.end(),
                 {"--cert", authority.certificate("backup"), "--key", authority.key("backup")});
    return cluster.Kvctl(words).code;
  };
  EXPECT_EQ(as_client({"backup", "create", backups}), 8);
  EXPECT_EQ(as_client({"backup", "create", backups, "--prefix", "s"}), 8);
  EXPECT_EQ(BytesBelow(backups), 0U);
  EXPECT_EQ(as_client({"backup", "create", backups, "--prefix", "shop/"}), 0);
  EXPECT_EQ(KvctlJson(cluster, {"backup", "list", backups})["keys"], 1);
  EXPECT_EQ(as_client({"restore", backups, "--overwrite"}), 8);
}

}  // namespace
}  // namespace kvd::testing
