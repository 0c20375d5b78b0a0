// Increments as items of batches and transactions.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <variant>
#include <vector>

#include "tests/unit/server/node/transactions/transacting.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

class IncrementItemTest : public Transacting {
 protected:
  static KeyWrite Add(const std::string& key, int64_t by) {
    return {.key = key, .action = KeyWrite::Action::kIncrement, .by = by};
  }
};

TEST_F(IncrementItemTest, ARepeatedTransactionAddsOnceAndAnAbsentKeyIsZero) {
  ExpectWritten(world_.Put(kN3, b_, "10"));
  for (int i = 0; i < 2; ++i) {
    ExpectWritten(Transact({Add(a_, 3), Add(b_, -3)}, RequestId{.client = 7, .sequence = 1}));
  }
  EXPECT_EQ(world_.InTime(ReadBoth()), "values 3 7");
}

TEST_F(IncrementItemTest, AnImpossibleSumWritesNothingAndNamesItsKey) {
  const std::string neighbour = world_.KeyIn(participant_, 5);
  for (const std::string value : {"text", "9223372036854775807"}) {
    ExpectWritten(world_.Put(kN3, b_, value));
    for (const auto& items :
         {std::vector{Add(a_, 1), Add(b_, 1)}, std::vector{Add(b_, 1), Add(a_, 1)},
          std::vector{Add(neighbour, 1), Add(b_, 1)}}) {
      EXPECT_THAT(world_.InTime(Transact(items)), HasSubstr("BAD_REQUEST: key \"" + b_ + "\""));
    }
    EXPECT_EQ(world_.InTime(world_.Call(kN3, AtomicRead{{a_, neighbour, b_}})),
              "values - - " + value);
  }
}

TEST_F(IncrementItemTest, TheKeyKeepsItsExpiryTime) {
  ExpectWritten(
      Transact({{.key = b_, .value = "1", .lifetime = {partition::Lifetime::Kind::kTtl, 1000}}}));
  ExpectWritten(Transact({Add(a_, 1), Add(b_, 1)}));
  EXPECT_EQ(world_.InTime(ReadBoth()), "values 1 2");
  world_.Pass(2s);
  EXPECT_EQ(world_.InTime(ReadBoth()), "values 1 -");
}

}  // namespace
}  // namespace kvd::node
