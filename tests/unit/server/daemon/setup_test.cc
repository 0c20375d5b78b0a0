// Cluster files on disk, and what a process makes of them before it touches its data.

#include "server/daemon/setup/setup.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <fstream>

namespace kvd::daemon {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::StartsWith;

constexpr char kThreeNodes[] = R"(version: 1
cluster: { name: demo }
nodes:
  - { name: n1, address: "127.0.0.1:7400" }
  - { name: n2, address: "127.0.0.1:7410" }
  - { name: n3, address: "127.0.0.1:7420" }
)";

class SetupTest : public ::testing::Test {
 protected:
  SetupTest() { Write(kThreeNodes); }
  ~SetupTest() override { std::remove(path_.c_str()); }

  void Write(const std::string& text) { std::ofstream(path_) << text; }

  [[nodiscard]] NodeCommandLine LineFor(const std::string& node) const {
    NodeCommandLine line;
    line.config_path = path_;
    if (!node.empty()) line.node_flag = node;
    return line;
  }

  [[nodiscard]] daemon::Setup Made(const NodeCommandLine& line) const {
    auto setup = MakeSetup(line);
    if (const auto* failure = std::get_if<ExitError>(&setup)) ADD_FAILURE() << failure->message;
    return std::holds_alternative<daemon::Setup>(setup) ? std::get<daemon::Setup>(setup)
                                                        : daemon::Setup{};
  }

  // Why there is no setup.
  [[nodiscard]] std::string Refused(const NodeCommandLine& line) const {
    const auto setup = MakeSetup(line);
    const auto* failure = std::get_if<ExitError>(&setup);
    if (failure == nullptr) {
      ADD_FAILURE() << "accepted";
      return "";
    }
    EXPECT_EQ(failure->code, kConfiguration);
    return failure->message;
  }

  const std::string path_ =
      ::testing::TempDir() + "kvd_setup_" + std::to_string(getpid()) + ".yaml";
};

class MemoryFitTest : public SetupTest {
 protected:
  daemon::Setup Within(uint64_t limit_mib, const std::string& settings = "") {
    Write(kThreeNodes + settings);
    return std::get<daemon::Setup>(MakeSetup(LineFor("n1"), limit_mib * config::kMiB));
  }
};

TEST_F(MemoryFitTest, DefaultsThatFitStay) {
  EXPECT_EQ(Within(0).memory.needed_bytes, 1196 * config::kMiB);
  EXPECT_EQ(Within(1600).memory.needed_bytes, 1196 * config::kMiB);
}

TEST_F(MemoryFitTest, DefaultsShrinkToThreeQuartersOfTheLimit) {
  const auto setup = Within(1024);
  EXPECT_EQ(setup.file.storage.block_cache, 128 * config::kMiB);
  EXPECT_EQ(setup.file.storage.write_buffer, 16 * config::kMiB);
  EXPECT_EQ(setup.file.limits.max_inflight_bytes, 128 * config::kMiB);
  EXPECT_EQ(DescribeMemory(setup.file, setup.memory)->level, LogLevel::kInfo);
  EXPECT_TRUE(Within(512).memory.fits());
}

TEST_F(MemoryFitTest, AnExplicitSettingStaysEvenIfItEqualsTheDefault) {
  const auto setup = Within(1024, "storage: { block_cache: 256MiB }");
  EXPECT_EQ(setup.file.storage.block_cache, 256 * config::kMiB);
  EXPECT_TRUE(setup.memory.fits());
}

TEST_F(MemoryFitTest, SettingsThatDoNotFitAreAWarning) {
  const auto setup = Within(1024, "limits: { max_inflight_bytes: 1GiB }");
  EXPECT_EQ(setup.file.storage.block_cache, 16 * config::kMiB);
  const LogLine line = *DescribeMemory(setup.file, setup.memory);
  EXPECT_EQ(line.level, LogLevel::kWarn);
  EXPECT_THAT(line.message, HasSubstr("2.3 GiB of memory, and its cgroup allows 1 GiB"));
}

TEST_F(SetupTest, NodeIsTheOneOfTheFlag) {
  const daemon::Setup setup = Made(LineFor("n2"));
  EXPECT_EQ(setup.node.name, "n2");
  EXPECT_EQ(setup.node.address.port, 7410);
  EXPECT_EQ(setup.file.cluster.name, "demo");
  EXPECT_EQ(setup.path, path_);
  EXPECT_EQ(setup.warnings, "");
}

TEST_F(SetupTest, EnvironmentNamesTheNodeToo) {
  NodeCommandLine line = LineFor("");
  line.node_environment = "n3";
  EXPECT_EQ(Made(line).node.name, "n3");
}

TEST_F(SetupTest, SingleNodeNeedsNoName) {
  Write(
      "version: 1\ncluster: { name: solo }\nnodes:\n"
      "  - { name: only, address: \"127.0.0.1:7400\" }\n");
  EXPECT_EQ(Made(LineFor("")).node.name, "only");
}

TEST_F(SetupTest, OverridesWin) {
  NodeCommandLine line = LineFor("n1");
  line.overrides.data_dir = "/somewhere/else";
  line.overrides.log_level = LogLevel::kTrace;
  EXPECT_EQ(Made(line).node.data_dir, "/somewhere/else");
  EXPECT_EQ(Made(line).node.log_level, LogLevel::kTrace);
}

TEST_F(SetupTest, UnknownNodeIsRefusedNamingThoseThatAre) {
  EXPECT_THAT(Refused(LineFor("n9")), AllOf(HasSubstr("n9"), HasSubstr("n1")));
}

TEST_F(SetupTest, MissingFileIsRefusedNamingIt) {
  NodeCommandLine line = LineFor("n1");
  line.config_path = "/no/such/file.yaml";
  EXPECT_THAT(Refused(line), HasSubstr("/no/such/file.yaml"));
}

TEST_F(SetupTest, EveryMistakeOfTheFileIsSaidAtOnce) {
  Write("version: 1\ncluster: { nam: demo }\nnodes:\n  - { name: n1, address: 17 }\n");
  EXPECT_THAT(Refused(LineFor("n1")), AllOf(HasSubstr(path_ + ":2:"), HasSubstr(path_ + ":4:")));
}

TEST_F(SetupTest, OverrideThatBreaksARuleIsRefused) {
  NodeCommandLine line = LineFor("n1");
  line.overrides.peer_listen = config::HostPort::Parse("127.0.0.1:7400").value();
  EXPECT_THAT(Refused(line), HasSubstr("7400"));
}

// Accepted, with a warning.

TEST_F(SetupTest, WarningsOfTheFileAreThoseOfTheCheck) {
  Write(std::string(kThreeNodes) + "storage: { min_free: 5 }\n");
  const std::string warnings = Made(LineFor("n1")).warnings;
  EXPECT_THAT(warnings, HasSubstr(path_ + ":7:22: warning: storage.min_free is 5 bytes"));
  EXPECT_EQ(CheckConfig(LineFor("")).error, warnings);
}

// --check-config and --print-config.

TEST_F(SetupTest, CheckSaysOkAndWhatItIs) {
  const Ended ended = CheckConfig(LineFor(""));
  EXPECT_EQ(ended.code, kOk);
  EXPECT_EQ(ended.out, path_ + ": ok, cluster demo, 3 nodes, 256 partitions\n");
  EXPECT_EQ(ended.error, "");
}

TEST_F(SetupTest, CheckOfABadFileShowsThePlaceAndFails) {
  Write("version: 1\ncluster: { nam: demo }\n");
  const Ended ended = CheckConfig(LineFor(""));
  EXPECT_EQ(ended.code, kConfiguration);
  EXPECT_EQ(ended.out, "");
  EXPECT_THAT(ended.error, AllOf(HasSubstr(path_ + ":2:"), HasSubstr("error: ")));
}

TEST_F(SetupTest, CheckOfAMissingFileFails) {
  NodeCommandLine line = LineFor("");
  line.config_path = "/no/such/file.yaml";
  const Ended ended = CheckConfig(line);
  EXPECT_EQ(ended.code, kConfiguration);
  EXPECT_THAT(ended.error, AllOf(StartsWith("kvd: "), HasSubstr("/no/such/file.yaml")));
}

TEST_F(SetupTest, CheckForANodeJudgesThatNode) {
  const std::string file = std::string(kThreeNodes) + "defaults: { data_dir: \"" +
                           ::testing::TempDir() + "kvd-${node}\" }\n";
  Write(file);
  EXPECT_EQ(CheckConfig(LineFor("n1")).code, kOk);
  EXPECT_EQ(CheckConfig(LineFor("n9")).code, kConfiguration);
  Write(file + "tls: { mode: mutual, ca_file: /ca, cert_file: /c, key_file: /k }\n");
  const Ended ended = CheckConfig(LineFor("n1"));
  EXPECT_EQ(ended.code, kConfiguration);
  EXPECT_THAT(ended.error, StartsWith("kvd: tls.ca_file: /ca: No such file"));
}

TEST_F(SetupTest, EffectiveConfigurationIsPrinted) {
  NodeCommandLine line = LineFor("n2");
  line.action = NodeCommandLine::Action::kPrintEffective;
  const Ended ended = PrintConfig(line);
  EXPECT_EQ(ended.code, kOk);
  EXPECT_THAT(ended.out, AllOf(HasSubstr("demo"), HasSubstr("7410")));
}

TEST_F(SetupTest, CheckForANodeJudgesTheFilesItNeeds) {
  const auto checked = [&](const std::string& data_dir, const std::string& log) {
    Write(std::string(kThreeNodes) + "defaults: { data_dir: \"" + data_dir + "/${node}\" }\n" +
          "log: { file: \"" + log + "\" }\n");
    EXPECT_EQ(CheckConfig(LineFor("")).code, kOk);
    const Ended ended = CheckConfig(LineFor("n1"));
    EXPECT_EQ(ended.code, ended.error.empty() ? kOk : kConfiguration);
    return ended.error;
  };
  const std::string tmp = ::testing::TempDir();
  EXPECT_EQ(checked(tmp + "not/there/yet", tmp + "kvd.log"), "");
  EXPECT_THAT(checked("/dev/null", ""), AllOf(StartsWith("kvd: data_dir of n1: /dev/null is not"),
                                              HasSubstr("create /dev/null/n1")));
  EXPECT_THAT(checked(tmp, "/nowhere/at/all/kvd.log"), StartsWith("kvd: log.file: "));
  EXPECT_THAT(checked(tmp, tmp), StartsWith("kvd: log.file: "));
}

TEST_F(SetupTest, WithoutANodeWhatAllNodesRunWithIsPrinted) {
  NodeCommandLine line = LineFor("");
  line.action = NodeCommandLine::Action::kPrintEffective;
  const Ended ended = PrintConfig(line);
  EXPECT_EQ(ended.code, kOk);
  EXPECT_THAT(ended.out, AllOf(StartsWith("# What all nodes run with"), HasSubstr("7410")));
  line.overrides.data_dir = "/data";
  EXPECT_THAT(PrintConfig(line).error, HasSubstr("which node is this?"));
}

TEST_F(SetupTest, SampleNeedsNoFile) {
  NodeCommandLine line;
  line.action = NodeCommandLine::Action::kPrintSample;
  const Ended ended = PrintConfig(line);
  EXPECT_EQ(ended.code, kOk);
  EXPECT_THAT(ended.out, HasSubstr("cluster:"));
}

}  // namespace
}  // namespace kvd::daemon
