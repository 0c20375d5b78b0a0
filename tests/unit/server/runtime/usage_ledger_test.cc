#include "server/runtime/usage_ledger.h"

#include <gtest/gtest.h>

namespace kvd::runtime {
namespace {

TEST(UsageLedgerTest, AShardLearnsTheLatestSumOfAllOthers) {
  UsageLedger ledger;
  EXPECT_EQ(ledger.Exchange(0, {100, 7}).request_bytes, 0U);
  EXPECT_EQ(ledger.Exchange(7, {20, 1}).request_bytes, 100U);
  EXPECT_EQ(ledger.Exchange(0, {40, 9}).request_bytes, 20U);
  EXPECT_EQ(ledger.Exchange(7, {20, 1}).request_bytes, 40U);
  EXPECT_EQ(ledger.Exchange(3, {}).request_bytes, 60U);
  EXPECT_EQ(ledger.Exchange(3, {}).recorded_event_bytes, 10U);
}

}  // namespace
}  // namespace kvd::runtime
