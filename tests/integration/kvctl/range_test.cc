// kvctl's commands over many keys, against real nodes.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <nlohmann/json.hpp>
#include <string>

#include "tests/support/binaries.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"

namespace kvd::testing {
namespace {

using ::testing::HasSubstr;

class KvctlRangeTest : public ::testing::Test {
 protected:
  void SetUp() override {
    std::string lines;
    for (int i = 0; i < 500; ++i) {
      lines += fmt::format("{{\"key\":\"k{0:03}\",\"value\":\"{0:0100}\"}}\n", i);
      listing_ += fmt::format("k{0:03}\t{0:0100}\n", i);
    }
    ASSERT_EQ(cluster_.Kvctl({"import", "-"}, lines).out, "imported 500 keys\n");
  }

  Cluster cluster_{{.partitions = 16}};
  std::string listing_;
};

TEST_F(KvctlRangeTest, ATokenContinuesItsOwnScanAtAnyNode) {
  const Finished first = cluster_.KvctlAt(1, {"scan", "k", "--limit", "250", "-o", "json"});
  ASSERT_EQ(first.code, 0) << first;
  const std::string token = nlohmann::json::parse(first.err)["next"];
  EXPECT_EQ(cluster_.KvctlAt(2, {"scan", "k", "--after", token}).out,
            listing_.substr(listing_.size() / 2));
  const Finished other = cluster_.Kvctl({"scan", "k2", "--after", token});
  EXPECT_EQ(other.code, 2) << other;
  EXPECT_EQ(other.out, "");
}

TEST_F(KvctlRangeTest, AReverseScanGoesOnAtItsTokenButOnlyInReverse) {
  const Finished first = cluster_.Kvctl({"scan", "k", "--reverse", "--limit=2", "-o", "json"});
  ASSERT_EQ(first.code, 0) << first;
  const std::string token = nlohmann::json::parse(first.err)["next"];
  EXPECT_EQ(cluster_.Kvctl({"keys", "k", "--reverse", "--limit=2", "--after", token}).out,
            "k497\nk496\n");
  EXPECT_EQ(cluster_.Kvctl({"keys", "k", "--after", token}).code, 2);
}

TEST_F(KvctlRangeTest, AnExportThatFailsInTheMiddleOfALineIsResumedAndRestoresAllKeys) {
  std::string lines;  // With these keys, the export needs more than one page.
  for (int i = 0; i < 10'000; ++i) lines += fmt::format("{{\"key\":\"kk{}\",\"value\":\"\"}}\n", i);
  ASSERT_EQ(cluster_.Kvctl({"import", "-"}, lines).code, 0);
  const std::string file = cluster_.folder() / "all.jsonl";
  const Finished cut =
      RunToEnd({.command = {"/bin/bash", "-c", R"(trap "" XFSZ; ulimit -f 128; exec "$@")", "bash",
                            KvctlBinary(), "-e", cluster_.endpoints(), "export", file}});
  ASSERT_THAT(cut.err, HasSubstr("To continue: --resume")) << cut;
  EXPECT_FALSE(std::filesystem::exists(file));
  EXPECT_EQ(cluster_.Kvctl({"export", file, "--resume", "--prefix", "k1"}).code, 2);
  EXPECT_EQ(cluster_.Kvctl({"export", file, "--resume"}).out,
            "exported 10500 keys to " + file + "\n");

  EXPECT_EQ(cluster_.Kvctl({"del", "--prefix", "k", "--yes"}).out, "deleted 10500 keys\n");
  EXPECT_EQ(cluster_.Kvctl({"count"}).out, "0\n");
  EXPECT_EQ(cluster_.Kvctl({"import", file}).out, "imported 10500 keys\n");
  EXPECT_EQ(cluster_.Kvctl({"scan", "--to", "kk"}).out, listing_);
}

TEST_F(KvctlRangeTest, AnImportNamesTheLineThatTheClusterRefuses) {
  const std::string good = "{\"key\":\"a\",\"value\":\"1\"}\n";
  const std::string large = fmt::format("{{\"key\":\"b\",\"value\":\"{:1100000}\"}}\n", 1);
  const Finished refused = cluster_.Kvctl({"import", "-"}, good + large + good);
  EXPECT_EQ(refused.code, 9);
  EXPECT_THAT(refused.err, HasSubstr("--from-line 2\n"));
}

TEST_F(KvctlRangeTest, AnImportWhoseFirstLineIsRefusedWritesFewFurtherLines) {
  std::string lines = fmt::format("{{\"key\":\"large\",\"value\":\"{:1100000}\"}}\n", 1);
  for (int i = 0; i < 20'000; ++i) lines += fmt::format("{{\"key\":\"n{}\",\"value\":\"\"}}\n", i);
  WriteWholeFile(cluster_.folder() / "lines.jsonl", lines);
  EXPECT_EQ(cluster_.Kvctl({"import", cluster_.folder() / "lines.jsonl"}).code, 9);
  EXPECT_LT(std::stoi(cluster_.Kvctl({"count", "n"}).out), 2048);
}

TEST_F(KvctlRangeTest, KeysOfABatchAreListedUntilTheyExpire) {
  EXPECT_EQ(cluster_.Kvctl({"batch", "put {u}a 1 --ttl 100y", "put {u}b 2 --ttl 1h"}).code, 0);
  EXPECT_EQ(cluster_.Kvctl({"batch", "put {u}c 3", "check {u}a --if-value 2"}).code, 4);
  EXPECT_EQ(cluster_.Kvctl({"keys", "{u}"}).out, "{u}a\n{u}b\n");
  EXPECT_EQ(cluster_.Kvctl({"ttl", "{u}b", "--set", "50ms"}).code, 0);
  EXPECT_TRUE(Eventually([&] { return cluster_.Kvctl({"keys", "{u}"}).out == "{u}a\n"; }));
  EXPECT_EQ(cluster_.Kvctl({"get", "{u}b"}).code, 3);
}

TEST_F(KvctlRangeTest, AnImportWritesTheLinesOfAPipeThatPauses) {
  const std::string script = R"({ echo '{"key":"early","value":"1"}'
    "$@" wait --key early --timeout 30s >&2 && echo '{"key":"late","value":"2"}'; } | "$@" import -)";
  const Finished imported = RunToEnd(
      {.command = {"/bin/bash", "-c", script, "bash", KvctlBinary(), "-e", cluster_.endpoints()}});
  EXPECT_EQ(imported.out, "imported 2 keys\n") << imported;
}

}  // namespace
}  // namespace kvd::testing
