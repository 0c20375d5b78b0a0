// kvctl replicate and compare between two clusters of real nodes, which differ in their number of
// partitions.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "client/pipeline.h"
#include "client/scan.h"
#include "tests/support/authority.h"
#include "tests/support/binaries.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"

namespace kvd::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class ReplicateTest : public ::testing::Test {
 protected:
  // The value and the expiry time of each key.
  using Keys = std::map<std::string, std::pair<std::string, UnixMillis>>;

  explicit ReplicateTest(int source_nodes = 1, const std::string& source_settings = "")
      : source_({.nodes = source_nodes,
                 .partitions = 16,
                 .settings = Cluster::kQuickStop + source_settings}) {}

  // Returns nullopt if the cluster does not serve.
  static std::optional<Keys> KeysIn(const Cluster& cluster, const std::string& prefix = "a/") {
    client::ScanIterator scan(cluster.ClientOf(cluster.size()), {.prefix = prefix});
    for (Keys keys;;) {
      const auto entry = scan.Next();
      if (!entry.ok()) return std::nullopt;
      if (!*entry) return keys;
      keys[(*entry)->key] = {(*entry)->value, (*entry)->expires.value_or(client::Expires{}).at};
    }
  }

  static void Put(const Cluster& cluster, const std::string& key, const std::string& value = "v") {
    ASSERT_TRUE(cluster.ClientOf(cluster.size()).Put(key, value).ok());
  }

  // Puts the keys a/FROM, a/FROM+STEP, ... below a/END, or deletes them if `value` is nullopt.
  static void WriteMany(const Cluster& cluster, int from, int end, int step,
                        const std::optional<std::string>& value) {
    auto pipeline = client::Pipeline::Open(
        {.endpoints = {cluster.address(cluster.size())}, .timeout = kTimeout});
    ASSERT_TRUE(pipeline.ok());
    const auto expect_ok = [](const auto& answer) {
      EXPECT_TRUE(answer.ok()) << answer.error().message;
    };
    for (int i = from; i < end; i += step) {
      const std::string key = fmt::format("a/{}", i);
      value ? pipeline->Put(key, *value, expect_ok) : pipeline->Delete(key, expect_ok);
    }
  }

  static void Refound(Cluster& cluster) {
    cluster.Kill(1);
    std::filesystem::remove_all(cluster.data_dir(1));
    cluster.Start(1);
    cluster.AwaitReady();
  }

  // Copies the disk of a running node, as the snapshot of a machine does.
  static void TakeSnapshot(Cluster& cluster) {
    cluster.Freeze(1);
    std::filesystem::copy(cluster.data_dir(1), cluster.folder() / "snapshot",
                          std::filesystem::copy_options::recursive);
    cluster.Thaw(1);
  }

  static void ReturnToSnapshot(Cluster& cluster) {
    cluster.Kill(1);
    std::filesystem::remove_all(cluster.data_dir(1));
    std::filesystem::rename(cluster.folder() / "snapshot", cluster.data_dir(1));
    cluster.Start(1);
    cluster.AwaitReady();
  }

  [[nodiscard]] Finished Compare(std::vector<std::string> words) const {
    words.insert(words.begin(), {"compare", "--to", target_.endpoints()});
    return source_.Kvctl(std::move(words));
  }

  [[nodiscard]] Process::Options Copy(std::vector<std::string> words) const {
    return CopyTo(target_, std::move(words));
  }
  [[nodiscard]] Process::Options CopyTo(const Cluster& target,
                                        std::vector<std::string> words) const {
    words.insert(words.begin(), {KvctlBinary(), "-e", source_.address(1), "replicate", "--to",
                                 target.endpoints(), "--state", state_});
    return {.command = std::move(words)};
  }

  [[nodiscard]] bool BecomesEqual() const {
    return Eventually([&] {
      const std::optional<Keys> keys = KeysIn(source_);
      return keys && keys == KeysIn(target_);
    });
  }

  [[nodiscard]] nlohmann::json SavedState() const {
    return nlohmann::json::parse(std::ifstream(state_));
  }

  static bool Says(const Process& process, const std::string& text) {
    return Eventually([&] { return process.err().find(text) != std::string::npos; });
  }

  Cluster source_;
  Cluster target_{{.nodes = 1, .partitions = 32}};
  const std::string state_ = target_.folder() / "copy.json";
};

class ReplicateFromThreeTest : public ReplicateTest {
 protected:
  ReplicateFromThreeTest() : ReplicateTest(/*source_nodes=*/3) {}
};

TEST_F(ReplicateFromThreeTest, TheCopyEqualsAScanAfterKillsOfItselfAndOfItsNode) {
  WriteMany(source_, 0, 1500, 1, "first");
  std::optional<Process> copy(std::in_place, Copy({"a/"}));
  ASSERT_TRUE(Eventually([&] { return !KeysIn(target_).value_or(Keys()).empty(); }));
  copy.reset();  // kill -9
  WriteMany(source_, 0, 1500, 3, std::nullopt);

  copy.emplace(Copy({"a/"}));
  ASSERT_TRUE(Says(*copy, "following")) << copy->err();
  source_.Kill(1);  // The only node that it was told of.
  WriteMany(source_, 1, 1500, 3, "second");
  WriteMany(source_, 2, 1500, 6, std::nullopt);
  EXPECT_TRUE(BecomesEqual()) << copy->err();
  EXPECT_EQ(KeysIn(target_).value_or(Keys()).size(), 750U);
}

TEST_F(ReplicateTest, ExpiryTimesAreCopiedAndOtherPrefixesAreNot) {
  const client::WriteOptions in_a_day{.expiry = client::Expiry::Ttl(std::chrono::hours(24))};
  ASSERT_TRUE(source_.ClientOf(1).Put("a/session", "v", in_a_day).ok());
  Put(source_, "b/source");
  Put(target_, "b/target");
  const Finished copied = RunToEnd(Copy({"a/", "--once"}));
  ASSERT_EQ(copied.code, 0) << copied;
  EXPECT_EQ(KeysIn(target_), KeysIn(source_));
  EXPECT_NE(KeysIn(target_).value().at("a/session").second, 0U);
  EXPECT_EQ(KeysIn(target_, "b/"), (Keys{{"b/target", {"v", 0}}}));
}

TEST_F(ReplicateTest, KeysOfTheTargetAreDeletedOnlyWithConsent) {
  WriteMany(source_, 0, 2400, 2, "source");
  WriteMany(target_, 0, 3600, 3, "target");
  const std::optional<Keys> before = KeysIn(target_);
  const Finished unasked = RunToEnd(Copy({"a/", "--once"}));
  EXPECT_EQ(unasked.code, 2) << unasked;
  EXPECT_THAT(unasked.err, HasSubstr("--yes"));
  const Finished all = RunToEnd(Copy({"", "--once", "--yes"}));
  EXPECT_EQ(all.code, 2) << all;
  EXPECT_THAT(all.err, HasSubstr("--confirm"));
  EXPECT_TRUE(KeysIn(target_) == before);

  const Finished copied = RunToEnd(Copy({"a/", "--once", "--yes"}));
  EXPECT_EQ(copied.code, 0) << copied;
  EXPECT_TRUE(KeysIn(target_) == KeysIn(source_));
}

TEST_F(ReplicateTest, AnEmptyOrFarSmallerSourceDeletesTheTargetOnlyIfTheLossIsNamed) {
  WriteMany(target_, 0, 30, 1, "target");
  const std::optional<Keys> before = KeysIn(target_);
  for (const int source_keys : {0, 5}) {
    WriteMany(source_, 0, source_keys, 1, "source");
    for (const char* mode : {"--once", "--standby", "--writable"}) {
      const Finished refused = RunToEnd(Copy({"a/", "--yes", mode}));
      EXPECT_EQ(refused.code, 10) << refused;
      EXPECT_THAT(refused.err, HasSubstr("add --delete-target-keys"));
    }
    EXPECT_EQ(RunToEnd(Copy({"", "--once", "--confirm", "demo"})).code, 10);
  }
  EXPECT_TRUE(KeysIn(target_) == before);
  EXPECT_FALSE(std::filesystem::exists(state_));

  const Finished copied = RunToEnd(Copy({"a/", "--once", "--delete-target-keys"}));
  EXPECT_EQ(copied.code, 0) << copied;
  EXPECT_TRUE(KeysIn(target_) == KeysIn(source_));
}

TEST_F(ReplicateTest, ARepeatedPlainCopyDeletesAFewKeysButNotMostOfTheTarget) {
  Put(source_, "a/last");
  ASSERT_EQ(RunToEnd(Copy({"a/", "--once"})).code, 0);
  ASSERT_TRUE(source_.ClientOf(1).Delete("a/last").ok());
  EXPECT_EQ(RunToEnd(Copy({"a/", "--once"})).code, 0);
  WriteMany(target_, 0, 30, 1, "of clients that have moved");
  EXPECT_EQ(RunToEnd(Copy({"a/", "--once", "--yes"})).code, 10);
  EXPECT_EQ(KeysIn(target_).value_or(Keys()).size(), 30U);
}

TEST_F(ReplicateTest, AContinuousCopyMakesItsTargetReadOnly) {
  {
    const Process copy(Copy({"a/"}));
    ASSERT_TRUE(Says(copy, "following")) << copy.err();
  }
  EXPECT_EQ(target_.Kvctl({"put", "a/own", "v"}).code, 8);
  const Finished refused = RunToEnd(Copy({"a/", "--writable"}));
  EXPECT_EQ(refused.code, 2) << refused;
  EXPECT_THAT(refused.err, HasSubstr("kvctl promote"));
}

TEST_F(ReplicateTest, ACopyWithoutAStandbyResumesOnlyAfterADecision) {
  EXPECT_EQ(RunToEnd(Copy({"a/", "--writable", "--standby"})).code, 2);
  {
    const Process copy(Copy({"a/", "--writable"}));
    ASSERT_TRUE(Says(copy, "following")) << copy.err();
  }
  Put(source_, "a/order", "paid");
  source_.Kill(1);
  Put(target_, "a/order", "shipped");
  const Finished refused = RunToEnd(Copy({"a/", "--yes"}));
  EXPECT_EQ(refused.code, 10) << refused;
  EXPECT_THAT(refused.err, HasSubstr("--writable"));

  source_.Start(1);
  const Process copy(Copy({"a/", "--standby"}));
  EXPECT_TRUE(BecomesEqual()) << copy.err();
  EXPECT_EQ(target_.Kvctl({"put", "a/own", "v"}).code, 8);
}

TEST_F(ReplicateTest, AFirstStartThatIsKilledBeforeItsStandbyExistsNeedsNoDecision) {
  std::optional<Process> copy(std::in_place, Copy({"a/"}));
  ASSERT_TRUE(Says(*copy, "the state of this copy")) << copy->err();
  copy.emplace(Copy({"a/"}));  // After kill -9.
  EXPECT_TRUE(Says(*copy, "following")) << copy->err();
}

class ReplicateShortLogTest : public ReplicateTest {
 protected:
  ReplicateShortLogTest() : ReplicateTest(1, "storage: { write_buffer: 1MiB }\n") {}
};

TEST_F(ReplicateShortLogTest, DeletionsThatTheLogNoLongerHasAreSwept) {
  WriteMany(source_, 0, 10, 1, "v");
  ASSERT_EQ(RunToEnd(Copy({"a/", "--once"})).code, 0);
  WriteMany(source_, 0, 10, 2, std::nullopt);
  const client::Client client = source_.ClientOf(1);
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(client.Put("other", std::string(500'000, 'v')).ok());

  const Process copy(Copy({"a/", "--standby"}));
  ASSERT_TRUE(Says(copy, "following")) << copy.err();
  EXPECT_EQ(KeysIn(target_), KeysIn(source_));
}

TEST_F(ReplicateTest, ASourceThatHasGoneBackChangesTheCopyOnlyAfterADecision) {
  WriteMany(source_, 0, 20, 1, "old");
  TakeSnapshot(source_);
  Process copy(Copy({"a/"}));
  ASSERT_TRUE(Says(copy, "following")) << copy.err();
  WriteMany(source_, 10, 60, 1, "new");
  ASSERT_TRUE(BecomesEqual()) << copy.err();
  const std::optional<Keys> newest = KeysIn(target_);

  ReturnToSnapshot(source_);
  EXPECT_EQ(copy.Wait(kTimeout), 10) << copy.err();
  EXPECT_THAT(copy.err(), HasSubstr("remove " + state_));
  WriteMany(source_, 0, 500, 1, "other");  // Its logs are then longer than the token says.
  const Finished again = RunToEnd(Copy({"a/", "--once", "--yes", "-o", "json"}));
  EXPECT_EQ(again.code, 10) << again;
  EXPECT_THAT(again.err, HasSubstr("HISTORY_LOST"));
  EXPECT_TRUE(KeysIn(target_) == newest);

  std::filesystem::remove(state_);
  EXPECT_EQ(RunToEnd(Copy({"a/", "--once", "--yes", "--standby"})).code, 0);
  EXPECT_TRUE(KeysIn(target_) == KeysIn(source_));
}

TEST_F(ReplicateTest, ATargetThatHasGoneBackIsRepaired) {
  WriteMany(source_, 0, 20, 1, "old");
  ASSERT_EQ(RunToEnd(Copy({"a/", "--once"})).code, 0);
  TakeSnapshot(target_);
  WriteMany(source_, 0, 5, 1, std::nullopt);
  WriteMany(source_, 10, 60, 1, "new");
  ASSERT_EQ(RunToEnd(Copy({"a/", "--once"})).code, 0);
  ReturnToSnapshot(target_);
  WriteMany(target_, 100, 600, 1, "own");  // Its logs are then longer than the mark says.

  const Process copy(Copy({"a/", "--writable"}));
  ASSERT_TRUE(Says(copy, "following")) << copy.err();
  EXPECT_THAT(copy.err(), HasSubstr("may have lost writes"));
  EXPECT_TRUE(KeysIn(target_) == KeysIn(source_));
}

TEST_F(ReplicateTest, ATargetThatHasGoneBackIsNoticedWithoutTheSource) {
  TakeSnapshot(target_);
  WriteMany(source_, 0, 20, 1, "v");
  ASSERT_EQ(RunToEnd(Copy({"a/", "--once"})).code, 0);
  source_.Kill(1);
  ReturnToSnapshot(target_);

  const Process copy(Copy({"a/", "--standby"}));
  ASSERT_TRUE(Says(copy, "waiting for the source")) << copy.err();
  EXPECT_THAT(copy.err(), HasSubstr("may have lost writes"));
  EXPECT_EQ(SavedState().at("as_of_ms"), 0);
  source_.Start(1);
  EXPECT_TRUE(BecomesEqual()) << copy.err();
}

TEST_F(ReplicateTest, AStandbyThatHasGoneBackIsMarkedIncompleteWithoutTheSource) {
  ASSERT_EQ(RunToEnd(Copy({"a/", "--once", "--standby"})).code, 0);
  TakeSnapshot(target_);
  WriteMany(source_, 0, 20, 1, "v");
  ASSERT_EQ(RunToEnd(Copy({"a/", "--once"})).code, 0);
  source_.Kill(1);
  ReturnToSnapshot(target_);

  const Process copy(Copy({"a/"}));
  ASSERT_TRUE(Says(copy, "waiting for the source")) << copy.err();
  const Finished refused = target_.Kvctl({"promote", "--timeout", "50s"});
  EXPECT_EQ(refused.code, 10) << refused;
  source_.Start(1);
  EXPECT_TRUE(BecomesEqual()) << copy.err();
}

TEST_F(ReplicateTest, CompareWarnsOfAPrefixWithoutKeys) {
  EXPECT_THAT(Compare({"typo/"}).err, HasSubstr("neither cluster has a key"));
}

TEST_F(ReplicateTest, WritesThatTheTargetLosesBeforeItHasConfirmedThemAreRepeated) {
  Process copy(Copy({"a/"}));
  ASSERT_TRUE(Says(copy, "following")) << copy.err();
  TakeSnapshot(target_);
  Put(source_, "a/late");
  ASSERT_TRUE(BecomesEqual()) << copy.err();
  copy.Signal(SIGSTOP);
  ReturnToSnapshot(target_);
  copy.Signal(SIGCONT);
  EXPECT_TRUE(BecomesEqual()) << copy.err();
}

TEST_F(ReplicateTest, CompareFindsWhatOthersHaveWrittenAndOnceMendsIt) {
  WriteMany(source_, 0, 10, 1, "v");
  ASSERT_EQ(RunToEnd(Copy({"a/", "--once"})).code, 0);
  WriteMany(target_, 1, 2, 1, std::nullopt);
  Put(target_, "a/2", "other");
  ASSERT_EQ(target_.Kvctl({"ttl", "a/3", "--set", "1d"}).code, 0);
  Put(target_, "a/own");
  const Finished different = Compare({"a/", "--lag", "0"});
  EXPECT_EQ(different.code, 13) << different;
  EXPECT_EQ(different.out,
            "only in the source   \"a/1\"\n"
            "another value        \"a/2\"\n"
            "another expiry time  \"a/3\"\n"
            "only in the target   \"a/own\"\n"
            "different: 4 of 11 keys\n");

  EXPECT_EQ(RunToEnd(Copy({"a/", "--once"})).code, 0);
  const Finished equal = Compare({"a/"});
  EXPECT_EQ(equal.code, 0) << equal;
  EXPECT_EQ(equal.out, "equal: 10 keys\n");

  EXPECT_EQ(source_.Kvctl({"compare", "--to", source_.endpoints(), "a/"}).code, 2);
  target_.Kill(1);
  EXPECT_EQ(Compare({"a/"}).code, 5);
}

TEST_F(ReplicateTest, CompareDoesNotCallAKeyDifferentThatIsStillWritten) {
  Put(source_, "a/hot", "0");
  const std::jthread writer([client = source_.ClientOf(1)](const std::stop_token& stop) {
    while (!stop.stop_requested()) EXPECT_TRUE(client.Increment("a/hot").ok());
  });
  const Finished changing = Compare({"a/", "-o", "json"});
  EXPECT_EQ(changing.code, 14) << changing;
  EXPECT_EQ(nlohmann::json::parse(changing.out).at("result"), "changing");
}

TEST_F(ReplicateTest, KeysThatExpireByTheTargetsWrongClockAreReported) {
  const std::string why = KVD_WHY_NO_FAKETIME;
  if (!why.empty()) GTEST_SKIP() << why;
  target_.Kill(1);
  target_.Start(1, {Preloading(KVD_FAKETIME), "FAKETIME=+3h", "FAKETIME_DONT_FAKE_MONOTONIC=1",
                    "FAKETIME_FORCE_MONOTONIC_FIX=0"});
  target_.AwaitReady();
  Put(source_, "a/lasting");
  const Finished harmless = RunToEnd(Copy({"a/", "--once", "--standby"}));
  EXPECT_EQ(harmless.code, 0) << harmless;
  EXPECT_THAT(harmless.err, HasSubstr("ahead of the source's"));

  ASSERT_EQ(source_.Kvctl({"put", "a/session", "v", "--ttl", "1h"}).code, 0);
  const Finished lossy = RunToEnd(Copy({"a/", "--once"}));
  EXPECT_EQ(lossy.code, 10) << lossy;
  EXPECT_EQ(target_.Kvctl({"promote", "--yes"}).code, 10) << "the standby lacks a key";
  EXPECT_THAT(lossy.err, HasSubstr("\"a/session\""));
  const Finished compared = Compare({"a/", "--lag", "0"});
  EXPECT_EQ(compared.code, 13) << compared;
  EXPECT_THAT(compared.err, HasSubstr("the clock of the target"));
  EXPECT_EQ(SavedState().at("needs_repair"), true);

  target_.Kill(1);
  target_.Start(1);  // With the correct clock. The partition of the key stays ahead.
  target_.AwaitReady();
  const Finished still_lossy = RunToEnd(Copy({"a/", "--once"}));
  EXPECT_EQ(still_lossy.code, 10) << still_lossy;
}

TEST_F(ReplicateFromThreeTest, TheSourceIsNotBackBeforeItsPartitionsAre) {
  for (int node = 1; node <= 3; ++node) source_.Kill(node);
  const Process copy(Copy({"a/"}));
  ASSERT_TRUE(Says(copy, "waiting for the source")) << copy.err();
  source_.Start(1);
  ASSERT_TRUE(Says(copy, "the state of this copy")) << copy.err();
  EXPECT_THAT(copy.err(), Not(HasSubstr("is back")));
  source_.Start(2);
  EXPECT_TRUE(Says(copy, "the source is back")) << copy.err();
}

TEST_F(ReplicateTest, TheSourceIsRefusedAsItsOwnTarget) {
  const Finished refused = RunToEnd(CopyTo(source_, {"a/", "--yes"}));
  EXPECT_EQ(refused.code, 2) << refused;
  EXPECT_THAT(refused.err, HasSubstr("the target is the source"));
}

TEST_F(ReplicateTest, ANewEmptySourceDoesNotEmptyTheCopy) {
  Put(source_, "a/precious");
  Process copy(Copy({"a/", "--yes"}));
  ASSERT_TRUE(Says(copy, "following")) << copy.err();
  Refound(source_);
  EXPECT_EQ(copy.Wait(kTimeout), 10) << copy.err();
  EXPECT_EQ(RunToEnd(Copy({"a/", "--yes"})).code, 10);
  EXPECT_EQ(KeysIn(target_), (Keys{{"a/precious", {"v", 0}}}));
}

TEST_F(ReplicateTest, ANewTargetIsNotTakenForTheCopy) {
  Process copy(Copy({"a/"}));
  ASSERT_TRUE(Says(copy, "following")) << copy.err();
  Refound(target_);
  EXPECT_EQ(copy.Wait(kTimeout), 10) << copy.err();
  EXPECT_THAT(copy.err(), HasSubstr("the target is now"));
}

TEST_F(ReplicateTest, TheLagGrowsWhileEitherClusterIsDown) {
  const std::string metrics = target_.folder() / "copy.prom";
  const auto lag = [&] {
    const std::string text = ReadWholeFile(metrics);
    return std::stod(text.substr(text.find("} ", text.find("\nkvd_replicate_lag_seconds{")) + 2));
  };
  const Process copy(Copy({"a/", "--metrics-file", metrics}));
  ASSERT_TRUE(Says(copy, "following")) << copy.err();
  target_.Kill(1);
  Put(source_, "a/late");
  ASSERT_TRUE(Eventually([&] { return lag() > 2; }));
  ASSERT_TRUE(Says(copy, "waiting for the target"));
  target_.Start(1);
  ASSERT_TRUE(BecomesEqual()) << copy.err();
  ASSERT_TRUE(Eventually([&] { return lag() < 2; }));
  source_.Kill(1);
  EXPECT_TRUE(Eventually([&] { return lag() > 2; }));
}

TEST_F(ReplicateTest, AValueThatTheTargetRefusesIsNeverSkipped) {
  const Cluster small(
      {.nodes = 1,
       .partitions = 16,
       .settings = std::string(Cluster::kQuickStop) + "limits: { max_value_bytes: 1KiB }\n"});
  Put(source_, "a/large", std::string(2000, 'v'));
  for (int run = 0; run < 2; ++run) {
    const Finished refused = RunToEnd(CopyTo(small, {"a/", "--once"}));
    EXPECT_EQ(refused.code, 9) << refused;
    EXPECT_THAT(refused.err, HasSubstr("the target: key \"a/large\""));
  }
  Put(small, "a/own");
  EXPECT_EQ(RunToEnd(CopyTo(small, {"a/", "--once"})).code, 2) << "a failed start is no consent";
}

TEST_F(ReplicateTest, TheTargetHasCertificatesOfItsOwnAndGrantsOnlyThePrefix) {
  const TempFolder folder;
  const Authority authority(folder.path());
  authority.Issue("node", "n1", "IP:127.0.0.1");
  authority.Issue("admin", "root");
  authority.Issue("client", "copier");
  const client::Tls root{authority.ca(), authority.certificate("root"), authority.key("root")};
  const std::string settings = fmt::format(
      "tls: {{ mode: mutual, ca_file: {}, cert_file: {}, key_file: {} }}\n"
      "auth: {{ rules: [ {{ identity: \"kvd://demo/admin/*\", allow: [read, write, admin] }},"
      " {{ identity: \"*\", allow: [read, write], prefix: a/ }} ] }}\n",
      authority.ca(), authority.certificate("n1"), authority.key("n1"));
  const Cluster secure({.nodes = 1, .partitions = 16, .settings = settings, .tls = root});
  Put(source_, "a/1");
  const Finished copied = RunToEnd(
      CopyTo(secure, {"a/", "--once", "--to-cacert", root.ca_file, "--to-cert",
                      authority.certificate("copier"), "--to-key", authority.key("copier")}));
  EXPECT_EQ(copied.code, 0) << copied;
  EXPECT_EQ(secure.Kvctl({"wait", "--key", "a/1", "--value", "v"}).code, 0);
}

}  // namespace
}  // namespace kvd::testing
