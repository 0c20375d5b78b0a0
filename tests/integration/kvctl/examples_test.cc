// The examples of the manual pages do what they are there for. They are run in a shell as they
// stand, in stories that give them what they speak of; an example that no story has fails the last
// test.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <filesystem>
#include <functional>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "tests/integration/support/port_block.h"
#include "tests/support/authority.h"
#include "tests/support/binaries.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"

namespace kvd::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

struct Step {
  std::string example;  // Empty: only `first`.
  int code = 0;
  std::function<void(Cluster&)> first = {};
};

const std::vector<Step>& Values() {
  static const std::vector<Step> steps = {
      {"kvctl put greeting \"hello world\""},
      {"kvctl get greeting"},
      {"kvctl get greeting --with-meta"},
      {"kvctl get greeting --consistency stale"},
      {"kvctl exists greeting && echo yes"},
      {"kvctl ring greeting"},
      {"kvctl put photo:1 --file cat.jpg"},
      {"kvctl get photo:1 --out cat.jpg"},
      {"date | kvctl put now -"},
      {"kvctl get colour --default blue"},
      {"kvctl put lock me --if-absent"},
      {"kvctl del lock --if-version 17", /*code=*/4},
      {"kvctl del lock --if-value me"},
      {"kvctl del greeting"},
      {"cat puts.txt | kvctl shell -q"},
      {"kvctl shell --keep-going < puts.txt"},
      {"kvctl get a b c"},
      {"kvctl del a b c --missing-ok"},
      {"kvctl incr visits"},
      {"kvctl incr stock:42 -5"},
      {"kvctl bench --workload b --threads 32 --duration 30s"},
      {"kvctl bench --workload c --threads 1,16,64 --pipeline"},
      {"kvctl bench --mix read=80,update=20 --keys uniform --rate 5000"},
      {"kvctl bench --no-load --no-run --clean"},
  };
  return steps;
}

const std::vector<Step>& ManyKeys() {
  static const std::vector<Step> steps = {
      {"kvctl put session:7 alice --ttl 30m"},
      {"kvctl ttl session:7"},
      {"kvctl ttl session:7 --set 10m"},
      {"kvctl ttl session:7 --clear"},
      {"kvctl incr requests:alice --ttl-if-new 60s"},
      {R"(kvctl batch "put {u7}:cart book" "put {u7}:total 12")"},
      {R"(kvctl txn "put alice 70" "put bob 30")"},
      {R"(kvctl txn "put alice 60 --if-value 70" "put bob 40 --if-value 30")"},
      {R"(kvctl txn "put order:7 book" "incr orders")"},
      {R"(kvctl txn "put order:8 pen" "append {orders}/events 'placed 8'")"},
      {R"(kvctl events append {orders}/events "placed 17")"},
      {"kvctl events read {orders}/events --after 0 --limit 100"},
      {"kvctl events read {orders}/events --follow -o json"},
      {"kvctl events trim {orders}/events --through 1"},
      {"kvctl events repair {orders}/events"},
      {"kvctl txn --file order.txt"},
      {"kvctl batch --file order.txt"},
      {R"(kvctl batch "check {u7}:state --if-value paid" "del {u7}:cart")"},
      {R"(kvctl batch "put {u7}:cart '{\"item\": \"book\"}'")"},
      {"kvctl lock locks/report -- ./report.sh"},
      {"kvctl lock locks/deploy --wait --ttl 1m -- make deploy"},
      {"kvctl session workers/w1=10.0.0.5:80 --ttl 30s -- ./report.sh"},
      {"kvctl keys user:"},
      {"kvctl keys --limit 20"},
      {"kvctl keys user: -0 | xargs -0 kvctl get --"},
      {"kvctl lock locks/report --wait-timeout 10s -E 0 -- ./report.sh"},
      {"kvctl scan user:"},
      {"kvctl scan --from log:2030-01 --to log:2030-02 -o json"},
      {"kvctl scan log: --reverse --limit 10"},
      {"kvctl count user:"},
      {"kvctl du"},
      {"kvctl du user: --depth 1 --limit 20"},
      {"kvctl export all.jsonl"},
      {"kvctl export all.jsonl --resume", /*code=*/1},  // It is complete.
      {"kvctl export --prefix user: -"},
      {"kvctl export users.csv.gz --prefix user:"},
      {"kvctl import users.csv.gz --dry-run"},
      {"kvctl import all.jsonl"},
      {"zcat all.jsonl.gz | kvctl import -"},
      {"kvctl del --prefix cache/"},
      {"kvctl backup create backups"},
      {"kvctl backup create - --prefix user: --rate 50MiB"},
      {"kvctl backup list backups"},
      {"kvctl backup verify backups"},
      {"kvctl backup pin backups"},
      {"kvctl backup prune backups --keep 7"},
      {"kvctl backup prune backups --keep-within 30d"},
      {"kvctl restore backups --plan"},
      {"kvctl restore backups"},
      {"kvctl restore backups --prefix user: --overwrite"},
      {"kvctl undo --list"},
      {"kvctl undo"},
      {"kvctl restore backups --prefix user: --dry-run"},
      {"cat all.kvd | kvctl restore -"},
  };
  return steps;
}

const std::vector<Step>& Watches() {
  static const std::vector<Step> steps = {
      {"kvctl wait --key config/mode --value live --timeout 10m"},
      {"kvctl watch config/"},
      {"kvctl watch --key config/mode --from-now -o json"},
      {"kvctl watch config/ --resume config.token --exec ./reload.sh"},
      {"kvctl replicate --to 10.1.0.1:7400 config/"},
      {"kvctl replicate --to-context standby user: --state user.json --once"},
      {"kvctl compare --to 10.1.0.1:7400 config/"},
      {"kvctl compare --to-context standby user: --lag 10s -o json"},
      {"kvctl promote config/ -e 10.1.0.1:7400"},
  };
  return steps;
}

const std::vector<Step>& Looks() {
  static const std::vector<Step> steps = {
      {"kvctl wait --ready --nodes 3 --timeout 60s"},
      {"kvctl wait --can-stop n2 --timeout 60s"},
      {"kvctl status"},
      {"kvctl status --watch"},
      {"kvctl top"},
      {"kvctl top --interval 5s --count 12 -o json"},
      {"kvctl top --keys --clients --count 1"},
      {"kvctl doctor"},
      {"kvctl verify"},
      {"kvctl verify --partition 7 -o json"},
      // This cluster has no mutual TLS. tests/redis/access_test.py has one.
      {"kvctl access grant client/billing read,write --prefix billing/", /*code=*/8},
      {"kvctl access revoke client/billing", /*code=*/8},
      {"kvctl access show", /*code=*/8},
      {"kvctl ring"},
      {"kvctl ring -o json"},
      {"kvctl nodes"},
      {"kvctl nodes -o json"},
      {"kvctl ping"},
      {"kvctl ping n2"},
      {"kvctl log-level n2 debug"},
      {"kvctl maintenance n2 --for 2h"},
      {"kvctl maintenance n2 --end"},
      // Here ssh fails. rolling_test.py has commands that restart nodes.
      {"kvctl rolling -- ssh root@{host} systemctl restart kvd@{node}", /*code=*/1},
      {"kvctl rolling n2 --node-timeout 1h -- ssh root@{host} shutdown -r +1", /*code=*/1},
      {"kvctl prefer n1"},
      {"kvctl prefer --zone east --plan", /*code=*/3},  // These nodes have no zones.
      {"kvctl prefer --none"},
      {"kvctl version --server"},
      {"kvctl help put"},
      {"source <(kvctl completion bash)"},
      {"echo status | kvctl shell"},
      {"kvctl shell -e 10.0.0.1:7400"},
      {"kvctl context add prod -e 10.0.0.1:7400 --cacert ca.pem"},
      {"kvctl context use prod"},
      {"kvctl --context prod status", /*code=*/5},  // There is no such place here.
      {"kvctl cert init cluster.yaml"},
      {"kvctl cert issue client/billing"},
      {"kvctl cert issue node/n1 --config cluster.yaml --renew"},
      {"kvctl cert show kvd-certs/client/billing/cert.pem"},
  };
  return steps;
}

// A node that has left comes back as a new one.
void StartAnew(Cluster& cluster, int node) {
  std::filesystem::remove_all(cluster.data_dir(node));
  cluster.Start(node);
  cluster.AwaitReady();
  EXPECT_TRUE(Eventually(
      [&] { return cluster.Kvctl({"status"}).out.find("no jobs") != std::string::npos; }));
}

const std::vector<Step>& Changes() {
  static const std::vector<Step> steps = {
      {"kvctl join n4 --plan"},
      {"kvctl join n4 --zone rack-d", 0, [](Cluster& cluster) { cluster.Start(4); }},
      {"kvctl wait --job 1"},
      {"kvctl jobs"},
      {"kvctl jobs 1 --watch"},
      {"kvctl jobs 1 --abort", /*code=*/2},          // It has ended.
      {"kvctl jobs --node n4 --abort", /*code=*/3},  // Likewise.
      {"kvctl rebalance --plan"},
      {"kvctl replicas 3 --plan"},
      {"kvctl replicas 3 --yes --wait"},
      {"kvctl leave n2"},
      {"kvctl leave n2 --yes --wait", 0,
       [](Cluster& cluster) {
         EXPECT_EQ(cluster.AwaitEnd(2), 0);
         StartAnew(cluster, 2);
       }},
      {"kvctl remove n3 --plan", 0,
       [](Cluster& cluster) {
         EXPECT_EQ(cluster.AwaitEnd(2), 0);
         StartAnew(cluster, 2);
         cluster.Kill(3);
         cluster.AwaitReady();
       }},
      {"kvctl remove n3 --confirm n3"},
  };
  return steps;
}

const std::vector<Step>& Replacement() {
  static const std::vector<Step> steps = {
      {"kvctl replace n3 n4", 0,
       [](Cluster& cluster) {
         // A node that calls in before anybody has asked for it joins beside the others.
         EXPECT_EQ(cluster.Kvctl({"replace", "n3", "n4", "--yes"}).code, 6);
         cluster.Start(4);
       }},
  };
  return steps;
}

class ExamplesTest : public ::testing::Test {
 protected:
  ExamplesTest() {
    std::filesystem::create_directory(folder_.path() / "bin");
    std::filesystem::create_symlink(KvctlBinary(), folder_.path() / "bin" / "kvctl");
    std::filesystem::create_symlink(KvdBinary(), folder_.path() / "bin" / "kvd");
    std::filesystem::create_symlink("/bin/false", folder_.path() / "bin" / "ssh");
    WriteWholeFile(folder_.path() / "cat.jpg", "meow");
    WriteWholeFile(folder_.path() / "puts.txt", "put a 1\nput b 2\nput c 3\n");
  }

  // Nobody is there to press Ctrl-C or y, nor a terminal, at which changes are followed to their
  // end; and nobody waits for a long load.
  Finished Run(const std::string& example, const std::string& endpoints = "") const {
    const std::string kvctl = R"(kvctl() {
      case "$1" in
        bench) command kvctl "$@" --records 500 --duration 100ms ;;
        join | leave | replace) command kvctl "$@" --yes --wait ;;
        del) [[ $2 != --prefix ]] || set -- "$@" --yes; command kvctl "$@" ;;
        events) [[ "$*" != *--follow* ]] || set -- "$@" --limit 1; command kvctl "$@" ;;
        undo) command kvctl "$@" --yes ;;
        replicate) [[ "$*" == *--once ]] || set -- "$@" --standby --once
          command kvctl "${@/10.1.0.1:7400/$(<standby)}" ;;
        compare | promote) command kvctl "${@/10.1.0.1:7400/$(<standby)}" ;;
        watch) : >said; command kvctl "$@" &>said &
          until grep -q 'caught.up' said; do kill -0 $! || return; sleep 0.05; done
          kill $!; wait ;;
        top) KVCTL_TIMEOUT=3s command kvctl "$@" ;;
        *) [[ "$*" == *--watch ]] && export KVCTL_TIMEOUT=3s; command kvctl "$@" ;;
      esac
    }
)";
    return RunToEnd({.command = {"bash", "-c", kvctl + example},
                     .environment = {"PATH=" + (folder_.path() / "bin").string() + ":/usr/bin:/bin",
                                     "KVCTL_ENDPOINTS=" + endpoints, "KVCTL_TIMEOUT=60s",
                                     "XDG_CONFIG_HOME=" + folder_.path().string(),
                                     "XDG_STATE_HOME=" + folder_.path().string()},
                     .directory = folder_.path().string()});
  }

  void Tell(const std::vector<Step>& story, Cluster& cluster) const {
    for (const Step& step : story) {
      if (step.first) step.first(cluster);
      const Finished finished = Run(step.example, cluster.endpoints());
      EXPECT_EQ(finished.code, step.code) << step.example << finished;
    }
  }

  const TempFolder folder_;
};

TEST_F(ExamplesTest, OfValues) {
  Cluster cluster({.nodes = 1, .partitions = 16});
  Tell(Values(), cluster);
}

TEST_F(ExamplesTest, OfManyKeys) {
  Cluster cluster({.nodes = 1, .partitions = 16});
  WriteWholeFile(folder_.path() / "order.txt", "put {u7}:state paid\n");
  const Finished prepared =
      Run("kvctl put user:1 a && kvctl put cache/1 b && kvctl export - | gzip >all.jsonl.gz && "
          "kvctl backup create - >all.kvd && ln -s /bin/true report.sh && ln -s /bin/true bin/make",
          cluster.endpoints());
  ASSERT_EQ(prepared.code, 0) << prepared;
  Tell(ManyKeys(), cluster);
}

TEST_F(ExamplesTest, OfWatches) {
  Cluster cluster({.nodes = 1, .partitions = 16});
  const Cluster standby({.nodes = 1, .partitions = 16});
  WriteWholeFile(folder_.path() / "standby", standby.endpoints());
  const Finished prepared =
      Run("kvctl put config/mode live && kvctl context add standby -e $(<standby) && "
          "ln -s /bin/true reload.sh",
          cluster.endpoints());
  ASSERT_EQ(prepared.code, 0) << prepared;
  Tell(Watches(), cluster);
}

TEST_F(ExamplesTest, OfLooks) {
  const Authority authority(folder_.path());
  Cluster cluster({.partitions = 16});
  std::filesystem::copy(KVD_SOURCE_DIR "/config/examples/mutual-tls.yaml",
                        folder_.path() / "cluster.yaml");
  Tell(Looks(), cluster);
}

TEST_F(ExamplesTest, OfChanges) {
  Cluster cluster({.nodes = 4, .founders = 3, .partitions = 16});
  Tell(Changes(), cluster);
}

TEST_F(ExamplesTest, OfAReplacement) {
  Cluster cluster({.nodes = 4, .founders = 3, .partitions = 16});
  Tell(Replacement(), cluster);
}

// Lines of kvd(8) that are to be typed. Dashes are marked there, so that they stay dashes.
std::vector<std::string> ExamplesOfKvd() {
  std::string page = RunToEnd({.command = {KvdBinary(), "__manual", "kvd.8", "2026-01-01"}}).out;
  std::erase(page, '\\');
  std::istringstream lines(page.substr(page.find(".SH EXAMPLES")));
  std::vector<std::string> found;
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("  ")) found.push_back(line.substr(2));
  }
  return found;
}

TEST_F(ExamplesTest, OfTheDaemon) {
  const std::string check = "kvd --config cluster.yaml --node n1 --check-config";
  ASSERT_THAT(ExamplesOfKvd(), ElementsAre("kvd --dev", "kvd --dev --listen 127.0.0.1:0", check));
  const Cluster cluster({.nodes = 1, .start = false});
  std::filesystem::copy(cluster.file(), folder_.path() / "cluster.yaml");
  const Finished checked = Run(check);
  EXPECT_EQ(checked.code, 0) << checked;

  const PortBlock ports(1);  // Somebody may have the usual ones.
  Process dev({.command = {KvdBinary(), "--dev", "--listen", ports.first()}});
  EXPECT_TRUE(Eventually([&] { return dev.out().find("\ntry: ") != std::string::npos; }));
  dev.Signal(SIGINT);
  EXPECT_EQ(dev.Wait(kTimeout), 0) << dev.err();
}

// What stands behind "$ " in the help is what the manual has.
TEST_F(ExamplesTest, EveryOneIsInAStory) {
  std::set<std::string> told;
  for (const auto* story :
       {&Values(), &ManyKeys(), &Watches(), &Looks(), &Changes(), &Replacement()}) {
    for (const Step& step : *story) told.insert(step.example);
  }
  std::istringstream commands(Run("kvctl __complete ''").out);
  std::vector<std::string> untold;
  for (std::string line; std::getline(commands, line);) {
    std::istringstream help(Run("kvctl help " + line.substr(0, line.find('\t'))).out);
    while (std::getline(help, line)) {
      if (!line.starts_with("  $ ")) continue;
      if (told.erase(line.substr(4)) == 0) untold.push_back(line.substr(4));
    }
  }
  EXPECT_THAT(untold, IsEmpty());
  EXPECT_THAT(told, IsEmpty()) << "no example any more";
}

}  // namespace
}  // namespace kvd::testing
