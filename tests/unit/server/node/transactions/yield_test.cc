// A batch gets an age above all that its shard has seen, so it is rarely older than a transaction
// in its way. The simulator does not draw that case. It is staged here, also with the rule broken.

#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "tests/simulation/broken_rule.h"
#include "tests/unit/server/node/transactions/transacting.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;

class YieldTest : public Transacting {
 protected:
  // While the batch waits for b, a transaction that never gets all its votes checks the batch's
  // other key. Checks pass each other, but an expired key is locked against everybody.
  CallId BatchBehindAYoungerTransaction() {
    const std::string key = world_.KeyIn(participant_, 1);
    const KeyWrite exists{.key = key, .action = KeyWrite::Action::kCheck, .if_exists = true};
    ExpectWritten(Transact({{.key = key, .lifetime = {partition::Lifetime::Kind::kTtl, 300}}}));
    CommitUnfinished("old");
    const CallId batch = Transact({Set(b_, "batch"), exists});
    world_.Pass(10ms);
    world_.HoldApplier(kN3);
    (void)Transact({Set(a_, "new"), exists, Set(world_.KeyOf(kN3), "new")}, std::nullopt, kN1);
    world_.Pass(400ms);
    LoseNothing();
    world_.Pass(1s);
    return batch;
  }
};

TEST_F(YieldTest, AnUndecidedTransactionYieldsToAnOlderBatch) {
  EXPECT_TRUE(std::holds_alternative<Mismatch>(world_.ResultOf(BatchBehindAYoungerTransaction())));
}

TEST_F(YieldTest, ABatchThatAsksNobodyIsStuck) {
  const BrokenRule broken(Rule::kBatchAsksNobody);
  EXPECT_EQ(world_.AnswerTo(BatchBehindAYoungerTransaction()), nullptr);
}

}  // namespace
}  // namespace kvd::node
