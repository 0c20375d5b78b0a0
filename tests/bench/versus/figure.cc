#include "tests/bench/versus/figure.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>

#include "common/check.h"
#include "tests/bench/versus/load/cpu.h"

namespace kvd::bench {
namespace {

constexpr std::chrono::seconds kRestLimit(20);

struct TakenTurn {
  Standing standing;
  bool disturbed = false;
};

TakenTurn TakeTurn(const Contestant& contestant, const std::vector<pid_t>& everybody) {
  std::vector<pid_t> others = everybody;
  for (const pid_t pid : contestant.servers) std::erase(others, pid);
  const double servers_before = CpuSeconds(contestant.servers);
  const double others_before = CpuSeconds(others);
  const double load_before = CpuSeconds({getpid()});
  const auto began = std::chrono::steady_clock::now();
  Standing standing{.name = contestant.name, .typical = contestant.run()};
  const double millions = std::max(1.0, standing.typical.operations) / 1e6;
  standing.load_cpu_us = (CpuSeconds({getpid()}) - load_before) / millions;
  const double others_cores = (CpuSeconds(others) - others_before) / SecondsSince(began);
  AwaitRest(everybody, kRestLimit);
  standing.cpu_us = (CpuSeconds(contestant.servers) - servers_before) / millions;
  return {standing, others_cores > IdleCores(others.size())};
}

// Some background work begins by the clock, such as a garbage collection of an idle etcd.
Standing TakeUndisturbedTurn(const Contestant& contestant, const std::vector<pid_t>& everybody) {
  TakenTurn turn = TakeTurn(contestant, everybody);
  if (turn.disturbed && turn.standing.typical.failed == 0) turn = TakeTurn(contestant, everybody);
  if (turn.disturbed) fmt::print("  other servers worked during a turn of {}\n", contestant.name);
  return turn.standing;
}

// The numbers vary with what else the machine does, each in its own way: of each the median.
// Failures count in every round.
Standing Typical(std::vector<Standing> rounds) {
  const auto middle = [&](const auto& by) -> const Standing& {
    std::ranges::sort(rounds, {}, by);
    return rounds[rounds.size() / 2];
  };
  Standing all{.name = rounds.front().name, .typical = {}};
  for (const auto cpu : {&Standing::cpu_us, &Standing::load_cpu_us}) all.*cpu = middle(cpu).*cpu;
  for (const auto field : {&LoadResult::operations, &LoadResult::per_second, &LoadResult::p50_ms,
                           &LoadResult::p99_ms, &LoadResult::p999_ms}) {
    const auto of = [field](const Standing& one) { return one.typical.*field; };
    all.typical.*field = of(middle(of));
  }
  for (const Standing& one : rounds) {
    if (all.typical.failed == 0) all.typical.first_failure = one.typical.first_failure;
    all.typical.failed += one.typical.failed;
  }
  return all;
}

}  // namespace

double SecondsSince(std::chrono::steady_clock::time_point time) {
  return std::chrono::duration<double>(std::chrono::steady_clock::now() - time).count();
}

const Standing& Figure::Of(const std::string& contestant) const {
  const auto found = std::ranges::find(standings, contestant, &Standing::name);
  KVD_CHECK(found != standings.end(), contestant);
  return *found;
}

const Standing* Figure::Fastest(std::string_view prefix) const {
  const Standing* fastest = nullptr;
  for (const Standing& one : standings) {
    if (!one.name.starts_with(prefix)) continue;
    if (fastest == nullptr || one.typical.per_second > fastest->typical.per_second) fastest = &one;
  }
  return fastest;
}

double Figure::RatioTo(std::string_view prefix) const {
  return Ratio(standings.front().name, prefix);
}

double Figure::Ratio(const std::string& contestant, std::string_view prefix) const {
  const Standing* const other = Fastest(prefix);
  KVD_CHECK(other != nullptr, std::string(prefix));
  return Of(contestant).typical.per_second / other->typical.per_second;
}

Figure Measure(const std::string& name, const std::vector<Contestant>& contestants, int rounds) {
  const std::vector<pid_t> everybody = ChildrenOf({getpid()});
  AwaitRest(everybody);
  std::vector<std::vector<Standing>> all(contestants.size());
  for (int round = 0; round < rounds; ++round) {
    for (size_t i = 0; i < contestants.size(); ++i) {
      all[i].push_back(TakeUndisturbedTurn(contestants[i], everybody));
    }
  }
  Figure figure{.name = name, .standings = {}};
  for (std::vector<Standing>& of_one : all) {
    figure.standings.push_back(Typical(std::move(of_one)));
  }
  return figure;
}

void PrintHeader() {
  fmt::print("{:<15} {:<23} {:>10}  {:>7} {:>7} {:>7}    {:>7}    {:>7}    {:>7}\n", "", "", "",
             "p50", "p99", "p99.9", "CPU/op", "load/op", "kvd x");
}

void Print(const Figure& figure) {
  const double ours = figure.standings.front().typical.per_second;
  for (const Standing& one : figure.standings) {
    const LoadResult& typical = one.typical;
    fmt::print(
        "{:<15} {:<23} {:>8.0f}/s  {:>7.2f} {:>7.2f} {:>7.2f} ms {:>7.1f} us {:>10} {:>7.2f}\n",
        figure.name, one.name, typical.per_second, typical.p50_ms, typical.p99_ms, typical.p999_ms,
        one.cpu_us, one.load_cpu_us > 0 ? fmt::format("{:.1f} us", one.load_cpu_us) : "",
        ours / typical.per_second);
    if (typical.failed > 0) fmt::print("  failed {}: {}\n", typical.failed, typical.first_failure);
  }
  std::fflush(stdout);
}

}  // namespace kvd::bench
