// Each rule is broken in turn: the walks must notice within a bounded number of seeds, or they
// prove nothing about the rule.

#include <gtest/gtest.h>

#include <iostream>

#include "tests/simulation/broken_rule.h"
#include "tests/unit/server/raft/walk.h"

namespace kvd::raft::test {
namespace {

struct Control {
  std::string_view name;
  Rule rule;
  uint64_t within_seeds;
  uint64_t first_seed;  // One that notices it. The others are tried only if it no longer does.
};

class BrokenRuleTest : public ::testing::TestWithParam<Control> {};

TEST_P(BrokenRuleTest, IsNoticed) {
  const BrokenRule broken(GetParam().rule);
  for (uint64_t tried = 0; tried < GetParam().within_seeds; ++tried) {
    const uint64_t seed = (GetParam().first_seed - 1 + tried) % GetParam().within_seeds + 1;
    Walk walk(seed);
    walk.Run(3000);
    if (walk.judge().breaches().empty()) continue;
    std::cout << "seed " << seed << ": " << walk.judge().breaches().front() << '\n';
    return;
  }
  FAIL() << "not noticed within " << GetParam().within_seeds << " seeds";
}

INSTANTIATE_TEST_SUITE_P(
    All, BrokenRuleTest,
    ::testing::Values(Control{"VoteBeforeSync", Rule::kRaftVoteBeforeSync, 40, 1},
                      Control{"AckBeforeSync", Rule::kRaftAckBeforeSync, 40, 1},
                      Control{"ReadWithoutConfirmation", Rule::kRaftReadWithoutConfirmation, 40, 2},
                      Control{"CommitOldTermByCounting", Rule::kRaftCommitOldTermByCounting, 40, 2},
                      Control{"ApplyBeforeCommit", Rule::kRaftApplyBeforeCommit, 40, 1},
                      Control{"ConfirmationAcrossTerms", Rule::kRaftConfirmationAcrossTerms, 200,
                              167},
                      Control{"NewMajorityOnly", Rule::kRaftNewMajorityOnly, 40, 3},
                      Control{"LearnerCounted", Rule::kRaftLearnerCounted, 40, 4},
                      Control{"VoteWithoutLogCheck", Rule::kRaftVoteWithoutLogCheck, 40, 3},
                      Control{"TwoChangesAtOnce", Rule::kRaftTwoChangesAtOnce, 40, 4}),
    [](const auto& each) { return std::string(each.param.name); });

}  // namespace
}  // namespace kvd::raft::test
