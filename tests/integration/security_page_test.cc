// The pages on security, followed by somebody who copies what they show.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <list>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "tests/support/authority.h"
#include "tests/support/binaries.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"
#include "tests/support/hosts.h"
#include "tests/support/http.h"

namespace kvd::testing {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

constexpr std::string_view kSecurity = "SECURITY.md";
constexpr std::string_view kFounding = "deploy/manual/cluster.md";
constexpr std::string_view kGranting = "deploy/manual/access.md";
constexpr std::string_view kRules = "deploy/manual/reference/access.md";

// What stands between "```LANGUAGE" and "```", one after the other.
std::vector<std::string> BlocksOf(std::string_view path, const std::string& language) {
  std::istringstream page(ReadWholeFile(std::filesystem::path(KVD_SOURCE_DIR) / path));
  std::vector<std::string> blocks;
  std::optional<std::string> within;  // The language of the block that the line is in.
  for (std::string line; std::getline(page, line);) {
    if (line.starts_with("```")) {
      within = within ? std::nullopt : std::optional(line.substr(3));
      if (within == language) blocks.emplace_back();
    } else if (within == language) {
      blocks.back() += line + "\n";
    }
  }
  return blocks;
}

std::string Replaced(std::string text, std::string_view from, std::string_view to) {
  for (size_t at = 0; (at = text.find(from, at)) != std::string::npos; at += to.size()) {
    text.replace(at, from.size(), to);
  }
  return text;
}

// The programs under test are found as kvd and kvctl.
Finished Typed(const std::filesystem::path& folder, const std::string& script,
               const std::string& endpoint = "") {
  const std::string definitions =
      fmt::format("kvd() {{ {} \"$@\"; }}\nkvctl() {{ {} \"$@\"; }}\n", KvdBinary(), KvctlBinary());
  return RunToEnd({.command = {"sh", "-euc", definitions + script},
                   .environment = {"KVCTL_ENDPOINTS=" + endpoint},
                   .directory = folder.string()});
}

// Three hosts and the operator's machine. The test does the work of rsync, ssh and systemd, and a
// folder stands for each host's /etc/kvd.
class Operator {
 public:
  explicit Operator(const std::string& cluster_file) {
    WriteWholeFile(home_.path() / "cluster.yaml", Replaced(cluster_file, "10.0.0.", "10.93.0."));
  }

  // Returns the number of commands.
  int Follow(const std::string& block) {
    std::istringstream lines(block);
    int commands = 0;
    for (std::string line; std::getline(lines, line); ++commands) {
      EXPECT_EQ(line.find_first_of(";&|$`"), std::string::npos) << "not one command: " << line;
      if (DoAtHost(1, line) || DoAtHost(2, line) || DoAtHost(3, line)) continue;
      const Finished done = Kvctl(Replaced(line, "kvctl ", ""));
      EXPECT_EQ(done.code, 0) << line << done;
    }
    return commands;
  }

  [[nodiscard]] Finished Kvctl(const std::string& words) const {
    return RunToEnd({.command = hosts_.On(0, {"sh", "-c", "\"$0\" " + words, KvctlBinary()}),
                     .environment = {"XDG_CONFIG_HOME=" + home_.path().string(), "USER=alice",
                                     "KVCTL_TIMEOUT=60s"},
                     .directory = home_.path().string()});
  }

  [[nodiscard]] std::string log() const { return ReadWholeFile(home_.path() / "log"); }

 private:
  bool DoAtHost(int host, const std::string& line) {
    const std::string node = NodeName(host);
    const std::string made = "kvd-certs/node/" + node + "/";
    const std::filesystem::path etc = home_.path() / node;
    if (line == fmt::format("rsync -a --chown=root:kvd {} root@10.0.0.{}:/etc/kvd", made, host)) {
      std::filesystem::copy(home_.path() / made, etc, std::filesystem::copy_options::recursive);
      return true;
    }
    if (line != fmt::format("ssh root@10.0.0.{} systemctl enable --now kvd@{}", host, node)) {
      return false;
    }
    const std::string file = etc / "cluster.yaml";
    WriteWholeFile(file, Replaced(ReadWholeFile(file), "/etc/kvd", etc.string()));
    nodes_.emplace_back(Process::Options{
        .command = hosts_.On(host, {KvdBinary(), "--config", file, "--node", node,
                                    "--log-format=text", "--data-dir", etc / "data"}),
        .log_file = home_.path() / "log"});
    return true;
  }

  const TempFolder home_;
  const Hosts hosts_{3};
  std::list<Process> nodes_;
};

TEST(SecurityPageTest, ThreeHostsTakeOneFileAndTenCommandsAGrantTwoAndARevocationOne) {
  if (const std::string why = Hosts::WhyNone(); !why.empty()) GTEST_SKIP() << why;
  constexpr int kNotPermitted = 8;
  const std::string billing =
      "--cert kvd-certs/client/billing/cert.pem --key kvd-certs/client/billing/key.pem ";
  Operator alice(BlocksOf(kFounding, "yaml").at(0));
  EXPECT_LE(alice.Follow(BlocksOf(kFounding, "sh").at(0)), 10);
  ASSERT_EQ(alice.Kvctl("get greeting").out, "hello") << alice.log();

  EXPECT_EQ(alice.Follow(BlocksOf(kGranting, "sh").at(0)), 2);
  const Finished misspelt = alice.Kvctl("access grant client/biling read --all-keys");
  EXPECT_NE(misspelt.err.find("did you mean 'client/billing'"), std::string::npos) << misspelt;
  EXPECT_EQ(alice.Kvctl(billing + "put billing/1 v").code, 0);
  EXPECT_EQ(alice.Kvctl(billing + "get greeting").code, kNotPermitted);

  EXPECT_EQ(alice.Follow(BlocksOf(kGranting, "sh").at(1)), 1);
  for (int host = 1; host <= 3; ++host) {
    const Finished put = alice.Kvctl(fmt::format("{} --context prod -e {}:7400 put billing/1 w",
                                                 billing, Hosts::AddressOf(host)));
    EXPECT_EQ(put.code, kNotPermitted) << put;
  }
  EXPECT_TRUE(Eventually([&] {
    return alice.log().find(
               "identity=kvd://prod/admin/alice from=10.93.0.254 "
               "action=\"change access: revoke") != std::string::npos;
  })) << alice.log();
}

TEST(SecurityPageTest, WhatItShowsMakesAClusterWhereItsRulesHold) {
  const TempFolder temporary;
  const std::filesystem::path& folder = temporary.path();
  const std::string commands = BlocksOf(kSecurity, "sh").at(0) + BlocksOf(kSecurity, "sh").at(1);
  EXPECT_EQ(Typed(folder, commands).code, 0);
  const std::string authority = ReadWholeFile(folder / "ca.key");
  const Finished again = Typed(
      folder, commands + "issue node n1 IP:127.0.0.1\nissue client reports-7\nissue client other");
  EXPECT_EQ(again.code, 0) << again;
  EXPECT_EQ(ReadWholeFile(folder / "ca.key"), authority);

  const auto files = [&](const std::string& who) {
    return client::Tls{.ca_file = folder / "ca.pem",
                       .cert_file = folder / (who + ".pem"),
                       .key_file = folder / (who + ".key")};
  };
  const std::string file = BlocksOf(kFounding, "yaml").at(0);
  const std::string tls = Replaced(file.substr(file.find("tls:")), "/etc/kvd/tls", folder.string());
  Cluster cluster({.nodes = 1,
                   .partitions = 16,
                   .settings = Cluster::kQuickStop + tls + BlocksOf(kRules, "yaml").at(0),
                   .tls = files("alice"),
                   .http = true});
  const std::string at = cluster.address(1);
  const Finished status = Typed(folder, BlocksOf(kSecurity, "").at(0), at);
  EXPECT_EQ(status.code, 0) << status;

  const auto billing = ClientAt(at, files("billing"));
  const auto reports = ClientAt(at, files("reports-7"));
  EXPECT_TRUE(billing.Put("billing/7", "secret value").ok());
  EXPECT_EQ(billing.Put("k", "secret value").error().reason, Reason::kPermissionDenied);
  EXPECT_TRUE(reports.Get("billing/7").ok());
  EXPECT_EQ(reports.Put("billing/7", "v").error().reason, Reason::kPermissionDenied);
  EXPECT_EQ(ClientAt(at, files("other")).Get("k").error().reason, Reason::kPermissionDenied);
  EXPECT_EQ(ClientAt(at, files("n1")).Get("k").error().reason, Reason::kPermissionDenied);
  EXPECT_TRUE(Eventually([&] {
    return cluster.log(1).find(
               "may not put  identity=kvd://demo/client/reports-7 needs=write "
               "rule=auth.rules[1] key=0x") != std::string::npos;
  }));
  for (const std::string& shown :
       {cluster.log(1), HttpGet(cluster.http_address(1), "/metrics").body}) {
    EXPECT_THAT(shown,
                AllOf(Not(IsEmpty()), Not(HasSubstr("secret value")), Not(HasSubstr("billing/7"))));
  }

  // What --check-access is shown to print is what it prints.
  const std::string console = BlocksOf(kRules, "console").at(0);
  const size_t output = console.find('\n') + 1;
  std::filesystem::copy(cluster.file(), folder / "cluster.yaml");
  EXPECT_EQ(Typed(folder, console.substr(2, output - 2)).out, console.substr(output));
}

TEST(SecurityPageTest, AnAuthorityIsReplacedWhileTheNodeServes) {
  const TempFolder folder;
  const Authority before(folder.path() / "before");
  const Authority after(folder.path() / "after");
  for (const Authority* each : {&before, &after}) {
    each->Issue("node", "n1", "IP:127.0.0.1");
    each->Issue("admin", "alice");
  }
  const std::string old_authority = ReadWholeFile(before.ca());
  const std::string both = old_authority + ReadWholeFile(after.ca());
  const Cluster cluster(
      {.nodes = 1,
       .partitions = 16,
       .settings = fmt::format(
           "{}tls: {{ mode: mutual, ca_file: {}, cert_file: {}, key_file: {} }}\n",
           Cluster::kQuickStop, before.ca(), before.certificate("n1"), before.key("n1")),
       .tls = client::Tls{before.ca(), before.certificate("alice"), before.key("alice")}});
  WriteWholeFile(folder.path() / "both.pem", both);
  const auto may_get = [&](const Authority& authority) {
    const client::Tls tls{folder.path() / "both.pem", authority.certificate("alice"),
                          authority.key("alice")};
    return ClientAt(cluster.address(1), tls).Get("k").ok();
  };
  EXPECT_TRUE(may_get(before));
  EXPECT_FALSE(may_get(after));
  WriteWholeFile(before.ca(), both);
  EXPECT_TRUE(Eventually([&] { return may_get(after); }));
  EXPECT_TRUE(may_get(before));
  WriteWholeFile(before.key("n1"), ReadWholeFile(after.key("n1")));
  WriteWholeFile(before.certificate("n1"), ReadWholeFile(after.certificate("n1")));
  WriteWholeFile(before.ca(), ReadWholeFile(after.ca()));
  EXPECT_TRUE(Eventually([&] { return !may_get(before); }));
  EXPECT_TRUE(may_get(after));
  EXPECT_TRUE(Eventually([&] {
    return cluster.log(1).find("a stranger was refused: handshake failed: ") != std::string::npos;
  }));
}

TEST(SecurityPageTest, SpiffeIdentitiesAreThoseOfNodesAndClients) {
  const TempFolder folder;
  const Authority domain(folder.path(), "spiffe://example.org/");
  domain.Issue("kvd/node", "n1", "IP:127.0.0.1");
  domain.Issue("kvd/admin", "root");
  domain.Issue("ns/shop", "cart");
  domain.Issue("ns/else", "somebody");
  const auto files = [&](const std::string& who) {
    return client::Tls{domain.ca(), domain.certificate(who), domain.key(who)};
  };
  const Cluster cluster(
      {.nodes = 1,
       .partitions = 16,
       .settings = fmt::format(
           "{}tls: {{ mode: mutual, ca_file: {}, cert_file: {}, key_file: {}, "
           "uri_prefix: 'spiffe://example.org/kvd/' }}\n"
           "auth:\n  rules:\n"
           "    - {{ identity: 'spiffe://example.org/ns/shop/*', allow: [read] }}\n"
           "    - {{ identity: '*', allow: [read, write, admin] }}\n",
           Cluster::kQuickStop, domain.ca(), domain.certificate("n1"), domain.key("n1")),
       .tls = files("root")});
  const auto get = [&](const std::string& who) {
    return ClientAt(cluster.address(1), files(who)).Get("k");
  };
  EXPECT_TRUE(get("root").ok());
  EXPECT_TRUE(get("cart").ok());
  EXPECT_EQ(get("somebody").error().reason, Reason::kUnauthenticated);
}

}  // namespace
}  // namespace kvd::testing
