// Commands on a folder whose backups have a history: other times, fewer keys, or damage.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "client/backup/folder.h"
#include "client/kvctl/backup/commands.h"
#include "client/kvctl/cli/ttl.h"
#include "tests/support/files.h"
#include "tests/unit/client/kvctl/run_world.h"

namespace kvd::kvctl {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

class RunFolderTest : public RunWorld {
 protected:
  // Returns its name.
  std::string BackUp() {
    return nlohmann::json::parse(Out({"backup", "create", dir_, "-o", "json"}))["name"];
  }

  void BackUpAt(const std::vector<std::string>& times) {
    for (const std::string& time : times) {
      const backup::ManifestId id{BackUp()};
      backup::Folder folder(dir_);
      backup::Manifest manifest = folder.ReadManifest(id).value();
      manifest.started_at = manifest.finished_at = ParseTimestamp(time).value();
      ASSERT_EQ(folder.WriteManifest(id, manifest), OkStatus());
    }
  }

  // 40 keys for each group.
  void PutGroups(const std::string& groups) {
    for (const char group : groups) {
      for (int i = 0; i < 40; ++i) {
        console_.in += nlohmann::json{{"key", group + std::to_string(i)}, {"value", "v"}}.dump();
        console_.in += "\n";
      }
    }
    Out({"import", "-"});
  }

  std::string BackUpWithout(const std::string& groups) {
    for (const char group : groups) Out({"del", "--prefix", std::string(1, group), "--yes"});
    return BackUp();
  }

  const testing::TempFolder temp_;
  const std::string dir_ = temp_.path() / "backups";
};

TEST(BackupAgeTest, HasMinutesAndMonths) {
  EXPECT_EQ(ParseAge("90min").value(), std::chrono::minutes(90));
  EXPECT_EQ(ParseAge("90mins").value(), std::chrono::minutes(90));
  EXPECT_EQ(ParseAge("1w2mo3d").value(), std::chrono::days(72));
  for (const char* text : {"mo", "6", "6mos", "-1mo", "2000mo"}) EXPECT_FALSE(ParseAge(text).ok());
}

TEST_F(RunFolderTest, ADryRunOfPruneNamesWhatWouldGo) {
  const std::string first = BackUp();
  BackUp();
  EXPECT_THAT(Out({"backup", "prune", dir_, "--keep", "1", "--dry-run"}),
              AllOf(HasSubstr("deletes 1 backup"), HasSubstr("delete     " + first)));
  EXPECT_THAT(Out({"backup", "prune", dir_, "--keep", "1", "--dry-run", "-o", "json"}),
              AllOf(HasSubstr(R"("would_remove":[")" + first), HasSubstr(R"("deletes":1)")));
  EXPECT_THAT(Out({"backup", "prune", dir_, "--keep", "1"}), HasSubstr("removed 1"));
}

TEST_F(RunFolderTest, ABareMKeepsTheOlderBackupsThatMonthsWouldKeep) {
  BackUpAt({"2019-01-01T12:00:00Z", "2020-01-01T12:00:00Z", "2020-01-09T12:00:05Z",
            "2020-01-10T11:00:00Z", "2020-01-10T12:00:00Z"});
  const auto plan = [&](const std::string& age) {
    return Out({"backup", "prune", dir_, "--keep-within", age, "--dry-run"});
  };
  for (const char* minutes : {"6min", "25m", "0h6m", "6m30s"}) {
    EXPECT_THAT(plan(minutes), HasSubstr("deletes 4")) << minutes;
    EXPECT_EQ(console_.err, "");
  }
  EXPECT_THAT(plan("6mo"), HasSubstr("deletes 1"));
  EXPECT_THAT(plan("1y6m"), HasSubstr("changes no backup"));
  console_.terminal = true;  // Nobody answers there.
  console_.columns = 200;
  EXPECT_THAT(Out({"backup", "prune", dir_, "--keep-within", "6m"}), HasSubstr("removed 2"));
  EXPECT_THAT(console_.err, HasSubstr("write min or mo"));
}

TEST_F(RunFolderTest, ADailyScriptThatMeansMinutesRemovesYesterdaysBackup) {
  BackUpAt({"2020-01-09T12:00:00Z", "2020-01-10T12:00:05Z"});
  EXPECT_THAT(Out({"backup", "prune", dir_, "--keep-within", "6m"}), HasSubstr("removed 1"));
}

TEST_F(RunFolderTest, AfterMonthsWithoutABackupPruneOnlyWarns) {
  BackUpAt({"2020-01-01T12:00:00Z", "2020-01-02T12:00:00Z", "2020-06-01T12:00:00Z"});
  EXPECT_THAT(Out({"backup", "prune", dir_, "--keep-within", "7d"}), HasSubstr("removed 0"));
  EXPECT_THAT(console_.err, HasSubstr("check the clocks"));
  EXPECT_THAT(Out({"backup", "prune", dir_, "--keep", "1"}), HasSubstr("removed 2"));
  EXPECT_EQ(console_.err, "");
}

TEST_F(RunFolderTest, AnyBackupWarnsOfAClockThatIsFarFromTheClusters) {
  node_.AdvanceClock(std::chrono::years(100));
  BackUp();
  EXPECT_THAT(console_.err, HasSubstr("CLOCKS_APART"));
}

TEST_F(RunFolderTest, BeforeTakesTheTimesThatPeopleHaveAtHand) {
  BackUpAt({"2020-01-01T12:00:00Z", "2020-01-01T12:10:00Z"});
  const std::string third = BackUp();
  EXPECT_THAT(Out({"backup", "list", dir_}), HasSubstr("  2020-01-01T12:10:00Z\n"));
  for (const char* time : {"2020-01-01T12:05Z", "2020-01-01 13:05+01:00", "2020-01-01 12:05 UTC",
                           "20200101T120500Z", "000009-20200101T120500Z"}) {
    EXPECT_THAT(Out({"restore", dir_, "--plan", "--before", time}), HasSubstr("000001-")) << time;
  }
  EXPECT_THAT(Out({"restore", dir_, "--plan", "--before", "10m ago"}), HasSubstr("000002-"));
  EXPECT_THAT(Out({"restore", dir_, "--plan", "--before", BackUp()}), HasSubstr(third));
  for (const char* time : {"2020-01-01T12:05", "10 ago", "-", "", "2020011T120500Z",
                           "20200230T120500Z", "1-infinite-past"}) {
    Err(ExitCode::kUsage, {"restore", dir_, "--before", time});
  }
}

TEST_F(RunFolderTest, ARestoreNamesTheWholeBackupBeforeAMassDeletion) {
  PutGroups("abcde");
  const std::string whole = BackUp();
  const std::string during = BackUpWithout("ab");
  const auto warnings_of = [&](const std::string& name) {
    Out({"restore", dir_, "--backup", name, "--dry-run"});
    return console_.err;
  };
  const auto names_whole = HasSubstr("--backup " + whole);
  EXPECT_THAT(warnings_of(during), AllOf(HasSubstr("during a mass deletion"), names_whole));
  const std::string after = BackUpWithout("cd");
  BackUp();
  EXPECT_THAT(warnings_of(during), AllOf(HasSubstr("during a mass deletion"), names_whole));
  EXPECT_THAT(warnings_of(after), AllOf(HasSubstr("far fewer keys"), names_whole));
  EXPECT_EQ(warnings_of(whole), "");
}

TEST_F(RunFolderTest, ABackupFromAfterAMassDeletionIsRestoredOnlyByName) {
  PutGroups("abcde");
  const std::string whole = BackUp();
  BackUpWithout("abcd");
  const std::string latest = BackUp();
  const size_t writes = node_.ids().size();
  EXPECT_THAT(Err(ExitCode::kUnsafe, {"restore", dir_, "--exact", "--confirm", "demo", "--yes"}),
              AllOf(HasSubstr("--backup " + whole), HasSubstr("--backup " + latest)));
  EXPECT_EQ(Do({"restore", dir_, "--before", latest}), ExitCode::kUnsafe);
  EXPECT_EQ(node_.ids().size(), writes);
  Out({"restore", dir_, "--backup", latest});
  Out({"restore", dir_, "--backup", whole});
}

TEST_F(RunFolderTest, ARestoreOfAPrefixIsJudgedByThatPrefixAlone) {
  PutGroups("abcde");
  const std::string whole = BackUp();
  Out({"del", "--prefix", "b1", "--yes"});
  Out({"del", "--prefix", "b2", "--yes"});
  const std::string latest = BackUpWithout("cde");
  Out({"restore", dir_, "--prefix", "a"});
  const std::string refusal = Err(ExitCode::kUnsafe, {"restore", dir_, "--prefix", "b"});
  EXPECT_THAT(refusal, HasSubstr("it has 18 keys to restore, and " + whole + " has 40"));
  EXPECT_LT(refusal.find("--backup " + latest), refusal.find("--backup " + whole));
}

TEST_F(RunFolderTest, SkipDamagedRestoresWhatIsSoundAndIsNoSuccess) {
  Out({"put", "lost", "1"});
  const backup::ManifestId first{BackUp()};
  Out({"put", "sound", "2"});
  BackUp();
  Out({"restore", dir_, "--skip-damaged"});
  const backup::Folder folder(dir_);
  const backup::Manifest manifest = folder.ReadManifest(first).value();
  for (const backup::PartitionRecord& partition : manifest.partitions) {
    for (const backup::Digest& list : partition.key_lists) {
      std::filesystem::remove(folder.PathOf(folder.ReadKeyList(list).value().pieces[0].digest));
    }
  }
  for (const char* key : {"lost", "sound"}) Out({"del", key});
  EXPECT_EQ(Do({"restore", dir_, "--skip-damaged"}), ExitCode::kDamaged);
  EXPECT_THAT(console_.err,
              AllOf(HasSubstr("lost"), HasSubstr(": missing"), Not(HasSubstr("sound"))));
  EXPECT_EQ(Out({"scan"}), "sound\t2\n");
  Out({"restore", dir_, "--skip-damaged", "--prefix", "s"});
  Err(ExitCode::kUsage, {"restore", dir_, "--skip-damaged", "--exact"});
  Err(ExitCode::kUsage, {"restore", "-", "--skip-damaged"});
}

}  // namespace
}  // namespace kvd::kvctl
