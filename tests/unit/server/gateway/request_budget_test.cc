#include "server/gateway/request_budget.h"

#include <gtest/gtest.h>

namespace kvd::gateway {
namespace {

TEST(RequestBudgetTest, OnlyLargeOperationsAreRefusedAndOnlyWhileItIsUsedUp) {
  RequestBudget budget(180'000);
  ASSERT_TRUE(budget.Take(80'000));
  ASSERT_TRUE(budget.Take(10'000));
  EXPECT_TRUE(budget.Take(600));
  budget.GiveBack(600);
  EXPECT_FALSE(budget.Take(10'000));
  budget.GiveBack(10'000);
  EXPECT_TRUE(budget.Take(10'000));
}

}  // namespace
}  // namespace kvd::gateway
