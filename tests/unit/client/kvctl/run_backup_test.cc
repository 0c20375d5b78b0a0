#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "client/kvctl/backup/backup_cut.h"
#include "client/kvctl/backup/backup_plan.h"
#include "tests/support/eventually.h"
#include "tests/support/files.h"
#include "tests/support/reserved_port.h"
#include "tests/unit/client/kvctl/run_world.h"

namespace kvd::kvctl {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

class RunBackupTest : public RunWorld {
 protected:
  RunBackupTest() {
    Out({"put", "a", "1"});
    Out({"put", "b", "22", "--ttl", "1h"});
    Out({"put", "c", "333", "--ttl", "3h"});
  }

  void BackUpAndTurnTo(const client::FakeKvd& target) {
    Out({"backup", "create", dir_});
    endpoints_ = target.address();
  }

  const testing::TempFolder temp_;
  const std::string dir_ = temp_.path() / "backups";
  client::FakeKvd target_;
};

TEST_F(RunBackupTest, RestoreKeepsWhatExistsAndLeavesOutWhatEndedByTheClustersTime) {
  BackUpAndTurnTo(target_);
  target_.AdvanceClock(std::chrono::hours(2));
  Out({"put", "a", "mine"});
  EXPECT_THAT(Out({"restore", dir_, "-o", "json"}),
              HasSubstr(R"("restored":1,"existing":1,"expired":1,)"));
  EXPECT_EQ(console_.err, "");
  EXPECT_EQ(Out({"scan"}), "a\tmine\nc\t333\n");
  EXPECT_THAT(Out({"ttl", "c", "-o", "json"}), HasSubstr(R"("expires_in_ms":3600000)"));
  EXPECT_THAT(Out({"restore", dir_, "--overwrite", "--prefix", "a"}), HasSubstr("restored 1 key "));
  EXPECT_EQ(Out({"get", "a"}), "1");
}

TEST_F(RunBackupTest, OneWrongClockEndsNoKeyOfARestoreOrAnImport) {
  const std::string lines = Out({"export"});
  const client::FakeKvd ahead({.nodes = {"n1", "n2", "n3"}, .clock_ahead_ms = 7'200'000});
  BackUpAndTurnTo(ahead);
  EXPECT_THAT(Out({"restore", dir_, "-o", "json"}), HasSubstr(R"("restored":3,)"));
  console_.in = lines;
  EXPECT_EQ(Out({"import", "-"}), "imported 3 keys\n");
  endpoints_ = target_.address();
  target_.AdvanceClock(std::chrono::hours(2));
  console_.in = lines;
  EXPECT_EQ(Out({"import", "-"}), "imported 2 keys, left out 1 expired\n");
}

TEST_F(RunBackupTest, AFrequentBackupWarnsIfItsTimeWouldBeTooEarly) {
  endpoints_ = target_.address();
  target_.AdvanceClock(std::chrono::years(100));
  Out({"backup", "create", dir_, "--frequent", "--no-cut"});
  EXPECT_THAT(console_.err, HasSubstr("behind the cluster's"));
}

TEST_F(RunBackupTest, AnEmptyPrefixOverwritesOnlyIfTheClusterIsNamed) {
  Out({"backup", "create", dir_});
  Out({"put", "a", "newer"});
  EXPECT_THAT(Err(ExitCode::kUsage, {"restore", dir_, "--prefix", "", "--overwrite", "--yes"}),
              HasSubstr("--confirm CLUSTER"));
  Err(ExitCode::kUsage, {"restore", dir_, "--prefix", "", "--overwrite", "--confirm", "other"});
  EXPECT_EQ(Out({"get", "a"}), "newer");
  Out({"restore", dir_, "--prefix", "", "--overwrite", "--confirm", "demo"});
  EXPECT_EQ(Out({"get", "a"}), "1");
}

TEST_F(RunBackupTest, ABackupOfAnotherClusterOverwritesNothingUnasked) {
  const std::string stream = Out({"backup", "create", "-"});
  const client::FakeKvd other({.cluster_id = 7});
  BackUpAndTurnTo(other);
  Out({"restore", dir_, "--overwrite"});  // It is empty.
  Out({"put", "a", "mine"});
  std::vector<std::string> words = {"restore", dir_, "--overwrite", "--from-cluster", "demo"};
  EXPECT_THAT(Err(ExitCode::kUsage, words), HasSubstr("add --yes"));
  console_.in = stream;
  Err(ExitCode::kUsage, {"restore", "-", "--overwrite", "--from-cluster", "demo"});
  console_.terminal = true;
  console_.in = "n\n";
  EXPECT_EQ(Do(words), ExitCode::kError);
  console_.terminal = false;
  EXPECT_EQ(Out({"get", "a"}), "mine");
  words.emplace_back("--yes");
  Out(words);
  EXPECT_EQ(Out({"get", "a"}), "1");
}

TEST_F(RunBackupTest, ABackupOfAnotherClusterGoesBesideOtherKeysOnlyIfItIsNamed) {
  const std::string stream = Out({"backup", "create", "-"});
  const client::FakeKvd other({.cluster_id = 7});
  BackUpAndTurnTo(other);
  const std::string id = node_.cluster_id().ToString().substr(0, 8);
  for (const char* key : {"a", "foreign"}) {
    Out({"put", key, "mine"});
    const size_t writes = other.ids().size();
    for (const std::string& place : {dir_, std::string("-")}) {
      console_.in = stream;
      EXPECT_THAT(Err(ExitCode::kUnsafe, {"restore", place, "--yes", "--confirm", "demo"}),
                  HasSubstr("add --from-cluster " + id));
    }
    EXPECT_EQ(other.ids().size(), writes);
    Out({"del", key});
  }
  Out({"put", "foreign", "mine"});
  Err(ExitCode::kUsage, {"restore", dir_, "--from-cluster", "staging"});
  EXPECT_THAT(Out({"restore", dir_, "--from-cluster", id}), HasSubstr("restored 3 keys"));
  const auto listed = nlohmann::json::parse(Out({"backup", "list", dir_, "-o", "json"}));
  Out({"restore", dir_, "--backup", listed["name"].get<std::string>()});
  Out({"restore", dir_, "--into", "was:"});
}

TEST_F(RunBackupTest, AnInterruptedRestoreIntoAnotherClusterIsRepeatedWithoutAnOption) {
  for (int i = 0; i < 40; ++i) Out({"put", std::to_string(i), "1"});
  const std::string keys = Out({"keys"});
  const std::string stream = Out({"backup", "create", "-"});
  const client::FakeKvd other({.cluster_id = 7});
  BackUpAndTurnTo(other);
  for (const std::string& place : {dir_, std::string("-")}) {
    console_.in = stream.substr(0, stream.size() / 2);
    EXPECT_EQ(Do({"restore", "-"}), ExitCode::kDamaged);
    EXPECT_NE(Out({"keys"}), "");
    console_.in = stream;
    Out({"restore", place});
    EXPECT_EQ(Out({"keys"}), keys);
    Out({"del", "--prefix", "", "--confirm", "demo"});
  }
}

TEST_F(RunBackupTest, AnErrorAtTheCloseOfStandardOutputIsNoSuccess) {
  console_.fails_at_close = true;
  EXPECT_THAT(Err(ExitCode::kError, {"backup", "create", "-"}), HasSubstr("is incomplete"));
  EXPECT_THAT(Err(ExitCode::kError, {"export"}), HasSubstr("is incomplete"));
}

TEST_F(RunBackupTest, APinnedBackupStaysUntilItIsUnpinned) {
  Out({"backup", "create", dir_});
  const std::string pinned = Out({"backup", "pin", dir_});
  const std::string name = pinned.substr(pinned.find("000001-"), 23);
  Out({"backup", "create", dir_});
  EXPECT_THAT(Out({"backup", "list", dir_}), HasSubstr(name + " (pinned)"));
  EXPECT_THAT(Out({"backup", "prune", dir_, "--keep", "1"}), HasSubstr("(1 pinned), removed 0"));
  Out({"backup", "unpin", dir_, "--backup", name});
  EXPECT_THAT(Out({"backup", "prune", dir_, "--keep-within", "1d"}), HasSubstr("removed 0"));
  EXPECT_THAT(Out({"backup", "prune", dir_, "--keep", "1"}), HasSubstr("removed 1"));
}

TEST_F(RunBackupTest, AnotherClusterWithLowerVersionsIsRefusedUnlessTheyAreAllowed) {
  const std::string stream = Out({"backup", "create", "-"});
  const client::FakeKvd low({.first_index = 0, .cluster_id = 7});
  BackUpAndTurnTo(low);
  for (const std::string& place : {dir_, std::string("-")}) {
    console_.in = stream;
    EXPECT_THAT(Err(ExitCode::kUnsafe, {"restore", place, "--yes"}),
                HasSubstr("add --allow-lower-versions"));
  }
  EXPECT_TRUE(low.ids().empty());
  EXPECT_THAT(Out({"restore", dir_, "--allow-lower-versions", "-o", "json"}),
              HasSubstr(R"("versions_may_repeat":true)"));
  Out({"restore", dir_, "--into", "was:"});

  const client::FakeKvd own({.first_index = 0});
  endpoints_ = own.address();
  Out({"restore", dir_});
}

TEST_F(RunBackupTest, AClusterThatCannotKeepOneStateIsBackedUpOnlyWithNoCut) {
  client::FakeKvd without_snapshots({.feature_level = 10});
  endpoints_ = without_snapshots.address();
  without_snapshots.Refuse({.reason = Reason::kPermissionDenied, .message = "no"});
  EXPECT_THAT(Err(ExitCode::kRefused, {"backup", "create", dir_, "--prefix", "a"}),
              HasSubstr("add --no-cut"));
  without_snapshots.RefuseNext(0, {});
  Out({"backup", "create", dir_, "--prefix", "a", "--no-cut"});
}

TEST_F(RunBackupTest, APlanWritesNothingAndNeedsNoCluster) {
  BackUpAndTurnTo(target_);
  EXPECT_THAT(Out({"restore", dir_, "--plan"}), HasSubstr("can take it"));
  EXPECT_TRUE(target_.ids().empty());
  const testing::ReservedPort nobody;
  endpoints_ = nobody.address();
  EXPECT_THAT(Out({"restore", dir_, "--plan"}), HasSubstr("\ncluster.first_index: "));
}

TEST_F(RunBackupTest, DamageAnywhereIsRefusedBeforeTheFirstWrite) {
  BackUpAndTurnTo(target_);
  for (const auto& file : std::filesystem::directory_iterator(dir_ + "/pieces")) {
    const std::string path = file.path();
    const std::string bytes = testing::ReadWholeFile(path);
    testing::WriteWholeFile(path, bytes.substr(1));
    EXPECT_THAT(Err(ExitCode::kDamaged, {"backup", "verify", dir_, "-q"}), HasSubstr(path));
    EXPECT_THAT(Err(ExitCode::kDamaged, {"restore", dir_, "-q"}), HasSubstr(path));
    testing::WriteWholeFile(path, bytes);
  }
  EXPECT_TRUE(target_.ids().empty());
}

TEST_F(RunBackupTest, ALowValueLimitIsRefusedBeforeTheFirstWrite) {
  const client::FakeKvd strict({.max_value_bytes = 2});
  BackUpAndTurnTo(strict);
  EXPECT_THAT(Err(ExitCode::kLimit, {"restore", dir_, "-q"}), HasSubstr("limits.max_value_bytes"));
  EXPECT_TRUE(strict.ids().empty());
}

TEST_F(RunBackupTest, APipeIsRestoredAndATruncatedOneIsAnError) {
  const std::string keys = Out({"scan"});
  const std::string stream = Out({"backup", "create", "-"});
  endpoints_ = target_.address();
  console_.in = stream.substr(0, stream.size() / 3);
  EXPECT_THAT(Err(ExitCode::kDamaged, {"restore", "-", "-q"}), HasSubstr("truncated"));
  console_.in = stream;
  Out({"restore", "-"});
  EXPECT_EQ(Out({"scan"}), keys);
}

TEST_F(RunBackupTest, RestoreSaysWhatTheBackupLacks) {
  Out({"backup", "create", dir_, "--prefix", "a"});
  Out({"restore", dir_});
  EXPECT_THAT(console_.err, HasSubstr("has only the keys that begin with"));
  Out({"restore", dir_, "--prefix", "ab"});
  EXPECT_THAT(console_.err, HasSubstr("no key of the backup begins with"));
}

TEST_F(RunBackupTest, RestoreNamesTheLatestOlderBackupThatHasThePrefix) {
  Out({"backup", "create", dir_});
  Out({"backup", "create", dir_});
  Out({"del", "a"});
  Out({"backup", "create", dir_});
  EXPECT_EQ(Do({"restore", dir_, "--prefix", "a"}), ExitCode::kUnsafe);
  EXPECT_THAT(console_.err, HasSubstr("add --backup 000002-"));
  Out({"restore", dir_, "--prefix", "a", "--plan"});
  EXPECT_THAT(console_.err, HasSubstr("add --backup 000002-"));
  Do({"restore", dir_, "--prefix", "a", "-o", "json"});
  EXPECT_THAT(console_.err, HasSubstr("KEYS_IN_OLDER_BACKUP"));
  Out({"restore", dir_, "--prefix", "never"});
  EXPECT_THAT(console_.err, ::testing::Not(HasSubstr("older backup")));
}

TEST_F(RunBackupTest, ALostSnapshotCostsOnlyTime) {
  node_.RefuseNext(3, {.reason = Reason::kNotFound, .message = "the snapshot is lost"});
  EXPECT_THAT(Out({"backup", "create", dir_, "--no-cut"}), HasSubstr("backed up 3 keys"));
}

TEST_F(RunBackupTest, TheRateHoldsABackupUpUntilItsTimeout) {
  Out({"put", "large", std::string(500'000, 'x')});
  EXPECT_THAT(Err(ExitCode::kDegraded, {"backup", "create", dir_, "--rate", "1KiB", "-qt", "2s"}),
              HasSubstr("not done within --timeout"));
  Err(ExitCode::kNotFound, {"restore", dir_});
}

TEST_F(RunBackupTest, ATimeoutNamesTheNodesThatAreDown) {
  node_.SetDown("n2");
  node_.Refuse({.reason = Reason::kOverloaded, .message = "a backup has just paused the writes"});
  EXPECT_THAT(Err(ExitCode::kDegraded, {"backup", "create", "-", "-qt", "2s"}),
              AllOf(HasSubstr("with n2 down"), ::testing::Not(HasSubstr("paused"))));
}

TEST_F(RunBackupTest, AKeyThatIntoMakesTooLongNeedsAShorterPrefix) {
  Out({"put", std::string(4095, 'k'), "1"});
  const client::FakeKvd limited({.max_value_bytes = 1000});
  BackUpAndTurnTo(limited);
  EXPECT_THAT(Err(ExitCode::kLimit, {"restore", dir_, "--into", "was:", "-q"}),
              HasSubstr("name a shorter prefix. Nothing was written"));
}

TEST_F(RunBackupTest, ARestoreThatIsNotPermittedDoesNotAdviseAnotherRun) {
  console_.in = Out({"backup", "create", "-"});
  client::FakeKvd other({.first_index = 0, .cluster_id = 7});
  endpoints_ = other.address();
  // The warning about versions comes just before the first write.
  console_.on_err = [&] { other.Refuse({.reason = Reason::kPermissionDenied, .message = "no"}); };
  EXPECT_EQ(Do({"restore", "-", "-q", "--allow-lower-versions"}), ExitCode::kNotPermitted);
  EXPECT_THAT(console_.err, HasSubstr("Restored 0 keys; the restore is incomplete"));
}

TEST_F(RunBackupTest, OnlyASuccessReplacesTheMetrics) {
  const std::string file = temp_.path() / "kvd.prom";
  Out({"backup", "create", dir_, "--prefix", "a", "--metrics-file", file});
  node_.Refuse({.reason = Reason::kPermissionDenied, .message = "no"});
  Err(ExitCode::kNotPermitted, {"backup", "create", dir_, "-q", "--metrics-file", file});
  EXPECT_THAT(testing::ReadWholeFile(file), HasSubstr("\nkvd_backup_keys 1\n"));
  EXPECT_EQ(static_cast<int>(std::filesystem::status(file).permissions()), 0644);
}

TEST_F(RunBackupTest, ListsAndPrunes) {
  Out({"backup", "create", dir_});
  Out({"backup", "create", dir_});
  EXPECT_THAT(Out({"backup", "list", dir_}), AllOf(HasSubstr("\n000001-"), HasSubstr("\n000002-")));
  EXPECT_EQ(Out({"backup", "prune", dir_, "--keep", "1"}),
            "kept 1 backup, removed 1, freed 0 bytes\n");
  EXPECT_TRUE(Out({"backup", "list", dir_, "-o", "json"}).starts_with(R"({"name":"000002-)"));
}

TEST_F(RunBackupTest, WrongUsageCreatesNothing) {
  const std::vector<std::vector<std::string>> lines = {
      {"backup", "make", dir_},
      {"backup", "create", ""},
      {"backup", "create", dir_, "--keep", "1"},
      {"backup", "create", dir_, "--rate", "50"},
      {"backup", "create", dir_, "--metrics-file", temp_.path()},
      {"backup", "create", dir_, "--metrics-file", temp_.path() / "absent" / "file"},
      {"backup", "list", "-"},
      {"backup", "prune", dir_},
      {"backup", "prune", dir_, "--keep", "0"},
      {"backup", "prune", dir_, "--keep-within", "soon"},
      {"backup", "prune", dir_, "--keep-daily", "0"},
      {"backup", "create", "-", "--frequent"},
      {"backup", "unpin", dir_},
      {"restore", "-", "--backup", "x"},
      {"restore", dir_, "--access", "--without-access"},
  };
  for (const auto& words : lines) Err(ExitCode::kUsage, words);
  console_.terminal = true;
  Err(ExitCode::kUsage, {"backup", "create", "-"});
  Err(ExitCode::kUsage, {"restore", "-"});
  EXPECT_FALSE(std::filesystem::exists(dir_));
}

TEST_F(RunBackupTest, ARestoreIntoTheOwnClusterWarnsOfNothing) {
  Out({"backup", "create", dir_});
  Out({"restore", dir_});
  EXPECT_EQ(console_.err, "");
}

TEST_F(RunBackupTest, FoldersOfTheStorageAreNoOtherFiles) {
  std::filesystem::create_directories(dir_ + "/.snapshot");
  EXPECT_THAT(Out({"backup", "create", dir_}), HasSubstr("backed up 3 keys"));
}

TEST_F(RunBackupTest, ABackupOfSymbolicLinksIsRead) {
  namespace fs = std::filesystem;
  Out({"backup", "create", dir_});
  const std::string links = temp_.path() / "links";
  fs::create_directories(links + "/pieces");
  for (const auto& file : fs::recursive_directory_iterator(dir_)) {
    if (!file.is_directory()) fs::create_symlink(file, links / fs::relative(file, dir_));
  }
  EXPECT_THAT(Out({"backup", "verify", links}), HasSubstr("no damage in 1 backup"));
}

TEST_F(RunBackupTest, ARateThatHoldsABackupBackIsNamed) {
  Out({"backup", "create", dir_});
  EXPECT_THAT(console_.err, ::testing::Not(HasSubstr("--rate")));
  Out({"put", "large", std::string(4000, 'x')});
  Do({"backup", "create", "-", "--rate", "1KiB", "--timeout", "3s"});
  EXPECT_THAT(console_.err, HasSubstr("--rate holds the backup back"));
}

TEST_F(RunBackupTest, AllStreamsShareTheRate) {
  const client::FakeKvd three({.nodes = {"n1", "n2", "n3"}});
  endpoints_ = three.address();
  for (int i = 0; i < 48; ++i) Out({"put", std::to_string(i), std::string(32U << 10U, 'x')});
  const auto began = std::chrono::steady_clock::now();
  EXPECT_THAT(Out({"backup", "create", dir_, "--rate", "3MiB"}), HasSubstr("backed up 48 keys"));
  EXPECT_GE(std::chrono::steady_clock::now() - began, std::chrono::milliseconds(500));
}

TEST_F(RunBackupTest, ACutIsRenewedWhileNothingReadsItAndAfterAFailure) {
  const auto cluster = client::Client::Open({.endpoints = {target_.address()}});
  target_.RefuseNext(1, {.reason = Reason::kPermissionDenied, .message = "no"});
  const BackupCut cut(*cluster, {.tokens = {"token"}}, std::chrono::milliseconds(1));
  EXPECT_TRUE(testing::Eventually([&] { return target_.calls() >= 3; }));
}

TEST(BackupPlanTest, EachOwnerHasAStreamAsFarAsMemoryAndRateAllow) {
  using StreamPlan = std::vector<std::vector<uint32_t>>;
  EXPECT_EQ(PlanBackupStreams({4, 4, 0, 2, 0}, 0), (StreamPlan{{0, 1}, {2, 4}, {3}}));
  EXPECT_EQ(PlanBackupStreams({4, 4, 0, 2, 0}, 2U << 20U), (StreamPlan{{0, 2, 4}, {1, 3}}));
  EXPECT_EQ(PlanBackupStreams({0, 1, 2}, 1024).size(), 1U);
  EXPECT_EQ(PlanBackupStreams({0, 1, 2, 3, 4, 5, 6, 7, 8, 9}, 0).size(), kMaxBackupStreams);
}

TEST(BackupPlanTest, ARateIsTooLowIfTheBackupWouldOutlastItsCut) {
  client::ClusterStatus cluster;
  cluster.partitions = 16;
  EXPECT_FALSE(WhyRateIsTooLow(cluster, 1024, /*has_base=*/false));
  cluster.nodes.resize(3);
  for (client::NodeStatus& node : cluster.nodes) {
    node.replicas = 16;
    node.load.emplace().disk_bytes = uint64_t{500} << 30U;
  }
  cluster.nodes.back().load.reset();
  EXPECT_THAT(WhyRateIsTooLow(cluster, 4U << 20U, /*has_base=*/false).value_or(""),
              AllOf(HasSubstr("about 35 hours"), HasSubstr("--rate 12MiB")));
  EXPECT_FALSE(WhyRateIsTooLow(cluster, 4U << 20U, /*has_base=*/true));
  EXPECT_FALSE(WhyRateIsTooLow(cluster, 6U << 20U, /*has_base=*/false));
  EXPECT_FALSE(WhyRateIsTooLow(cluster, 0, /*has_base=*/false));
}

}  // namespace
}  // namespace kvd::kvctl
