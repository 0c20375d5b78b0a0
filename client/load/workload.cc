#include "client/load/workload.h"

#include <fmt/format.h>

#include <array>
#include <utility>
#include <vector>

#include "config/suggest.h"
#include "config/units.h"

namespace kvd::load {
namespace {

constexpr std::array<std::pair<std::string_view, KeyDistribution>, 3> kDistributions = {{
    {"uniform", KeyDistribution::kUniform},
    {"zipf", KeyDistribution::kZipf},
    {"latest", KeyDistribution::kLatest},
}};

struct Standard {
  char letter;
  Mix::Shares shares;  // Read, update, insert, read-modify-write, scan.
  KeyDistribution distribution;
};

constexpr std::array<Standard, 6> kStandards = {{
    {'a', {50, 50, 0, 0, 0}, KeyDistribution::kZipf},
    {'b', {95, 5, 0, 0, 0}, KeyDistribution::kZipf},
    {'c', {100, 0, 0, 0, 0}, KeyDistribution::kZipf},
    {'d', {95, 0, 5, 0, 0}, KeyDistribution::kLatest},
    {'e', {0, 0, 5, 0, 95}, KeyDistribution::kZipf},
    {'f', {50, 0, 0, 50, 0}, KeyDistribution::kZipf},
}};

}  // namespace

std::string_view DistributionName(KeyDistribution distribution) {
  return kDistributions[static_cast<size_t>(distribution)].first;
}

StatusOr<KeyDistribution> ParseDistribution(std::string_view name) {
  std::vector<std::string> names;
  for (const auto& [known, distribution] : kDistributions) {
    if (known == name) return distribution;
    names.emplace_back(known);
  }
  return MakeStatus(StatusCode::kInvalidArgument,
                    fmt::format("{} is not one of uniform, zipf, latest{}", config::InQuotes(name),
                                config::DidYouMean(name, names)));
}

StatusOr<Workload> ParseWorkload(std::string_view name) {
  const char letter = name.size() == 1 ? static_cast<char>(name[0] | 0x20) : '\0';
  for (const Standard& standard : kStandards) {
    if (standard.letter != letter) continue;
    return Workload{.name = std::string(1, letter),
                    .mix = Mix(standard.shares),
                    .distribution = standard.distribution};
  }
  return MakeStatus(StatusCode::kInvalidArgument,
                    fmt::format("{} is not one of a, b, c, d, e, f, nor a mix such as "
                                "--mix read=80,update=20",
                                config::InQuotes(name)));
}

}  // namespace kvd::load
