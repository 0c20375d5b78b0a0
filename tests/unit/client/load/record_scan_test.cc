#include "client/load/record_scan.h"

#include <gtest/gtest.h>

namespace kvd::load {
namespace {

TEST(RecordScanTest, GoesOnOverShortPagesUntilItHasItsLength) {
  const RecordFormat format({});
  RecordScan scan(format, {.kind = Kind::kScan, .record = 7, .length = 2});
  EXPECT_TRUE(scan.OnPage({.next = "a"}));
  EXPECT_TRUE(scan.OnPage({.entries = {{.key = format.Key(7)}}, .next = "b"}));
  EXPECT_EQ(scan.options().limit, 1U);
  EXPECT_EQ(scan.options().after, "b");
  EXPECT_FALSE(scan.OnPage({.entries = {{.key = format.Key(8)}}, .next = "c"}));
  EXPECT_FALSE(scan.absent());
}

TEST(RecordScanTest, EndsWithTheLastRecordAndMissesItsFirst) {
  const RecordFormat format({});
  RecordScan scan(format, {.kind = Kind::kScan, .record = 7, .length = 2});
  EXPECT_FALSE(scan.OnPage({.entries = {{.key = format.Key(8)}}}));
  EXPECT_TRUE(scan.absent());
}

}  // namespace
}  // namespace kvd::load
