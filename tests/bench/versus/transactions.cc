#include "tests/bench/versus/transactions.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "client/partition_reader.h"
#include "common/check.h"
#include "tests/bench/versus/load/transfer_load.h"
#include "tests/bench/versus/stores/etcd.h"
#include "tests/bench/versus/stores/kvd_nodes.h"

namespace kvd::bench {
namespace {

constexpr uint64_t kAccounts = 100'000;

class Banks {
 public:
  explicit Banks(const Plan& plan) : seconds_(plan.seconds) {
    kvd_.Write(kAccounts, EmptyAccount);
    preferring_.Write(kAccounts, EmptyAccount);
    preferring_.PreferFirst();
    etcd_.Fill(kAccounts, EmptyAccount);
  }

  [[nodiscard]] std::vector<Contestant> Under(TransferOptions load) const {
    load.seconds = seconds_;
    const auto contestant = [&](const char* name, Api api, std::vector<std::string> endpoints,
                                std::vector<pid_t> pids) {
      load.api = api;
      load.endpoints = std::move(endpoints);
      return Contestant{name, [load] { return RunTransfers(load); }, std::move(pids)};
    };
    std::vector<Contestant> all = {
        contestant("kvd", Api::kKvd, kvd_.access().endpoints, kvd_.pids()),
        contestant("preferred", Api::kKvd, preferring_.access().endpoints, preferring_.pids()),
        contestant("etcd", Api::kEtcd, etcd_.endpoints(), etcd_.pids()),
        contestant("etcd, leader", Api::kEtcd, {etcd_.AwaitLeader()}, etcd_.pids())};
    if (load.accounts == kAccounts && !load.only_writes) {
      all.push_back(contestant("preferred, callbacks", Api::kKvdPipeline,
                               preferring_.access().endpoints, preferring_.pids()));
    }
    return all;
  }

  // Its values are no numbers, so no transfer may follow.
  [[nodiscard]] Contestant PutOfKvd(double seconds) {
    const LoadOptions put{.work = {UniformWorkload(Operation::kPut), records_, seconds},
                          .endpoints = kvd_.access().endpoints};
    return {"kvd, one put", [put] { return RunLoad(put); }, kvd_.pids()};
  }

  // A machine's speed drifts within seconds, so this is the median of many short pairs of turns.
  [[nodiscard]] double LatencyByPut(int pairs) {
    const double seconds = seconds_ / 10;
    const TransferOptions two_puts{.endpoints = kvd_.access().endpoints,
                                   .accounts = kAccounts,
                                   .seconds = seconds,
                                   .only_writes = true};
    std::vector<double> ratios(pairs);
    for (double& ratio : ratios) {
      const LoadResult put = PutOfKvd(seconds).run();
      KVD_CHECK(put.failed == 0, put.first_failure);
      ratio = RunTransfers(two_puts).p50_ms / put.p50_ms;
    }
    std::ranges::sort(ratios);
    return ratios[ratios.size() / 2];
  }

  // Writes pause only within the call, so its time is an upper bound.
  [[nodiscard]] double LongestCutMs(int cuts) const {
    double longest = 0;
    for (int i = 0; i < cuts; ++i) {
      if (i > 0) std::this_thread::sleep_for(std::chrono::milliseconds(5100));
      const auto began = std::chrono::steady_clock::now();
      const auto tokens = client::PartitionReader::TakeCut(kvd_.client());
      KVD_CHECK(tokens.ok(), "take a cut: " + tokens.error().message);
      longest = std::max(longest, 1000 * SecondsSince(began));
    }
    return longest;
  }

 private:
  const double seconds_;
  const KvdNodes kvd_;
  const KvdNodes preferring_;
  const EtcdCluster etcd_;
  load::RecordCount records_{kAccounts};
};

}  // namespace

void CompareTransactions(const Plan& plan, Findings& findings) {
  Banks banks(plan);
  PrintHeader();
  const auto measure = [&](const std::string& name, const std::vector<Contestant>& contestants) {
    return AddFigure(findings, Measure(name, contestants, plan.rounds));
  };
  const auto compare = [&](const std::string& ratio, const std::string& name,
                           const TransferOptions& load) {
    const Figure figure = measure(name, banks.Under(load));
    findings.ratios[ratio] = figure.RatioTo("etcd");
    findings.ratios[ratio + ", preferred"] = figure.Ratio("preferred", "etcd");
  };
  compare("etcd_transfer_64", "transfer, 64", {.accounts = kAccounts, .callers = 64});
  compare("etcd_transfer_64_of_10", "of ten, 64", {.accounts = 10, .callers = 64});
  compare("etcd_transfer_1", "transfer, 1", {.accounts = kAccounts});

  std::vector<Contestant> writers = banks.Under({.accounts = kAccounts, .only_writes = true});
  writers.push_back(banks.PutOfKvd(plan.seconds));
  measure("two puts, 1", writers);
  findings.ratios["transact_latency_by_put"] = banks.LatencyByPut(25 * plan.rounds);
  findings.ratios["longest_cut_ms"] = banks.LongestCutMs(plan.rounds);
}

}  // namespace kvd::bench
