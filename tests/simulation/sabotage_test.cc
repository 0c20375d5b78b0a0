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
    {"abstain-when-stalled", 51},
    {"acknowledge-before-sync", 1},
    {"answer-before-bound", 203},
    {"answer-before-caught-up", 73},
    {"any-cache-counts", 2},
    {"any-reign-counts", 2},
    {"applied-at-finish", 3},
    {"as-of-is-now", 87},
    {"assume-neighbours", 1},
    {"bound-ignores-expiry", 25},
    {"bound-ignores-intents", 2},
    {"bound-ignores-removals", 4},
    {"bound-ignores-versions", 3},
    {"catch-up-misses-events", 2},
    {"catch-up-too-soon", 3},
    {"check-before-votes", 1},
    {"check-leaves-counter", 7},
    {"check-takes-no-lock", 70},
    {"check-without-moment", 1},
    {"copy-lacks-id", 2},
    {"count-learners", 17},
    {"create-before-sync", 2},
    {"cut-omits-intents", 72},
    {"cut-omits-parts", 50},
    {"decide-ignores-holds", 6},
    {"decide-ignores-mark", 2},
    {"decide-ignores-request-id", 4},
    {"decide-skips-queue", 2},
    {"deposed-owner-aborts", 73},
    {"difference-omits-removals", 12},
    {"edit-ignores-version", 1},
    {"engine-ignores-late-refusals", 3},
    {"engine-sends-ended-writes", 2},
    {"events-are-not-claimed", 2},
    {"expire-by-compaction", 138},
    {"expire-by-readers-clock", 27},
    {"expire-without-log", 2},
    {"finish-ignores-vote", 6},
    {"fitness-of-nodes-only", 4},
    {"forget-answer", 3},
    {"forget-disk", 14},
    {"forget-early", 11},
    {"forget-outvoted", 3},
    {"forget-purposes", 12},
    {"forget-sessions", 3},
    {"forget-tombstones", 3},
    {"forward-once", 3},
    {"forwards-lack-revision", 3},
    {"get-ignores-intent", 30},
    {"hold-ignores-intents", 1},
    {"hold-skips-catch-up", 1},
    {"hold-skips-drain", 11},
    {"home-does-not-prepare", 1},
    {"ignore-replica-ids", 15},
    {"index-ignores-intents", 4},
    {"keep-expired", 2},
    {"locked-draft-expires", 134},
    {"locked-key-expires", 70},
    {"locks-only-at-proposal", 9},
    {"lookup-ignores-expiry", 229},
    {"lookup-ignores-intents", 2},
    {"lookup-ignores-removals", 2},
    {"lookup-ignores-versions", 2},
    {"lookup-notes-own-bounds", 3},
    {"lose-change", 3},
    {"lose-deletions", 7},
    {"lose-vote", 1},
    {"new-key-passes-hold", 1},
    {"only-logs-stall", 3},
    {"overstate-level", 1},
    {"patch-ignores-version", 1},
    {"put-back-unnoticed", 2},
    {"put-leaves-parts", 2},
    {"raft-ack-before-sync", 1},
    {"raft-apply-before-commit", 1},
    {"raft-commit-old-term-by-counting", 26},
    {"raft-learner-counted", 7},
    {"raft-new-majority-only", 3},
    {"raft-only-leader-retains", 65},
    {"raft-promote-unfilled", 10},
    {"raft-read-without-confirmation", 15},
    {"raft-snapshot-without-probe", 3},
    {"raft-transfer-pins-nothing", 293},
    {"raft-two-changes-at-once", 23},
    {"raft-vote-before-sync", 1},
    {"raft-vote-without-log-check", 3},
    {"read-expired", 7},
    {"read-past-snapshot", 2},
    {"read-stale", 1},
    {"reader-ignores-gate", 422},
    {"reader-notes-bounds", 3},
    {"reader-skips-lost-events", 2},
    {"ready-before-snapshots", 27},
    {"ready-with-cut-link", 6},
    {"redis-commit-blindly", 6},
    {"redis-forget-commit", 64},
    {"redis-repeat-under-new-id", 2},
    {"redis-same-stamp", 3},
    {"redis-skip-put-back", 2},
    {"redis-skip-validation", 3},
    {"release-ignores-grant", 7},
    {"removals-are-guessed", 376},
    {"renew-base", 10},
    {"renew-out-of-turn", 1},
    {"renew-unverified", 3},
    {"reservation-never-breaks", 6},
    {"reservation-never-lapses", 1},
    {"restart-in-silence", 2},
    {"resume-too-early", 2},
    {"reuse-incarnation", 3},
    {"roll-back-unnoticed", 2},
    {"scan-past-short-part", 3},
    {"scan-skips-applying", 3},
    {"scan-skips-new-intents", 595},
    {"send-no-sessions", 6},
    {"send-stale-snapshot", 6},
    {"snapshot-without-drafts", 22},
    {"snapshot-without-intents", 6},
    {"split-updates", 3},
    {"stamp-without-count", 3},
    {"stamp-without-values", 2},
    {"stamp-without-version", 1},
    {"topology-remove-who-counts", 1},
    {"topology-trust-who-lives", 3},
    {"touch-drops-parts", 3},
    {"truncate-unflushed", 3},
    {"trust-fast-clock", 5},
    {"trust-slow-clock", 51},
    {"update-ignores-moment", 1},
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
