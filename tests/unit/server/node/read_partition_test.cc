// Scans whose pages come from one snapshot of a partition.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <variant>

#include "server/partition/reads/scan_snapshots.h"
#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using ::testing::StartsWith;

// Four nodes, so that one has no replica. Pages have one key.
class ReadPartitionTest : public ::testing::Test {
 protected:
  ReadPartitionTest() {
    for (const char* key : {"{t}a", "{t}b", "{t}c"}) Set(key, "old");
  }

  Version Set(const std::string& key, const std::string& value) {
    const CallId put = world_.Put(other_, key, value);
    (void)world_.Await(put);
    return world_.VersionOf(put);
  }

  [[nodiscard]] ScanRequest After(const std::string& token) const {
    return {.after = token, .limit = 1, .partition = partition_, .backup = BackupQuery{}};
  }

  CallId Ask(NodeId node, const std::string& token = "") {
    return world_.Call(node, std::get<Scan>(MakeScan(After(token))));
  }

  ScanPage PageOf(CallId call) {
    EXPECT_THAT(world_.InTime(call), StartsWith("page"));
    return std::get<ScanPage>(world_.ResultOf(call));
  }

  World world_{4};
  const PartitionId partition_ = world_.PartitionOfKey("{t}");
  const NodeId owner_ = *world_.ServerOf(partition_);
  const NodeId other_ = owner_ == kN1 ? kN2 : kN1;
};

TEST_F(ReadPartitionTest, EveryNodeGoesOnAtTheMomentOfTheFirstPage) {
  const Version last = Set("{t}b", "answered");
  const ScanPage first = PageOf(Ask(other_));
  EXPECT_EQ(first.index, last);
  Set("{t}b", "later");
  for (const NodeId node : world_.nodes()) {
    const ScanPage second = PageOf(Ask(node, first.next));
    EXPECT_EQ(second.index, first.index);
    EXPECT_EQ(second.entries.at(0).value, "answered");
  }
}

TEST_F(ReadPartitionTest, AnOwnerThatIsCutOffOpensNoSnapshot) {
  world_.Isolate(owner_);
  EXPECT_THAT(world_.InTime(Ask(owner_)), StartsWith("NO_MAJORITY"));
}

TEST_F(ReadPartitionTest, TheSnapshotIsLostWithItsOwner) {
  const ScanPage first = PageOf(Ask(other_));
  world_.Kill(owner_);
  EXPECT_THAT(world_.InTime(Ask(other_, first.next)), StartsWith("NOT_FOUND"));
  EXPECT_GT(PageOf(Ask(other_)).index, first.index);
}

TEST_F(ReadPartitionTest, OneSnapshotTooManyIsRefusedAtOnce) {
  for (size_t i = 0; i < partition::ScanSnapshots::kMaxHeld; ++i) {
    (void)PageOf(Ask(other_));
    Set("{t}a", "new");
  }
  const CallId call = Ask(other_);
  EXPECT_LT(world_.Await(call), std::chrono::milliseconds(100));
  EXPECT_THAT(world_.OutcomeOf(call), ::testing::ContainsRegex("^OVERLOADED.*holds 64 snapshots"));
}

TEST_F(ReadPartitionTest, ADamagedTokenIsRefusedAndNoneFitsAPlainScan) {
  const std::string token = PageOf(Ask(other_)).next;
  const auto is_refused = [](const ScanRequest& request) {
    return std::holds_alternative<Refusal>(MakeScan(request));
  };
  for (size_t i = 1; i < token.size(); ++i) {
    std::string damaged = token;
    damaged[i] = static_cast<char>(damaged[i] ^ 1);
    EXPECT_TRUE(is_refused(After(damaged))) << i;
    EXPECT_TRUE(is_refused(After(token.substr(0, i)))) << i;
  }
  EXPECT_TRUE(is_refused({.after = token, .partition = partition_}));
}

}  // namespace
}  // namespace kvd::node
