// Restores into a cluster that is in use. Its backup has u:1 to u:3, `other`, and u:1 in
// database 3.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "client/backup/folder.h"
#include "client/client.h"
#include "client/kvctl/cli/ttl.h"
#include "tests/support/files.h"
#include "tests/unit/client/kvctl/run_world.h"

namespace kvd::kvctl {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

class RunRestoreTest : public RunWorld {
 protected:
  RunRestoreTest() {
    for (const char* key : {"u:1", "u:2", "u:3", "other"}) Out({"put", key, "old"});
    Out({"put", "u:1", "old", "--db", "3"});
    Out({"backup", "create", dir_});
  }

  void MakeMistakes() {
    Out({"del", "u:1"});
    for (const char* key : {"u:2", "u:4", "other"}) Out({"put", key, "new"});
  }

  // Returns its file.
  std::string EditLatestManifest(const std::function<void(backup::Manifest&)>& edit) {
    backup::Folder folder(dir_);
    EXPECT_TRUE(folder.Open(backup::Folder::Access::kPrune).ok());
    auto manifest = folder.ReadManifest(folder.backups().back());
    edit(*manifest);
    EXPECT_TRUE(folder.WriteManifest(folder.backups().back(), *manifest).ok());
    return folder.PathOf(folder.backups().back());
  }

  std::string LetLatestEndAt(const std::string& when) {
    return EditLatestManifest([&](backup::Manifest& manifest) {
      manifest.finished_at = *ParseTimestamp(when);
      manifest.started_at = manifest.finished_at - 60'000;
    });
  }

  // The message of a restore that must change nothing.
  std::string RefusalOf(std::vector<std::string> words, ExitCode code = ExitCode::kUsage) {
    const size_t writes = node_.ids().size();
    words.insert(words.begin(), dir_);
    words.insert(words.begin(), "restore");
    EXPECT_EQ(Do(words), code) << console_.err;
    EXPECT_EQ(node_.ids().size(), writes);
    return console_.err;
  }

  const testing::TempFolder temp_;
  std::string dir_ = temp_.path() / "backups";
};

TEST_F(RunRestoreTest, BeforeChoosesTheLatestBackupThatHadEnded) {
  LetLatestEndAt("2020-01-01T12:00:00Z");
  MakeMistakes();
  Out({"backup", "create", dir_});
  const std::string later = LetLatestEndAt("2020-01-01T12:05:00Z");
  EXPECT_THAT(Out({"restore", dir_, "--before", "2020-01-01T12:05:01Z"}), HasSubstr("000002-"));
  Out({"restore", dir_, "--before", "2020-01-01T13:04:30+01:00"});
  EXPECT_THAT(console_.err, HasSubstr("chose 000001-"));
  EXPECT_EQ(Out({"get", "u:1"}), "old");
  testing::WriteWholeFile(later, "damaged");
  EXPECT_THAT(Out({"restore", dir_, "--before", "2020-01-01T12:04:00Z"}), HasSubstr("000001-"));
}

TEST_F(RunRestoreTest, ATimeThatCannotBeMeantIsRefused) {
  EXPECT_THAT(RefusalOf({"--before", "2020-01-01T12:00:00Z"}, ExitCode::kNotFound),
              HasSubstr("000001-"));
  EXPECT_THAT(RefusalOf({"--before", "2020-01-01T12:00:00"}), HasSubstr("the zone"));
  EXPECT_THAT(RefusalOf({"--before", "2999-01-01T12:00:00Z"}), HasSubstr("in the future"));
  RefusalOf({"--before", "2020-01-01T12:00:00Z", "--backup", "x"});
}

TEST_F(RunRestoreTest, ADryRunNamesWhatDiffersAndWritesNothing) {
  MakeMistakes();
  const size_t writes = node_.ids().size();
  EXPECT_THAT(Out({"restore", dir_, "--prefix", "u:", "--exact", "--dry-run"}),
              AllOf(::testing::ContainsRegex("missing +.?u:1.*different +.?u:2.*new +.?u:4"),
                    HasSubstr("1 missing, 1 different, 1 new, 1 equal"),
                    HasSubstr("writes 2 keys and deletes 1")));
  EXPECT_EQ(node_.ids().size(), writes);
  Out({"put", "u:3", "old", "--ttl", "1h"});
  EXPECT_THAT(Out({"restore", dir_, "--dry-run", "-o", "json"}),
              HasSubstr(R"("different":3,"new":1,"would_write":1,"would_delete":0)"));
}

TEST_F(RunRestoreTest, ExactAsksAndThenMakesThePrefixEqualToTheBackup) {
  MakeMistakes();
  EXPECT_THAT(RefusalOf({"--prefix", "u:", "--exact"}), HasSubstr("1 key, deletes 1 key, such as"));
  console_.terminal = true;
  console_.in = "n\n";
  RefusalOf({"--prefix", "u:", "--exact"}, ExitCode::kError);
  console_.terminal = false;
  EXPECT_THAT(Out({"restore", dir_, "--prefix", "u:", "--exact", "-y"}),
              AllOf(HasSubstr("restored 2 keys"), HasSubstr("deleted 1 new, kept 1 equal")));
  EXPECT_EQ(Out({"scan", "u:"}), "u:1\told\nu:2\told\nu:3\told\n");
  EXPECT_EQ(Out({"get", "other"}), "new");
}

TEST_F(RunRestoreTest, ExactFailsIfAKeyChangesMeanwhile) {
  const auto writer = client::Client::Open({.endpoints = {node_.address()}});
  console_.terminal = true;
  console_.in = "y\n";
  console_.on_out = [&] { EXPECT_TRUE(writer->Put("u:3", "during the question").ok()); };
  EXPECT_EQ(Do({"restore", dir_, "--prefix", "u:", "--exact"}), ExitCode::kStillChanging);
}

TEST_F(RunRestoreTest, ExactDeletesAKeyThatHasExpiredInTheBackup) {
  Out({"put", "u:lease", "old", "--ttl", "1h"});
  Out({"put", "u:long", "old", "--ttl", "3h"});
  Out({"backup", "create", dir_});
  Out({"put", "u:lease", "old"});
  node_.AdvanceClock(std::chrono::hours(2));
  EXPECT_THAT(Out({"restore", dir_, "--prefix", "u:l", "--exact", "-y"}),
              HasSubstr("deleted 1 new, kept 1 equal"));
}

TEST_F(RunRestoreTest, ExactRefusesWhatWouldDeleteTooMuch) {
  MakeMistakes();
  EXPECT_THAT(RefusalOf({"--exact", "-y"}), HasSubstr("--confirm CLUSTER"));
  EXPECT_THAT(RefusalOf({"--exact", "-y", "--prefix", ""}), HasSubstr("--confirm CLUSTER"));
  EXPECT_THAT(RefusalOf({"--exact", "-y", "--db", "3"}), HasSubstr("--confirm CLUSTER"));
  RefusalOf({"--exact", "--confirm", "another"});
  EXPECT_THAT(RefusalOf({"--exact", "-y", "--prefix", "u:4"}), HasSubstr("would only delete"));
  EXPECT_THAT(Err(ExitCode::kUsage, {"restore", "-", "--exact"}), HasSubstr("with a folder"));
  dir_ += "-of-some";
  Out({"backup", "create", dir_, "--prefix", "u:", "--db", "0"});
  EXPECT_THAT(RefusalOf({"--exact", "--confirm", "demo"}), HasSubstr("would delete others"));
  EXPECT_THAT(RefusalOf({"--exact", "-y", "--prefix", "u"}), HasSubstr("would delete others"));
}

TEST_F(RunRestoreTest, ADatabaseIsRestoredWithoutTheOthers) {
  MakeMistakes();
  for (const char* key : {"u:1", "u:9"}) Out({"put", key, "new", "--db", "3"});
  Out({"restore", dir_, "--db", "0", "--exact", "--confirm", "demo"});
  EXPECT_EQ(Out({"get", "other"}), "old");
  for (const char* key : {"u:1", "u:9"}) EXPECT_EQ(Out({"get", key, "--db", "3"}), "new");
  MakeMistakes();
  Out({"restore", dir_, "--db", "3", "--exact", "--confirm", "demo"});
  EXPECT_EQ(Out({"scan", "--db", "3"}), "kvd-025eb52877d4:3:u:1\told\n");
  EXPECT_EQ(Out({"get", "u:4"}), "new");
}

TEST_F(RunRestoreTest, IntoWritesBesideTheLiveKeysAndCanBeRunAgain) {
  MakeMistakes();
  Out({"restore", dir_, "--into", "was:"});
  EXPECT_EQ(Out({"get", "was:u:1", "--db", "3"}), "old");
  EXPECT_EQ(Out({"get", "u:2"}), "new");
  Out({"del", "was:u:2"});
  EXPECT_THAT(Out({"restore", dir_, "--into", "was:"}), HasSubstr("restored 1 key "));
  EXPECT_EQ(Out({"get", "was:u:2"}), "old");
}

TEST_F(RunRestoreTest, IntoRefusesAPrefixThatIsInUse) {
  EXPECT_THAT(RefusalOf({"--into", "u:", "-y"}, ExitCode::kNotWritten), HasSubstr("u:1"));
  Out({"put", "was:u:1", "live", "--db", "3"});
  RefusalOf({"--into", "was:"}, ExitCode::kNotWritten);
  RefusalOf({"--into", ""});
  RefusalOf({"--into", "kvd-025eb52877d4:5:"});
  RefusalOf({"--into", "free:", "--overwrite"});
}

TEST_F(RunRestoreTest, ABackupOfAFlushedClusterNamesTheLastOneWithKeys) {
  Out({"del", "--prefix", "", "--confirm", "demo"});
  Out({"backup", "create", dir_});
  EXPECT_THAT(RefusalOf({"--yes"}, ExitCode::kUnsafe), HasSubstr("add --backup 000001-"));
}

TEST_F(RunRestoreTest, ABackupOrACopyLeavesOutAnotherDatabaseOnlyOnRequest) {
  Out({"put", "z", "1", "--db", "1"});
  const client::FakeKvd other({.cluster_id = 7});
  EXPECT_THAT(Err(ExitCode::kUnsafe, {"replicate", "z", "--to", other.address(), "--once"}),
              HasSubstr("once with --db 1"));
  EXPECT_THAT(Err(ExitCode::kUnsafe, {"backup", "create", dir_, "--prefix", "z", "--yes"}),
              HasSubstr("add --db 0"));
  EXPECT_THAT(Out({"backup", "create", dir_, "--prefix", "z", "--db", "0"}),
              HasSubstr("backed up 0 keys"));
  Out({"put", "z", "1"});
  EXPECT_THAT(Err(ExitCode::kUnsafe, {"backup", "create", dir_, "--prefix", "z"}),
              HasSubstr("database 1 has keys"));
  EXPECT_THAT(Out({"backup", "create", dir_, "--prefix", "z", "--db", "0"}),
              HasSubstr("backed up 1 key "));
}

TEST_F(RunRestoreTest, APrefixThatLeavesOutADatabaseIsWarnedOf) {
  Out({"put", "z", "1", "--db", "1"});
  const client::FakeKvd other({.cluster_id = 7});
  std::vector<std::vector<std::string>> lines = {
      {"restore", dir_, "--prefix", "u:"},
      {"backup", "create", "-", "--prefix", "u:"},
      {"compare", "u:", "--to", other.address(), "--lag", "1ms"}};
  for (std::vector<std::string>& words : lines) {
    Do(words);
    EXPECT_THAT(console_.err, HasSubstr("database 3 has keys")) << words[0];
    words.emplace_back("--db=0");
    Do(words);
    EXPECT_THAT(console_.err, ::testing::Not(HasSubstr("database"))) << words[0];
  }
  Out({"backup", "create", dir_, "--prefix", "other"});
  EXPECT_THAT(console_.err, ::testing::Not(HasSubstr("database")));
  EXPECT_THAT(Out({"backup", "create", dir_, "--db", "3"}), HasSubstr("backed up 1 key "));
  EXPECT_THAT(Err(ExitCode::kUsage, {"replicate", "", "--db", "0", "--to", other.address()}),
              HasSubstr("covers all databases"));
  EXPECT_THAT(Err(ExitCode::kUsage, {"promote", "--db", "0"}), HasSubstr("covers all databases"));
}

TEST_F(RunRestoreTest, AClusterWithoutMutualTlsGetsNoKeysThatAPolicyProtected) {
  EXPECT_THAT(RefusalOf({"--access"}), HasSubstr("has no access policy"));
  EditLatestManifest([](backup::Manifest& manifest) { manifest.access.emplace(); });
  EXPECT_THAT(RefusalOf({"--access"}), HasSubstr("could not read it"));
  EXPECT_THAT(RefusalOf({"--yes"}, ExitCode::kUnsafe),
              AllOf(HasSubstr("tls.mode: mutual"), HasSubstr("add --without-access")));
  Out({"restore", dir_, "--without-access"});
}

}  // namespace
}  // namespace kvd::kvctl
