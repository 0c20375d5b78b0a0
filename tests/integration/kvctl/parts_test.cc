// The library and the tools on a key with parts, between clusters with different numbers of
// partitions. The root of the key is a hash of its parts, so a torn copy shows.

#include "client/parts.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <csignal>
#include <cstdint>
#include <map>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "client/mirror.h"
#include "client/partition_reader.h"
#include "client/pipeline.h"
#include "client/transaction.h"
#include "client/watch.h"
#include "common/hash.h"
#include "tests/integration/support/backups.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"
#include "tests/support/noise.h"

namespace kvd::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class KeyWithPartsTest : public ::testing::Test {
 protected:
  static constexpr const char* kKey = "a/queue";
  static constexpr uint64_t kPartBytes = 64 << 10;
  static constexpr uint64_t kPartsOfADraft = 20;
  static constexpr uint64_t kPartsBeyondAWrite = 70;

  static uint64_t HashOf(const Part& part) { return Hash64(*part.value) * (2 * part.number + 1); }

  // Adds parts at the end and removes some at the front, in one write.
  void Shift(uint64_t added, uint64_t removed) {
    client::PartsWriter writer(client_, kKey);
    for (; added > 0; --added, ++next_) {
      Part part{next_, NoiseOf(next_, kPartBytes)};
      sum_ += hashes_[next_] = HashOf(part);
      writer.Add(std::move(part));
    }
    for (; removed > 0; --removed, hashes_.erase(hashes_.begin())) {
      sum_ -= hashes_.begin()->second;
      writer.Add({hashes_.begin()->first});
    }
    const client::WriteOptions options{.if_version = version_,
                                       .expiry = client::Expiry::Ttl(std::chrono::hours(1))};
    const auto answer =
        version_ == 0 ? writer.Replace(root(), options) : writer.Update(root(), options);
    ASSERT_TRUE(answer.ok()) << answer.error().message;
    ASSERT_TRUE(answer->written());
    version_ = answer->version;
  }

  [[nodiscard]] std::jthread KeepShifting() {
    return std::jthread([this](const std::stop_token& stop) {
      while (!stop.stop_requested() && !HasFailure()) Shift(1, 1);
    });
  }

  [[nodiscard]] std::string root() const { return std::to_string(sum_); }

  // Empty if the key is absent. A test failure if the root does not fit the parts.
  [[nodiscard]] std::string RootInTarget() const {
    client::PartsReader reader(target_.ClientOf(1), kKey);
    for (uint64_t sum = 0;;) {
      const client::PartsPage page = *reader.NextPage();
      for (const Part& part : page.parts) sum += HashOf(part);
      if (!page.is_last) continue;
      EXPECT_EQ(page.root.value, page.root.version == 0 ? "" : std::to_string(sum));
      return page.root.value;
    }
  }

  [[nodiscard]] int Compare() const {
    return source_.Kvctl({"compare", "--to", target_.endpoints(), "a/", "--lag", "1ms"}).code;
  }

  [[nodiscard]] Process::Options Replicate(std::vector<std::string> words) const {
    words.insert(words.begin(), {"-e", source_.endpoints(), "replicate", "--to",
                                 target_.endpoints(), "a/", "--state", path_, "--timeout", "0"});
    return KvctlCommand(std::move(words));
  }

  const Cluster source_{{.nodes = 1, .partitions = 16}};
  const Cluster target_{{.nodes = 1, .partitions = 32}};
  const client::Client client_ = source_.ClientOf(1);
  const std::string path_ = source_.folder() / "copy";
  std::map<PartNumber, uint64_t> hashes_;
  PartNumber next_ = 0;
  uint64_t sum_ = 0;
  Version version_ = 0;
};

TEST_F(KeyWithPartsTest, ReadersGoOnAndNeverTakeTheRootForTheValue) {
  Shift(2, 0);
  PutContents(source_, {{"a/z", "last"}});
  EXPECT_THAT(client_.Get(kKey).error().message, HasSubstr("Options::accepts_parts"));
  EXPECT_FALSE(client::Pipeline::Open({.endpoints = {source_.endpoints()}})->Get(kKey).get().ok());
  EXPECT_TRUE(client_.Scan({}, {.want = client::Want::kHeads})->entries.at(0).has_parts);
  EXPECT_TRUE(client::Watcher(client_, {.key = kKey}, {.omit_values = true}).Next().ok());

  const client::Client accepting = *client::Client::Open({.endpoints = {source_.endpoints()},
                                                          .timeout = std::chrono::seconds(25),
                                                          .accepts_parts = true});
  const auto mirror = client::Mirror::Open(accepting, "a/");
  for (const auto& entry :
       {accepting.Get(kKey)->entry, accepting.Read({kKey})->at(0).entry, mirror->Get(kKey)}) {
    EXPECT_TRUE(entry && entry->has_parts && entry->value.empty() && entry->root == root());
  }
  EXPECT_FALSE(accepting.Transact([](client::Transaction& tx) { (void)tx.Get(kKey); }).ok());
  EXPECT_FALSE(
      client::PartitionReader(client_, client_.Exists(kKey)->served.partition).NextPage().ok());

  const std::string line = "a/queue\t(large collection)\thas_parts\n";
  EXPECT_EQ(source_.Kvctl({"scan"}).out, line + "a/z\tlast\n");
  for (const char* format : {"raw", "hex", "base64"}) {
    const Finished exact = source_.Kvctl({"scan", "-o", format});
    EXPECT_EQ(exact.code, 1) << exact;
    EXPECT_EQ(exact.out, "");
  }
  EXPECT_THAT(source_.Kvctl({"shell", "--keep-going"}, "get a/queue\nget a/z\n").out,
              HasSubstr("last"));
  const Finished got = source_.Kvctl({"get", kKey, "a/z"});
  EXPECT_EQ(got.code, 1);
  EXPECT_EQ(got.out, "last\n");
  EXPECT_FALSE(KvctlJson(source_, {"get", kKey}).contains("value"));

  const Process watch(KvctlCommand({"-e", source_.endpoints(), "watch", "--key", kKey}));
  ASSERT_TRUE(Eventually([&] { return watch.out() == "put\t" + line; })) << watch.err();
  Shift(1, 0);
  EXPECT_TRUE(Eventually([&] { return watch.out() == "put\t" + line + "put\t" + line; }));

  const Finished table = source_.Kvctl({"export", path_ + ".csv"});
  EXPECT_EQ(table.code, 1);
  EXPECT_THAT(table.err, HasSubstr("JSON lines"));
  EXPECT_THAT(table.err, Not(HasSubstr("--resume")));
}

TEST_F(KeyWithPartsTest, BackupsAndExportsOfAChangingKeyAreWhole) {
  Shift(kPartsOfADraft, 0);
  const auto expect_whole_after = [&](const std::vector<std::string>& words) {
    KvctlJson(target_, words);
    EXPECT_NE(RootInTarget(), "");
    KvctlJson(target_, {"del", kKey});
  };
  for (const char* cut : {"--no-cut", "--cut"}) {
    const std::jthread writer = KeepShifting();
    EXPECT_EQ(KvctlJson(source_, {"backup", "create", path_, cut, "--rate", "0"})["keys"], 1);
    expect_whole_after({"restore", path_});
  }
  const std::jthread writer = KeepShifting();
  EXPECT_EQ(KvctlJson(source_, {"export", path_ + ".gz"})["exported"], 1);
  expect_whole_after({"import", path_ + ".gz"});
}

TEST_F(KeyWithPartsTest, AnInterruptedRestoreOrImportLeavesNoKeyAndCanBeRepeated) {
  Shift(kPartsBeyondAWrite, 0);
  const std::map<std::string, std::string> inputs{
      {"restore", source_.Kvctl({"backup", "create", "-", "--rate", "0"}).out},
      {"import", source_.Kvctl({"export", "-"}).out}};
  for (const auto& [command, input] : inputs) {
    EXPECT_EQ(target_.Kvctl({command, "-"}, input.substr(0, input.size() - kPartBytes)).code, 11);
    EXPECT_EQ(RootInTarget(), "");
    EXPECT_EQ(target_.Kvctl({command, "-"}, input).code, 0);
    EXPECT_EQ(RootInTarget(), root());
    EXPECT_EQ(Compare(), 0);
    EXPECT_THAT(target_.Kvctl({"restore", "-", "-o", "json"}, inputs.at("restore")).out,
                HasSubstr(R"("existing":1)"));
    KvctlJson(target_, {"del", kKey});
  }
}

TEST_F(KeyWithPartsTest, ACopyIsWholeAtEveryMomentAndEndsEqual) {
  Shift(kPartsOfADraft, 0);
  std::optional<std::jthread> writer = KeepShifting();
  const Process copy(Replicate({"--writable"}));
  std::string last;
  for (int states = 0; states < 4; ++states) {
    ASSERT_TRUE(Eventually([&] { return RootInTarget() != last; })) << copy.err();
    last = RootInTarget();
  }
  writer.reset();
  const auto becomes_equal = [&] { return Eventually([&] { return RootInTarget() == root(); }); };
  ASSERT_TRUE(becomes_equal()) << copy.err();

  copy.Signal(SIGSTOP);
  Shift(kPartsBeyondAWrite / 2, 1);
  Shift(kPartsBeyondAWrite / 2, 1);
  copy.Signal(SIGCONT);
  ASSERT_TRUE(becomes_equal()) << copy.err();

  KvctlJson(target_, {"del", kKey});
  Shift(1, kPartsBeyondAWrite);
  ASSERT_TRUE(becomes_equal()) << copy.err();
  PutContents(source_, {{kKey, "plain"}});
  EXPECT_TRUE(Eventually([&] { return Compare() == 0; }));
}

TEST_F(KeyWithPartsTest, ManyShortCollectionsAreCopiedBesideALongOne) {
  Shift(kPartsOfADraft, 0);
  for (uint64_t i = 0; i < 40; ++i) {
    client::PartsWriter writer(client_, "a/{one}" + std::to_string(i));
    writer.Add({i, "part"});
    ASSERT_TRUE(writer.Replace("root").ok());
  }
  ASSERT_EQ(RunToEnd(Replicate({"--once"})).code, 0);
  EXPECT_EQ(Compare(), 0);
  ASSERT_EQ(*target_.ClientOf(1).DeletePrefix("a/"), 41U);
  EXPECT_EQ(target_.Kvctl({"import", "-"}, source_.Kvctl({"export", "-"}).out).code, 0);
  EXPECT_EQ(Compare(), 0);
}

TEST_F(KeyWithPartsTest, AWrongPartUnderAnEqualRootIsFoundAndRepaired) {
  Shift(3, 0);
  ASSERT_EQ(RunToEnd(Replicate({"--once"})).code, 0);
  EXPECT_EQ(Compare(), 0);
  const client::Client target = target_.ClientOf(1);
  client::PartsWriter writer(target, kKey);
  writer.Add({1, NoiseOf(99, kPartBytes)});
  ASSERT_TRUE(writer
                  .Update(root(), {.if_version = target.Exists(kKey)->version,
                                   .expiry = client::Expiry::Keep()})
                  ->written());
  EXPECT_EQ(Compare(), 13);
  ASSERT_EQ(RunToEnd(Replicate({"--once"})).code, 0);
  EXPECT_EQ(RootInTarget(), root());
}

}  // namespace
}  // namespace kvd::testing
