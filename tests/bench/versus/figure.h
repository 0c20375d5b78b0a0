// A figure: the same load on several contestants, in turns, so that what the machine does besides
// falls on all of them; of each number the median of the rounds.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/bench/versus/load/load.h"

namespace kvd::bench {

struct Contestant {
  std::string name;
  std::function<LoadResult()> run;
  std::vector<pid_t> servers;  // Whose CPU is counted.
};

[[nodiscard]] double SecondsSince(std::chrono::steady_clock::time_point time);

struct Standing {
  std::string name;
  LoadResult typical;
  double cpu_us = 0;       // Of the servers, per operation.
  double load_cpu_us = 0;  // Of this program, likewise.
};

struct Figure {
  std::string name;
  std::vector<Standing> standings;

  // REQUIRES: the name is one of the contestants'.
  [[nodiscard]] const Standing& Of(const std::string& contestant) const;

  // Of the contestants whose names begin so; null if there is none.
  [[nodiscard]] const Standing* Fastest(std::string_view prefix) const;

  // The first contestant's throughput by that of Fastest(). REQUIRES: there is one.
  [[nodiscard]] double RatioTo(std::string_view prefix) const;

  // Likewise for any contestant.
  [[nodiscard]] double Ratio(const std::string& contestant, std::string_view prefix) const;
};

// All servers of this program come to rest between two turns. A contestant's CPU counts until then.
// A turn is repeated once if the servers of others worked during it.
[[nodiscard]] Figure Measure(const std::string& name, const std::vector<Contestant>& contestants,
                             int rounds);

// As lines of a table below its header, the first contestant's throughput beside the others'.
void PrintHeader();
void Print(const Figure& figure);

}  // namespace kvd::bench
