// The proof that the simulator can see: every sabotage must be noticed within a stated number of
// seeds.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <ostream>
#include <string>
#include <vector>

#include "tests/simulation/sabotages.h"
#include "tests/simulation/sweep.h"

namespace kvd::simulation {

// GoogleTest and ctest name each test after this text.
void PrintTo(const Sabotage& sabotage, std::ostream* out) {
  std::string name(sabotage.name);
  std::ranges::replace(name, '-', '_');
  *out << name;
}

namespace {

constexpr uint64_t kSeedsPerSabotage = 1000;

class SabotageTest : public ::testing::TestWithParam<Sabotage> {};

TEST_P(SabotageTest, IsNoticed) {
  const Sabotage& sabotage = GetParam();
  const auto notice = [&](uint64_t from, uint64_t to) {
    return Sweep({.from = from,
                  .to = to,
                  .nemesis = sabotage.workload.nemesis,
                  .sabotage = &sabotage,
                  .stops_at_first = true})
        .failures;
  };
  if (!notice(sabotage.known_seed, sabotage.known_seed).empty()) return;

  const std::vector<SeedFailure> found = notice(1, kSeedsPerSabotage);
  ASSERT_FALSE(found.empty()) << "not noticed within " << kSeedsPerSabotage << " seeds";
  fmt::print("to spare the search, give {} the seed {} in sabotages.cc\n", sabotage.name,
             found.front().seed);
}

INSTANTIATE_TEST_SUITE_P(EveryRule, SabotageTest,
                         ::testing::ValuesIn(Sabotages().begin(), Sabotages().end()),
                         ::testing::PrintToStringParamName());

}  // namespace
}  // namespace kvd::simulation
