// The first seeds of kvsim, each as a test of its own. A run is bounded by its simulated steps, so
// no result depends on the speed of the machine.
//
// The checks of a feature say nothing unless the feature was used. One seed may rightly have none
// of it, so each SeedTest leaves its tally in a file, and a TotalsTest judges the sum. ctest runs
// the seeds as the fixture of their totals (CMakeLists.txt).

#include "tests/simulation/simulation.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <ostream>
#include <string_view>
#include <vector>

#include "tests/simulation/sweep.h"

namespace kvd::simulation {
namespace {

// ./tests/run has the first tier, its option --all adds the second, and .ci/full has the third.
enum Tier : uint8_t { kFew, kLong, kFurther };

// The runs of a tier must have more than `per_run` of `count` on average. The average of a
// few seeds says little, so the first tier only has to have some.
struct Minimum {
  std::string_view what;
  Count count;
  uint64_t per_run;
};

struct RunKind {
  std::string_view name;
  SweepOptions options;

  // The last seed of each tier. Kinds whose runs take longer have fewer seeds.
  std::array<uint64_t, 3> last_seeds;

  std::vector<Minimum> minimums;
  bool judges_every_history = false;
};

std::vector<Minimum> WithCommonMinimums(std::vector<Minimum> minimums) {
  minimums.insert(minimums.end(), {{"operations done", Count::kDone, 20},
                                   {"transactions", Count::kTransactions, 20},
                                   {"reads of ranges", Count::kRanges, 5},
                                   {"events of watches", Count::kEvents, 20}});
  return minimums;
}

const std::vector<RunKind>& RunKinds() {
  static const std::vector<RunKind> kinds = {
      {.name = "faults",
       .options = {},
       .last_seeds = {8, 30, 120},
       .minimums = WithCommonMinimums({{"states of atomic watches", Count::kStates, 2},
                                       {"events of logs", Count::kLogEvents, 10},
                                       {"calls of engines", Count::kEngineCalls, 10},
                                       {"parts", Count::kParts, 3}}),
       .judges_every_history = true},
      {.name = "reconfigure",
       .options = {.nemesis = NemesisKind::kReconfigure},
       .last_seeds = {3, 30, 120},
       .minimums = WithCommonMinimums({{"moves", Count::kMoves, 5}})},
      {.name = "members",
       .options = {.nemesis = NemesisKind::kMembers},
       .last_seeds = {2, 6, 24},
       .minimums = WithCommonMinimums({{"moves", Count::kMoves, 3}})},
      {.name = "replication",
       .options = {.nemesis = NemesisKind::kMembers, .fault = "replication"},
       .last_seeds = {3, 6, 24},
       .minimums = WithCommonMinimums({{"changes of replication", Count::kReplicationChanges, 0}})},
      {.name = "redis",
       .options = {.has_redis = true},
       .last_seeds = {3, 10, 40},
       .minimums = {{"jobs", Count::kJobs, 10}}},
  };
  return kinds;
}

struct Seeds {
  const RunKind* kind = nullptr;
  uint64_t from = 0;
  uint64_t to = 0;

  friend std::ostream& operator<<(std::ostream& out, const Seeds& seeds) {
    out << seeds.kind->name << '_' << seeds.from;
    return seeds.to == seeds.from ? out : out << "_to_" << seeds.to;
  }
};

std::vector<Seeds> RangesOfTier(Tier tier) {
  std::vector<Seeds> ranges;
  for (const RunKind& kind : RunKinds()) {
    const uint64_t from = tier == kFew ? 1 : kind.last_seeds.at(tier - 1) + 1;
    ranges.push_back({&kind, from, kind.last_seeds.at(tier)});
  }
  return ranges;
}

std::vector<Seeds> SeedsOfTier(Tier tier) {
  std::vector<Seeds> seeds;
  for (const auto& [kind, from, to] : RangesOfTier(tier)) {
    for (uint64_t seed = from; seed <= to; ++seed) seeds.push_back({kind, seed, seed});
  }
  return seeds;
}

// The files are beside the program, so that each build folder has its own.
std::filesystem::path TallyPath(const RunKind& kind, uint64_t seed) {
  const auto folder = std::filesystem::read_symlink("/proc/self/exe").parent_path() / "tallies";
  std::filesystem::create_directories(folder);
  return folder / fmt::format("{}_{}", kind.name, seed);
}

Tally RunCleanly(SweepOptions options, uint64_t seed) {
  options.from = options.to = seed;
  const SweepReport report = Sweep(options);
  for (const SeedFailure& failure : report.failures) ADD_FAILURE() << Line(failure, options);
  EXPECT_EQ(report.tally[Count::kRuns], 1U);
  return report.tally;
}

class SeedTest : public ::testing::TestWithParam<Seeds> {};

TEST_P(SeedTest, IsClean) {
  const RunKind& kind = *GetParam().kind;
  const Tally tally = RunCleanly(kind.options, GetParam().from);
  if (kind.judges_every_history) {
    EXPECT_EQ(tally[Count::kTooHard], 0U);
  }
  const std::filesystem::path path = TallyPath(kind, GetParam().from);
  std::ofstream file(path, std::ios::binary);
  file.write(reinterpret_cast<const char*>(&tally), sizeof(tally));
  EXPECT_TRUE(file.flush()) << "cannot write " << path;
}

class TotalsTest : public ::testing::TestWithParam<Seeds> {};

TEST_P(TotalsTest, ShowThatEveryFeatureWasUsed) {
  const auto& [kind, from, to] = GetParam();
  Tally sum;
  for (uint64_t seed = from; seed <= to; ++seed) {
    const std::filesystem::path path = TallyPath(*kind, seed);
    Tally tally;
    std::ifstream file(path, std::ios::binary);
    ASSERT_TRUE(file.read(reinterpret_cast<char*>(&tally), sizeof(tally)))
        << "cannot read " << path << "; run this test with ctest, which runs its seeds first";
    // A later run must not be judged by this run's tally.
    std::filesystem::remove(path);
    sum.Add(tally);
  }
  const bool is_first_tier = to == kind->last_seeds[kFew];
  for (const auto& [what, count, per_run] : kind->minimums) {
    EXPECT_GT(sum[count], is_first_tier ? 0 : sum[Count::kRuns] * per_run)
        << "these seeds had too few " << what;
  }
}

constexpr ::testing::PrintToStringParamName kNameOfSeeds;
INSTANTIATE_TEST_SUITE_P(Few, SeedTest, ::testing::ValuesIn(SeedsOfTier(kFew)), kNameOfSeeds);
INSTANTIATE_TEST_SUITE_P(Long, SeedTest, ::testing::ValuesIn(SeedsOfTier(kLong)), kNameOfSeeds);
INSTANTIATE_TEST_SUITE_P(Further, SeedTest, ::testing::ValuesIn(SeedsOfTier(kFurther)),
                         kNameOfSeeds);
INSTANTIATE_TEST_SUITE_P(Few, TotalsTest, ::testing::ValuesIn(RangesOfTier(kFew)), kNameOfSeeds);
INSTANTIATE_TEST_SUITE_P(Long, TotalsTest, ::testing::ValuesIn(RangesOfTier(kLong)), kNameOfSeeds);
INSTANTIATE_TEST_SUITE_P(Further, TotalsTest, ::testing::ValuesIn(RangesOfTier(kFurther)),
                         kNameOfSeeds);

// Runs seeds until one has had `scenario`, and expects all of them to be clean. It begins with
// `known_seed`, which any change of the product may deprive of the scenario.
void ExpectCleanThrough(Count scenario, uint64_t known_seed, const SweepOptions& options) {
  constexpr uint64_t kSeeds = 200;
  for (uint64_t seed = known_seed; seed < known_seed + kSeeds; ++seed) {
    const Tally tally = RunCleanly(options, seed);
    if (::testing::Test::HasFailure()) return;
    if (tally[scenario] == 0) continue;
    if (seed != known_seed) fmt::print("to spare the search, give this test the seed {}\n", seed);
    return;
  }
  FAIL() << "none of " << kSeeds << " seeds had the scenario; see in swarm.cc how it is staged";
}

TEST(SimulationTest, ANodeIsNotReadyWhileOnlyOneShardHasHeardOfItsLag) {
  ExpectCleanThrough(Count::kLagUnknownToFirstShard, 6,
                     {.fault = "slow-first-shard", .has_bank = false, .max_shards = 3});
}

TEST(SimulationTest, AStalledOwnerComesBackToItsOpenTransactions) {
  ExpectCleanThrough(Count::kStalledOwnerReturns, 6, {.fault = "stalled-owner", .has_bank = false});
}

TEST(SimulationTest, TheSystemGroupAnswersWhileItsFormerLeaderIsStuck) {
  ExpectCleanThrough(Count::kSystemLeaderStuck, 1,
                     {.fault = "stuck-system-leader", .has_bank = false, .max_shards = 3});
}

TEST(SimulationTest, ADistantNodeWhoseClockDriftedInAnOutageIsNotTakenForSlow) {
  ExpectCleanThrough(Count::kRoundTripsUnderstated, 11, {.fault = "distance", .has_bank = false});
}

TEST(SimulationTest, ASeedDecidesEverything) {
  const RunReport report = simulation::Run({.seed = 3});
  EXPECT_EQ(report.digest, simulation::Run({.seed = 3}).digest);
  EXPECT_NE(report.digest, simulation::Run({.seed = 2}).digest);
}

TEST(SimulationTest, ARunThatUsesUpItsStepsFails) {
  const RunReport report = simulation::Run({.seed = 3, .max_steps = 1000});
  ASSERT_TRUE(report.failure.has_value());
  EXPECT_EQ(report.failure->kind, FailureKind::kNoProgress);
  EXPECT_THAT(report.failure->what, ::testing::HasSubstr("budget of 1000 simulated steps"));
  EXPECT_EQ(report.tally[Count::kSteps], 1000U);
}

}  // namespace
}  // namespace kvd::simulation
