// What snapshots and range checks cost, beside plain scans and transfers. Three nodes with 256
// partitions have 100,000 keys. The two sides of a ratio run in turns, and it is the median of the
// rounds.

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <ctime>
#include <functional>
#include <string>
#include <thread>
#include <vector>

#include "client/client.h"
#include "client/pipeline.h"
#include "client/snapshot.h"
#include "client/transaction.h"
#include "common/check.h"
#include "common/random.h"
#include "tests/support/cluster.h"

namespace kvd::bench {
namespace {

using SteadyClock = std::chrono::steady_clock;
using Seconds = std::chrono::duration<double>;

constexpr uint64_t kPrefixes = 100;
constexpr uint64_t kKeysPerPrefix = 500;
constexpr int kCallers = 16;

void CheckOk(const auto& result) {
  KVD_CHECK(result.ok(), result.error().message);
}

std::string PrefixOf(uint64_t number, bool has_tag) {
  return has_tag ? fmt::format("tag/{{{}}}/", number) : fmt::format("any/{}/", number);
}

struct Turn {
  double per_second = 0;
  double cpu_ms = 0;  // Of all nodes, for one operation.
};

class Subject {
 public:
  using Work = std::function<void(const client::Client&, Random&)>;

  explicit Subject(double seconds) : seconds_(seconds) {
    auto pipeline = client::Pipeline::Open(options_);
    for (uint64_t key = 0; key < 2 * kPrefixes * kKeysPerPrefix; ++key) {
      pipeline->Put(PrefixOf(key / 2 % kPrefixes, key % 2 == 0) + std::to_string(key),
                    std::string(100, 'v'), [](const auto& put) { CheckOk(put); });
    }
  }

  // `beside` runs ten times a second.
  Turn Run(int callers, const Work& work, const Work& beside = nullptr) {
    const double cpu = CpuSeconds();
    const auto began = SteadyClock::now();
    const auto goes_on = [&] { return Seconds(SteadyClock::now() - began).count() < seconds_; };
    std::atomic<uint64_t> done = 0;
    {
      std::vector<std::jthread> threads;
      for (int i = 0; i < callers; ++i) {
        threads.emplace_back([&, seed = ++seeds_] {
          for (Random random(seed); goes_on(); ++done) work(client_, random);
        });
      }
      Random random(++seeds_);
      for (auto next = began; beside && goes_on(); next += std::chrono::milliseconds(100)) {
        std::this_thread::sleep_until(next);
        beside(client_, random);
      }
    }
    const auto count = static_cast<double>(done);
    return {count / Seconds(SteadyClock::now() - began).count(),
            1000 * (CpuSeconds() - cpu) / count};
  }

 private:
  double CpuSeconds() {
    double seconds = 0;
    for (int node = 1; node <= cluster_.size(); ++node) {
      clockid_t clock{};
      timespec time{};
      KVD_CHECK_OP(==, clock_getcpuclockid(cluster_.process(node).pid(), &clock), 0);
      clock_gettime(clock, &time);
      seconds += static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_nsec) / 1e9;
    }
    return seconds;
  }

  const double seconds_;
  testing::Cluster cluster_;
  const client::Options options_{
      .endpoints = {cluster_.address(1), cluster_.address(2), cluster_.address(3)},
      .timeout = std::chrono::seconds(30)};
  const client::Client client_ = *client::Client::Open(options_);
  uint64_t seeds_ = 0;
};

Subject::Work PlainScan(bool has_tag) {
  return [has_tag](const client::Client& client, Random& random) {
    CheckOk(client.Scan({.prefix = PrefixOf(random.Below(kPrefixes), has_tag)},
                        {.limit = 100, .atomic = false}));
  };
}

// With its release.
Subject::Work SnapshotScan(bool has_tag) {
  return [has_tag](const client::Client& client, Random& random) {
    const auto snapshot = client.Snapshot({{.prefix = PrefixOf(random.Below(kPrefixes), has_tag)}});
    CheckOk(snapshot);
    CheckOk(snapshot->Scan({}, {.limit = 100}));
  };
}

std::string Account(Random& random) {
  return fmt::format("account/{}", random.Below(100'000));
}

void PutElsewhere(const client::Client& client, Random& random) {
  CheckOk(client.Put(Account(random), "0"));
}

void Transfer(const client::Client& client, Random& random) {
  const std::vector<std::string> accounts = {Account(random), Account(random)};
  CheckOk(client.Transact([&](client::Transaction& txn) {
    if (!txn.GetMany(accounts).ok()) return;
    for (const std::string& account : accounts) txn.Put(account, "0");
  }));
}

Subject::Work AddIfEmpty(bool has_tag) {
  return [has_tag](const client::Client& client, Random& random) {
    const std::string prefix = "new/" + PrefixOf(random.Below(UINT64_MAX), has_tag);
    CheckOk(client.Transact([&](client::Transaction& txn) {
      const auto found = txn.Scan({.prefix = prefix});
      if (found.ok() && found->empty()) txn.Put(prefix + "key", "v");
    }));
  };
}

using Measure = std::function<double()>;

void PrintRatio(const std::string& name, int rounds, const Measure& one, const Measure& other) {
  std::vector<std::pair<double, double>> turns;
  for (int round = 0; round < rounds; ++round) {
    const double first = one();
    turns.emplace_back(first, other());
  }
  std::ranges::sort(turns, {}, [](const auto& turn) { return turn.first / turn.second; });
  const auto [first, second] = turns[turns.size() / 2];
  fmt::print("{:58} {:9.2f} {:9.2f} {:6.2f}\n", name, first, second, first / second);
  (void)std::fflush(stdout);
}

void CompareRanges(Subject& kvd, int rounds) {
  const auto cpu = [&](const Subject::Work& work) -> Measure {
    return [&kvd, work] { return kvd.Run(1, work).cpu_ms; };
  };
  const auto rate = [&](const Subject::Work& work, const Subject::Work& beside = {}) -> Measure {
    return [&kvd, work, beside] { return kvd.Run(kCallers, work, beside).per_second; };
  };
  PrintRatio("CPU ms: snapshot and page; plain page", rounds, cpu(SnapshotScan(false)),
             cpu(PlainScan(false)));
  PrintRatio("        within a tag", rounds, cpu(SnapshotScan(true)), cpu(PlainScan(true)));
  PrintRatio("puts/s: beside ten snapshots; ten scans", rounds,
             rate(PutElsewhere, SnapshotScan(false)), rate(PutElsewhere, PlainScan(false)));
  PrintRatio("per s:  add if empty; transfer", rounds, rate(AddIfEmpty(false)), rate(Transfer));
  PrintRatio("        within a tag", rounds, rate(AddIfEmpty(true)), rate(Transfer));
}

void CompareBuilds(Subject& kvd, Subject& previous, int rounds) {
  for (const auto& each : {std::pair("transfers", Subject::Work(Transfer)),
                           std::pair("plain scans", PlainScan(false))}) {
    PrintRatio(
        fmt::format("per s:  {}, of this build; the previous", each.first), rounds,
        [&] { return kvd.Run(kCallers, each.second).per_second; },
        [&] { return previous.Run(kCallers, each.second).per_second; });
  }
}

}  // namespace
}  // namespace kvd::bench

int main(int argc, char** argv) {
  double seconds = 2;
  int rounds = 5;
  std::string previous;
  CLI::App app("Measures snapshots and range checks.");
  app.add_option("--seconds", seconds, "of each turn")->check(CLI::PositiveNumber);
  app.add_option("--rounds", rounds)->check(CLI::PositiveNumber);
  app.add_option("--previous", previous, "instead, compare transfers and scans with this kvd");
  CLI11_PARSE(app, argc, argv);

  kvd::bench::Subject subject(seconds);
  if (previous.empty()) {
    kvd::bench::CompareRanges(subject, rounds);
    return 0;
  }
  setenv("KVD_BIN", previous.c_str(), /*replace=*/1);
  kvd::bench::Subject other(seconds);
  kvd::bench::CompareBuilds(subject, other, rounds);
}
