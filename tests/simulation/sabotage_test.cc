// The proof that the simulator can see: every rule that the driver can break must be noticed within
// a stated number of seeds.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "tests/simulation/simulation.h"
#include "tests/simulation/sweep.h"

namespace kvd::simulation {
namespace {

constexpr uint64_t kSeedsPerSabotage = 1000;

// A change of the simulator, or another compiler, makes other runs of these seeds. Then the test
// searches, and prints the line to put here.
const std::map<std::string_view, uint64_t> kSeedThatNotices = {
    {"abstain-when-stalled", 41},
    {"acknowledge-before-sync", 1},
    {"answer-before-bound", 615},
    {"answer-before-caught-up", 6},
    {"any-cache-counts", 1},
    {"any-reign-counts", 2},
    {"as-of-is-now", 123},
    {"assume-neighbours", 1},
    {"catch-up-too-soon", 3},
    {"check-takes-no-lock", 70},
    {"copy-lacks-id", 2},
    {"count-learners", 11},
    {"create-before-sync", 2},
    {"cut-omits-intents", 34},
    {"cut-omits-parts", 89},
    {"decide-ignores-holds", 6},
    {"decide-ignores-request-id", 4},
    {"deposed-owner-aborts", 73},
    {"difference-omits-removals", 7},
    {"edit-ignores-version", 2},
    {"expire-by-compaction", 138},
    {"expire-by-readers-clock", 27},
    {"expire-without-log", 2},
    {"finish-ignores-vote", 37},
    {"fitness-of-nodes-only", 3},
    {"forget-answer", 3},
    {"forget-disk", 14},
    {"forget-early", 25},
    {"forget-outvoted", 3},
    {"forget-purposes", 12},
    {"forget-sessions", 3},
    {"forget-tombstones", 3},
    {"forward-once", 3},
    {"forwards-lack-revision", 3},
    {"get-ignores-intent", 6},
    {"ignore-replica-ids", 90},
    {"index-ignores-intents", 9},
    {"keep-expired", 2},
    {"locked-draft-expires", 134},
    {"locked-key-expires", 70},
    {"locks-only-at-proposal", 9},
    {"lose-change", 3},
    {"lose-deletions", 7},
    {"lose-vote", 1},
    {"only-logs-stall", 1},
    {"overstate-level", 1},
    {"patch-ignores-version", 11},
    {"put-back-unnoticed", 8},
    {"put-leaves-parts", 2},
    {"raft-ack-before-sync", 1},
    {"raft-apply-before-commit", 1},
    {"raft-commit-old-term-by-counting", 26},
    {"raft-learner-counted", 7},
    {"raft-new-majority-only", 6},
    {"raft-only-leader-retains", 65},
    {"raft-promote-unfilled", 7},
    {"raft-read-without-confirmation", 15},
    {"raft-snapshot-without-probe", 3},
    {"raft-transfer-pins-nothing", 473},
    {"raft-two-changes-at-once", 23},
    {"raft-vote-before-sync", 1},
    {"raft-vote-without-log-check", 3},
    {"read-expired", 32},
    {"read-past-snapshot", 2},
    {"read-stale", 1},
    {"reader-ignores-gate", 257},
    {"ready-before-snapshots", 4},
    {"ready-with-cut-link", 3},
    {"redis-commit-blindly", 4},
    {"redis-forget-commit", 11},
    {"redis-repeat-under-new-id", 6},
    {"redis-same-stamp", 2},
    {"redis-skip-put-back", 2},
    {"redis-skip-validation", 3},
    {"release-ignores-grant", 3},
    {"removals-are-guessed", 128},
    {"renew-base", 10},
    {"renew-out-of-turn", 4},
    {"renew-unverified", 13},
    {"reservation-never-breaks", 3},
    {"reservation-never-lapses", 1},
    {"restart-in-silence", 2},
    {"resume-too-early", 2},
    {"reuse-incarnation", 1},
    {"roll-back-unnoticed", 2},
    {"scan-past-short-part", 3},
    {"scan-skips-applying", 3},
    {"scan-skips-new-intents", 595},
    {"send-no-sessions", 6},
    {"send-stale-snapshot", 6},
    {"snapshot-without-drafts", 22},
    {"snapshot-without-intents", 6},
    {"split-updates", 3},
    {"topology-remove-who-counts", 1},
    {"topology-trust-who-lives", 3},
    {"touch-drops-parts", 3},
    {"truncate-unflushed", 3},
    {"trust-fast-clock", 5},
    {"trust-slow-clock", 34},
    {"vote-when-wiped", 1},
};

class SabotageTest : public ::testing::TestWithParam<Sabotage> {};

TEST_P(SabotageTest, IsNoticed) {
  const auto notice = [](uint64_t from, uint64_t to) {
    return Sweep({.from = from,
                  .to = to,
                  .nemesis = NemesisFor(GetParam()),
                  .sabotage = GetParam(),
                  .stops_at_first = true})
        .failures;
  };
  const std::string_view name = SabotageName(GetParam());
  const auto kept = kSeedThatNotices.find(name);
  if (kept != kSeedThatNotices.end() && !notice(kept->second, kept->second).empty()) return;

  const std::vector<SeedFailure> found = notice(1, kSeedsPerSabotage);
  ASSERT_FALSE(found.empty()) << "not noticed within " << kSeedsPerSabotage << " seeds";
  fmt::print("to spare the search, keep this seed: {{\"{}\", {}}},\n", name, found.front().seed);
}

INSTANTIATE_TEST_SUITE_P(EveryRule, SabotageTest, ::testing::ValuesIn(Sabotages()),
                         [](const auto& param) {
                           std::string name;
                           bool upper = true;
                           for (const char c : SabotageName(param.param)) {
                             if (c != '-') name += upper ? static_cast<char>(c - 'a' + 'A') : c;
                             upper = c == '-';
                           }
                           return name;
                         });

}  // namespace
}  // namespace kvd::simulation
