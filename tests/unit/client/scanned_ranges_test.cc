#include "client/transactions/scanned_ranges.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace kvd::client {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class OwnWritesTest : public ::testing::Test {
 protected:
  void Increment(const std::string& key) {
    written_[key] = {.key = key, .action = BatchItem::Action::kIncrement, .by = 5};
  }

  std::vector<std::string> Scan(const TransactionScanOptions& options = {}) const {
    const auto entries = WithOwnWrites(stored_, {.prefix = "r/"}, options, written_);
    if (!entries.ok()) return {entries.error().message};
    std::vector<std::string> pairs;
    for (const ScanEntry& entry : *entries) pairs.push_back(entry.key + "=" + entry.value);
    return pairs;
  }

  const std::vector<ScanEntry> stored_ = {{"r/a", "1"}, {"r/c", "1"}, {"r/e", "text"}};
  OwnWrites written_;
};

TEST_F(OwnWritesTest, AScanHasThePutsDeletionsAndIncrementsOfItsRange) {
  written_ = {{"r/a", {"r/a"}}, {"r/b", {"r/b", "2"}}, {"r/x", {"r/x"}}, {"s", {"s", "2"}}};
  Increment("r/c");
  Increment("r/d");
  EXPECT_THAT(Scan(), ElementsAre("r/b=2", "r/c=6", "r/d=5", "r/e=text"));
  EXPECT_THAT(Scan({.limit = 2, .reverse = true}), ElementsAre("r/e=text", "r/d=5"));
  EXPECT_EQ(StoredKeysNeeded({.prefix = "r/", .end = "r/f"}, 2, written_), 3);
}

TEST_F(OwnWritesTest, AnIncrementOfTextFailsOnlyAScanThatReturnsTheSum) {
  Increment("r/e");
  EXPECT_THAT(Scan(), ElementsAre(HasSubstr("not a number")));
  EXPECT_THAT(Scan({.limit = 2}), ElementsAre("r/a=1", "r/c=1"));
  EXPECT_EQ(Scan({.keys_only = true}).size(), 3);
}

TEST(ScannedRangesTest, AScanThatEndsEarlyKnowsOnlyTheKeysUpToItsLast) {
  ScannedRanges scanned;
  scanned.Add({.prefix = "r/"}, {}, {.entries = {{"r/c", "1"}}});
  scanned.Add({.prefix = "r/"}, {.reverse = true, .keys_only = true}, {.entries = {{"r/x"}}});
  EXPECT_EQ(scanned.Find("r/c")->value().value, "1");
  for (const char* absent : {"r/a", "r/y"}) EXPECT_FALSE(scanned.Find(absent)->has_value());
  for (const char* unknown : {"q", "r/c0", "r/w", "r/x"}) EXPECT_EQ(scanned.Find(unknown), nullptr);
}

TEST(ScannedRangesTest, ARepeatedPageDoesNotCountTowardsTheLimits) {
  ScannedRanges scanned;
  scanned.Add({}, {}, {.stamps = {{"full", kMaxCheckedKeys}}});
  EXPECT_FALSE(scanned.RefuseExcess({.stamps = {{"full", kMaxCheckedKeys}}}));
  EXPECT_THAT(scanned.RefuseExcess({.stamps = {{"one", 1}}})->message, HasSubstr("10000 keys"));
  for (size_t i = 1; i < kMaxRanges; ++i) scanned.Add({}, {}, {.stamps = {{std::to_string(i), 0}}});
  EXPECT_THAT(scanned.RefuseExcess({.stamps = {{"none", 0}}})->message, HasSubstr("16 pages"));
}

}  // namespace
}  // namespace kvd::client
