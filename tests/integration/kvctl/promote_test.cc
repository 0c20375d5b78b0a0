// kvctl promote, backup and export beside a copy of transactions. Each transaction sets all
// accounts to one number, so a standby with a part of one has accounts that differ.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <csignal>
#include <cstddef>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <sstream>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "client/admin.h"
#include "client/parts.h"
#include "client/scan.h"
#include "tests/support/binaries.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"
#include "tests/support/files.h"

namespace kvd::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::SizeIs;

class PromoteTest : public ::testing::Test {
 protected:
  static constexpr int kAccounts = 32;

  // The target refuses such a value at first, which ends the copy in the middle of an update.
  static constexpr size_t kRefusedBytes = 200'000;

  static std::vector<client::BatchItem> AccountsAt(const std::string& value) {
    std::vector<client::BatchItem> items;
    items.reserve(kAccounts);
    for (int i = 0; i < kAccounts; ++i) items.push_back({fmt::format("a/account/{}", i), value});
    return items;
  }

  // Errors are ignored, because a test may kill the source.
  [[nodiscard]] std::jthread KeepTransacting() const {
    auto opened = client::Client::Open({.endpoints = {source_.endpoints()}});
    return std::jthread([client = *std::move(opened)](const std::stop_token& stop) {
      for (int number = 1; !stop.stop_requested(); ++number) {
        (void)client.Transact(AccountsAt(std::to_string(number)));
      }
    });
  }

  // The writer gives the collection its next number, and then the accounts. In every state of the
  // source, the collection is therefore at most one ahead.
  [[nodiscard]] std::jthread KeepGrowingACollection() const {
    return std::jthread([client = source_.ClientOf(1)](const std::stop_token& stop) {
      Version version = 0;
      for (PartNumber number = 1; !stop.stop_requested(); ++number) {
        client::PartsWriter parts(client, "a/queue");
        parts.Add({number, "part"});
        const std::string root = std::to_string(number);
        const auto written =
            version == 0 ? parts.Replace(root) : parts.Update(root, {.if_version = version});
        ASSERT_TRUE(written.ok() && client.Transact(AccountsAt(root)).ok());
        version = written->version;
      }
    });
  }

  // An account that is missing counts as the value "absent".
  [[nodiscard]] std::set<std::string> ValuesInTarget() const {
    std::set<std::string> values;
    client::ScanIterator scan(target_.ClientOf(1), {.prefix = "a/account/"});
    int accounts = 0;
    for (auto entry = scan.Next(); entry.ok() && *entry; entry = scan.Next(), ++accounts) {
      values.insert((*entry)->value);
    }
    if (accounts != kAccounts) values.insert("absent");
    return values;
  }

  [[nodiscard]] StandbyState StateInTarget() const {
    return *client::Admin(at_target_).GetStandbyState(at_target_.GetStatus()->standbys.at(0));
  }

  void StartCopy() {
    copy_.emplace(
        Process::Options{.command = {KvctlBinary(), "-e", source_.endpoints(), "replicate", "--to",
                                     target_.endpoints(), "a/", "--state", state_}});
  }

  [[nodiscard]] bool CopySays(const std::string& text) const {
    return Eventually([&] { return copy_->err().find(text) != std::string::npos; });
  }

  void SetUp() override { StartSourceAndCopy({}); }

  void StartSourceAndCopy(const std::vector<std::string>& environment) {
    source_.Start(1, environment);
    source_.AwaitReady();
    ASSERT_TRUE(source_.ClientOf(1).Transact(AccountsAt("0")).ok());
    StartCopy();
    ASSERT_TRUE(CopySays("following")) << copy_->err();
  }

  void AwaitCopiedTransaction() const {
    ASSERT_TRUE(Eventually([&] { return !ValuesInTarget().contains("0"); })) << copy_->err();
  }

  void ExpectWholePromotion() const {
    const Finished promoted = target_.Kvctl({"promote", "-o", "json", "--timeout", "50s"});
    ASSERT_EQ(promoted.code, 0) << promoted;
    EXPECT_EQ(nlohmann::json::parse(promoted.out).at("whole_transactions"), true);
    EXPECT_THAT(ValuesInTarget(), SizeIs(1));
  }

  void ExpectPromotionWithoutPromise(std::vector<std::string> words) const {
    const Finished promoted = target_.Kvctl(std::move(words));
    ASSERT_EQ(promoted.code, 0) << promoted;
    EXPECT_EQ(nlohmann::json::parse(promoted.out).at("whole_transactions"), false);
  }

  // Leaves the standby in the middle of the update that sets the accounts to "1".
  void InterruptAnUpdate() {
    std::vector<client::BatchItem> items = AccountsAt("1");
    items.push_back({"a/large", std::string(kRefusedBytes, 'v')});
    ASSERT_TRUE(source_.ClientOf(1).Transact(items).ok());
    ASSERT_EQ(copy_->Wait(kTimeout), 9) << copy_->err();
  }

  void LiftTheTargetsLimit() {
    target_.Kill(1);
    WriteWholeFile(target_.file(), target_.FileText(Cluster::kQuickStop));
    target_.Start(1);
    target_.AwaitReady();
  }

  Cluster source_{{.nodes = 1, .partitions = 16, .start = false}};
  Cluster target_{
      {.nodes = 1,
       .partitions = 16,
       .settings = std::string(Cluster::kQuickStop) + "limits: { max_value_bytes: 128KiB }\n"}};
  const client::Client at_target_ = target_.ClientOf(1);
  const std::string state_ = target_.folder() / "copy.json";
  std::optional<Process> copy_;
};

TEST_F(PromoteTest, AStandbyHasOnlyWholeTransactionsOfASourceThatHasDied) {
  const std::jthread writer = KeepTransacting();
  AwaitCopiedTransaction();
  source_.Kill(1);
  ExpectWholePromotion();
}

TEST_F(PromoteTest, APromotionBesideABusyCopyFallsBetweenTwoUpdates) {
  const std::jthread writer = KeepTransacting();
  AwaitCopiedTransaction();
  ExpectWholePromotion();
  EXPECT_EQ(copy_->Wait(kTimeout), 10) << copy_->err();
  EXPECT_FALSE(std::filesystem::exists(state_ + ".update"));
}

TEST_F(PromoteTest, AnExportThatBeginsWithinAnUpdateWaitsForItsEnd) {
  const std::jthread writer = KeepTransacting();
  const auto deadline = std::chrono::steady_clock::now() + kTimeout;
  for (copy_->Signal(SIGSTOP); !StateInTarget().is_mid_update; copy_->Signal(SIGSTOP)) {
    ASSERT_TRUE(std::chrono::steady_clock::now() < deadline);
    copy_->Signal(SIGCONT);
    while (!StateInTarget().is_mid_update) ASSERT_TRUE(std::chrono::steady_clock::now() < deadline);
  }
  Process exporting({.command = {KvctlBinary(), "-e", target_.endpoints(), "export"}});
  ASSERT_TRUE(Eventually([&] { return StateInTarget().is_paused; })) << exporting.err();
  copy_->Signal(SIGCONT);
  ASSERT_EQ(exporting.Wait(kTimeout), 0) << exporting.err();
  std::multiset<std::string> values;
  std::istringstream lines(exporting.out());
  for (std::string line; std::getline(lines, line);) {
    values.insert(nlohmann::json::parse(line).at("value").get<std::string>());
  }
  ASSERT_THAT(values, SizeIs(kAccounts));
  EXPECT_EQ(*values.begin(), *values.rbegin());
}

TEST_F(PromoteTest, AStandbyWithAPartOfAnUpdateIsBackedUpOrExportedOnlyOnRequest) {
  ASSERT_NO_FATAL_FAILURE(InterruptAnUpdate());
  const std::string folder = target_.folder() / "backups";
  const auto expect_refused = [&](std::vector<std::string> words, const std::string& option) {
    const Finished refused = target_.Kvctl(words);
    EXPECT_EQ(refused.code, 10) << refused;
    EXPECT_THAT(refused.err, HasSubstr("stopped within an update"));
    EXPECT_THAT(refused.err, HasSubstr("add " + option));
    words.push_back(option);
    EXPECT_EQ(target_.Kvctl(std::move(words)).code, 0);
  };
  {
    // Each refusal takes ten seconds, so they run side by side.
    const std::jthread backup([&] { expect_refused({"backup", "create", folder}, "--no-cut"); });
    expect_refused({"export"}, "--no-atomic");
  }
  EXPECT_EQ(target_.Kvctl({"export", "--prefix", "other/"}).code, 0);

  LiftTheTargetsLimit();
  StartCopy();
  ASSERT_TRUE(CopySays("following")) << copy_->err();
  const Finished whole = target_.Kvctl({"backup", "create", folder});
  EXPECT_EQ(whole.code, 0) << whole;
}

TEST_F(PromoteTest, ASignalLetsTheCopyFinishItsUpdate) {
  const std::jthread writer = KeepTransacting();
  // An update is so short that Eventually() could miss all of them.
  const auto deadline = std::chrono::steady_clock::now() + kTimeout;
  while (!StateInTarget().is_mid_update) ASSERT_TRUE(std::chrono::steady_clock::now() < deadline);
  copy_->Signal(SIGTERM);
  ASSERT_EQ(copy_->Wait(kTimeout), 128 + SIGTERM) << copy_->err();
  ExpectWholePromotion();
}

TEST_F(PromoteTest, AnInterruptedUpdateIsRefusedUntilTheCopyHasFinishedItWithoutTheSource) {
  ASSERT_NO_FATAL_FAILURE(InterruptAnUpdate());
  source_.Kill(1);
  Finished refused;
  ASSERT_TRUE(Eventually([&] {
    refused = target_.Kvctl({"promote", "--timeout", "3s"});
    return refused.code == 10 || refused.code == 0;
  })) << refused;
  EXPECT_THAT(refused.err, HasSubstr("may have a part of a later transaction"));

  LiftTheTargetsLimit();
  StartCopy();
  ASSERT_TRUE(CopySays("the interrupted update is finished")) << copy_->err();
  ExpectWholePromotion();
  EXPECT_THAT(ValuesInTarget(), ElementsAre("1"));
}

// A promotion that is delayed beyond its pause takes effect like the one that this test sends.
TEST_F(PromoteTest, APromotionThatHasCutAnUpdateShortIsNoSuccess) {
  ASSERT_NO_FATAL_FAILURE(InterruptAnUpdate());
  Standby standby = at_target_.GetStatus()->standbys.at(0);
  standby.is_promoted = true;
  ASSERT_TRUE(client::Admin(at_target_).SetStandby(standby).ok());
  ASSERT_TRUE(Eventually([&] { return at_target_.GetStatus()->standbys.at(0).is_promoted; }));

  Finished repeated;
  ASSERT_TRUE(Eventually([&] {
    repeated = target_.Kvctl({"promote", "-o", "json", "--timeout", "50s"});
    return repeated.code == 10 || repeated.code == 0;
  })) << repeated;
  EXPECT_EQ(repeated.code, 10) << repeated;
  EXPECT_THAT(repeated.out + repeated.err, HasSubstr("COPY_INCOMPLETE"));
  ExpectPromotionWithoutPromise(
      {"promote", "-o", "json", "--timeout", "50s", "--allow-incomplete"});
}

TEST_F(PromoteTest, AnInterruptedUpdateWhoseFileIsDamagedIsFetchedAgain) {
  ASSERT_NO_FATAL_FAILURE(InterruptAnUpdate());
  std::filesystem::resize_file(state_ + ".update", kRefusedBytes / 2);
  LiftTheTargetsLimit();
  StartCopy();
  ASSERT_TRUE(CopySays("following")) << copy_->err();
  EXPECT_THAT(copy_->err(), HasSubstr("is damaged"));
  ExpectWholePromotion();
  EXPECT_THAT(ValuesInTarget(), ElementsAre("1"));
}

TEST_F(PromoteTest, AnUpdateThatCannotBeStoredIsCopiedWhileTheStandbyIsIncomplete) {
  const std::string obstacle = state_ + ".update";
  std::filesystem::create_directories(obstacle + "/occupied");
  ASSERT_TRUE(source_.ClientOf(1).Transact(AccountsAt("1")).ok());
  ASSERT_TRUE(CopySays("an update cannot be kept")) << copy_->err();
  AwaitCopiedTransaction();
  ASSERT_TRUE(Eventually([&] { return StateInTarget().complete_at != 0; })) << copy_->err();
  ExpectWholePromotion();
}

TEST_F(PromoteTest, AnUpdateOfManyPiecesArrivesWhole) {
  copy_.reset();
  const client::Client client = source_.ClientOf(1);
  for (int i = 0; i < 100; ++i) {
    ASSERT_TRUE(client.Put(fmt::format("a/{}", i % 60), std::string(100'000, 'v')).ok());
    ASSERT_TRUE(client.Transact(AccountsAt(std::to_string(i))).ok());
  }
  StartCopy();
  ASSERT_TRUE(CopySays("following")) << copy_->err();
  ExpectWholePromotion();
  EXPECT_EQ(source_.Kvctl({"compare", "--to", target_.endpoints(), "a/"}).code, 0);
}

TEST_F(PromoteTest, ALargeCollectionIsOfTheSameStateAsTheOtherKeys) {
  const std::jthread writer = KeepGrowingACollection();
  AwaitCopiedTransaction();
  const std::set<std::string> first = ValuesInTarget();
  ASSERT_TRUE(Eventually([&] { return ValuesInTarget() != first; }));
  ASSERT_NO_FATAL_FAILURE(ExpectWholePromotion());
  const client::KeyRoot root = client::PartsReader(target_.ClientOf(1), "a/queue").NextPage()->root;
  EXPECT_EQ(root.value, std::to_string(root.parts));
  EXPECT_LE(root.parts - std::stoull(*ValuesInTarget().begin()), 1U);
}

TEST_F(PromoteTest, TheDifferenceOfACollectionIsFinishedWithoutTheSource) {
  const client::Client client = source_.ClientOf(1);
  const auto root_in_target = [&] {
    return client::PartsReader(target_.ClientOf(1), "a/queue").NextPage()->root;
  };
  client::PartsWriter first(client, "a/queue");
  first.Add({1, "first"});
  const Version version = first.Replace("one")->version;
  ASSERT_TRUE(Eventually([&] { return root_in_target().value == "one"; }));

  client::PartsWriter second(client, "a/queue");
  second.Add({2, "second"});
  ASSERT_TRUE(second.Update(std::string(kRefusedBytes, 'r'), {.if_version = version}).ok());
  ASSERT_EQ(copy_->Wait(kTimeout), 9) << copy_->err();
  source_.Kill(1);
  LiftTheTargetsLimit();
  StartCopy();
  ASSERT_TRUE(CopySays("the interrupted update is finished")) << copy_->err();
  ExpectWholePromotion();
  EXPECT_EQ(root_in_target().parts, 2U);
}

// The source restarts while the copy reads the parts, and that ends the snapshot of the update.
TEST_F(PromoteTest, AnUpdateWhoseSnapshotIsLostIsFetchedAgain) {
  constexpr PartNumber kParts = 240;
  client::PartsWriter parts(source_.ClientOf(1), "a/queue");
  for (PartNumber number = 1; number <= kParts; ++number) {
    parts.Add({number, std::string(100'000, 'p')});
  }
  copy_->Signal(SIGSTOP);
  ASSERT_TRUE(parts.Replace("root").ok());
  copy_->Signal(SIGCONT);
  const auto is_copied = [&] {
    const auto found = at_target_.Exists("a/queue");
    return found.ok() && found->version.has_value();
  };
  // On a busy machine the test may miss the draft. It then shows less, but does not fail.
  const auto deadline = std::chrono::steady_clock::now() + kTimeout;
  while (!std::filesystem::exists(state_ + ".update.kvctl-tmp") && !is_copied()) {
    ASSERT_TRUE(std::chrono::steady_clock::now() < deadline) << copy_->err();
  }
  copy_->Signal(SIGSTOP);
  source_.Kill(1);
  source_.Start(1);
  source_.AwaitReady();
  copy_->Signal(SIGCONT);

  ASSERT_TRUE(source_.ClientOf(1).Transact(AccountsAt("1")).ok());
  ASSERT_TRUE(Eventually([&] {
    return ValuesInTarget() == std::set<std::string>{"1"} && StateInTarget().complete_at != 0;
  })) << copy_->err();
  ExpectWholePromotion();
  EXPECT_EQ(source_.Kvctl({"compare", "--to", target_.endpoints(), "a/", "--timeout", "50s"}).code,
            0);
}

// Such a source keeps no snapshot from which the copy could read the collections of an update.
class PromoteFromLevel10Test : public PromoteTest {
 protected:
  void SetUp() override { StartSourceAndCopy({"KVD_MAX_FEATURE_LEVEL=10"}); }
};

TEST_F(PromoteFromLevel10Test, PlainKeysHaveOnlyWholeTransactions) {
  const std::jthread writer = KeepTransacting();
  AwaitCopiedTransaction();
  ExpectWholePromotion();
}

TEST_F(PromoteFromLevel10Test, ACollectionOfALaterStateEndsThePromiseOfWholeTransactions) {
  const std::jthread writer = KeepGrowingACollection();
  const auto has_read_ahead = [&] { return StateInTarget().sequence == 0; };
  ASSERT_TRUE(Eventually([&] {
    // While the copy is frozen, the collection moves on from the update that waits for the copy.
    copy_->Signal(SIGSTOP);
    (void)Eventually(std::chrono::seconds(2), has_read_ahead);
    copy_->Signal(SIGCONT);
    return Eventually(std::chrono::seconds(2), has_read_ahead);
  })) << copy_->err();
  ExpectPromotionWithoutPromise({"promote", "-o", "json", "--timeout", "50s"});
  EXPECT_THAT(ValuesInTarget(), SizeIs(1));
}

}  // namespace
}  // namespace kvd::testing
