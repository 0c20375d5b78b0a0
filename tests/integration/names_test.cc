// Hosts that are called by names, which only their hosts files know: the DNS server takes questions
// and answers none.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/integration/support/logs.h"
#include "tests/support/binaries.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"
#include "tests/support/files.h"
#include "tests/support/hosts.h"

namespace kvd::testing {
namespace {

using ::testing::HasSubstr;

constexpr int kHosts = 3;
constexpr int kOutside = 0;

class NamesTest : public ::testing::Test {
 protected:
  void SetUp() override {
    if (const std::string why = Hosts::WhyNone(); !why.empty()) GTEST_SKIP() << why;
    hosts_ = std::make_unique<Hosts>(kHosts);
    WriteWholeFile(PathOf("resolv.conf"), "nameserver 10.93.0.254\n");
    const std::string listen =
        "import socket, time; s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); "
        "s.bind(('', 53)); time.sleep(3600)";
    processes_.push_back(std::make_unique<Process>(
        Process::Options{.command = hosts_->On(kOutside, {KVD_PYTHON, "-c", listen})}));
    std::string text = "version: 1\ncluster: { name: demo, partitions: 16 }\nnodes:\n";
    for (int node = 1; node <= kHosts; ++node) {
      text +=
          fmt::format("  - {{ name: {}, address: \"{}:7400\" }}\n", NodeName(node), HostName(node));
    }
    WriteWholeFile(
        PathOf("cluster.yaml"),
        text + fmt::format("defaults: {{ data_dir: '{}/${{node}}', http_listen: \"\" }}\n"
                           "tls: {{ allow_insecure: true }}\n",
                           folder_.path().string()));
  }

  [[nodiscard]] std::string PathOf(const std::string& name) const { return folder_.path() / name; }
  [[nodiscard]] static std::string HostName(int host) { return fmt::format("kvd-host{}", host); }

  // Runs on a host that has the others' addresses in its hosts file, and `own` for itself.
  [[nodiscard]] std::vector<std::string> On(int host, const std::string& own,
                                            std::vector<std::string> words) const {
    std::string known = "127.0.0.1 localhost\n";
    for (int each = 1; each <= kHosts; ++each) {
      known += (each == host ? own : Hosts::AddressOf(each)) + " " + HostName(each) + "\n";
    }
    const std::string file = PathOf(fmt::format("hosts{}", host));
    // Once: whoever runs there already must not find it half written.
    if (ReadWholeFile(file) != known) WriteWholeFile(file, known);
    const std::string script =
        fmt::format("mount --bind {} /etc/hosts && mount --bind {} /etc/resolv.conf && exec \"$@\"",
                    file, PathOf("resolv.conf"));
    words.insert(words.begin(), {"unshare", "--mount", "sh", "-c", script, "sh"});
    return hosts_->On(host, std::move(words));
  }

  void Start(int node, const std::string& own) {
    processes_.push_back(std::make_unique<Process>(Process::Options{
        .command = On(node, own,
                      {KvdBinary(), "--config", PathOf("cluster.yaml"), "--node", NodeName(node)}),
        .log_file = PathOf(NodeName(node) + ".log")}));
  }

  [[nodiscard]] Finished Kvctl(int host, const std::string& own,
                               std::vector<std::string> words) const {
    words.insert(words.begin(), {"--insecure", "-e", HostName(1) + ":7400"});
    return RunToEnd({.command = On(host, own, KvctlCommand(std::move(words)).command)});
  }

  const TempFolder folder_;
  std::unique_ptr<Hosts> hosts_;
  std::vector<std::unique_ptr<Process>> processes_;
};

TEST_F(NamesTest, NodesAndPipelinesFindOneAnotherByTheHostsFileWhileDnsIsSilent) {
  for (int node = 1; node <= kHosts; ++node) Start(node, Hosts::AddressOf(node));
  const auto put = [&] { return Kvctl(kOutside, "", {"put", "key", "value"}); };
  EXPECT_TRUE(Eventually([&] { return put().code == 0; })) << put();
  const Finished bench =
      Kvctl(kOutside, "", {"bench", "--pipeline", "--records", "100", "--duration", "100ms"});
  EXPECT_EQ(bench.code, 0) << bench;
}

// As Debian's installer writes it.
TEST_F(NamesTest, ANodeWhoseHostCallsItselfLoopbackSaysThatNobodyGetsThereAndWhatToWrite) {
  const std::string own = "127.0.1.1";
  const std::string why =
      "n1 listens on kvd-host1, which is 127.0.1.1 on this machine: no other machine gets there; "
      "give kvd-host1 its real address in /etc/hosts, or write listen: \"0.0.0.0:7400\"";
  const Finished checked = RunToEnd({.command = On(1, own,
                                                   {KvdBinary(), "--config", PathOf("cluster.yaml"),
                                                    "--node", "n1", "--check-config"})});
  EXPECT_EQ(checked.code, 0) << checked;
  EXPECT_THAT(checked.err, HasSubstr("warning: " + why));

  Start(1, own);
  const auto status = [&] { return Kvctl(1, own, {"status"}).out; };
  EXPECT_TRUE(Eventually([&] { return status().find(why) != std::string::npos; })) << status();
  EXPECT_TRUE(Logs(PathOf("n1.log"), "no other machine gets there"));
}

}  // namespace
}  // namespace kvd::testing
