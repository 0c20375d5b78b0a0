// Each rule is broken in turn, in a build of the room that can: the walks must notice within a
// bounded number of seeds, or they prove nothing about the rule.

#include <gtest/gtest.h>

#include <iostream>

#include "server/raft/rules.h"
#include "tests/unit/server/raft/walk.h"

namespace kvd::raft::test {
namespace {

struct Control {
  std::string_view name;
  RaftRule rule;
  uint64_t within_seeds;
  uint64_t first_seed;  // One that notices it. The others are tried only if it no longer does.
};

class BrokenRuleTest : public ::testing::TestWithParam<Control> {
 protected:
  void SetUp() override { broken = {GetParam().rule}; }
  void TearDown() override { broken.clear(); }
};

TEST_P(BrokenRuleTest, IsNoticed) {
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
    ::testing::Values(Control{"VoteBeforeSync", RaftRule::kVoteBeforeSync, 40, 1},
                      Control{"AckBeforeSync", RaftRule::kAckBeforeSync, 40, 1},
                      Control{"ReadWithoutConfirmation", RaftRule::kReadWithoutConfirmation, 40, 2},
                      Control{"CommitOldTermByCounting", RaftRule::kCommitOldTermByCounting, 40, 2},
                      Control{"ApplyBeforeCommit", RaftRule::kApplyBeforeCommit, 40, 1},
                      Control{"ConfirmationAcrossTerms", RaftRule::kConfirmationAcrossTerms, 200,
                              167},
                      Control{"NewMajorityOnly", RaftRule::kNewMajorityOnly, 40, 3},
                      Control{"LearnerCounted", RaftRule::kLearnerCounted, 40, 4},
                      Control{"VoteWithoutLogCheck", RaftRule::kVoteWithoutLogCheck, 40, 3},
                      Control{"TwoChangesAtOnce", RaftRule::kTwoChangesAtOnce, 40, 4}),
    [](const auto& each) { return std::string(each.param.name); });

}  // namespace
}  // namespace kvd::raft::test
