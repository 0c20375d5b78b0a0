// A node's log and topology as a process left them, read by the next one.

#include "server/node/replicas/recovery.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "tests/support/storage/memory_log.h"
#include "tests/support/storage/memory_store.h"
#include "tests/unit/server/topology/cards.h"

namespace kvd::node {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

class RecoveryTest : public ::testing::Test {
 protected:
  void Write(storage::GroupWrite write) { ASSERT_TRUE(log_.Append({&write, 1}).ok()); }

  StatusOr<Recovery> RecoverWith(const std::optional<std::string>& topology, size_t shards = 1) {
    shards_.clear();
    while (shards_.size() < shards) shards_.emplace_back(store_);
    return Recover(log_, shards_, topology);
  }

  void MarkApplied(PartitionId partition) {
    storage::StoreBatch batch;
    batch.Add(storage::StoreBatch::SetApplied{partition, {.index = 1, .term = 1}});
    ASSERT_TRUE(store_.Write(std::move(batch)).ok());
  }

  const topology::Topology topology_ =
      topology::FoundTopology(topology::UuidOf(0xcc), topology::TermsOf(3), topology::CardsOf(3));
  const std::string record_ = topology::EncodeTopology(topology_);
  storage::MemoryLog log_;
  storage::MemoryStore store_;
  std::vector<partition::StateMachines> shards_;
};

TEST_F(RecoveryTest, ABlankNodeStartsFromNothing) {
  const Recovery recovery = RecoverWith(std::nullopt).value();
  EXPECT_EQ(recovery.topology, std::nullopt);
  EXPECT_THAT(recovery.replicas, IsEmpty());
}

TEST_F(RecoveryTest, TheTopologyIsTheOneThatIsKept) {
  EXPECT_EQ(RecoverWith(record_).value().topology, topology_);
}

TEST_F(RecoveryTest, ADamagedTopologyIsRefused) {
  std::string damaged = record_;
  damaged[20] ^= 1;
  const Status refused = RecoverWith(damaged).status();
  EXPECT_EQ(refused.code(), StatusCode::kDataLoss);
  EXPECT_THAT(Message(refused), HasSubstr("the topology kept here"));
}

TEST_F(RecoveryTest, ReplicasWithoutATopologyAreRefused) {
  Write({.group = GroupOf(PartitionId{3}),
         .hard_state = storage::HardState{.term = 1, .voted_for = {}}});
  const Status refused = RecoverWith(std::nullopt).status();
  EXPECT_EQ(refused.code(), StatusCode::kDataLoss);
  EXPECT_THAT(Message(refused), HasSubstr("the record of the topology is missing"));
  EXPECT_THAT(RecoverWith(record_).value().replicas, SizeIs(1));
}

TEST_F(RecoveryTest, EachPartitionOpensInItsShardAloneWhateverTheirNumber) {
  constexpr PartitionId kSeventh{7};
  storage::GroupWrite write{.group = GroupOf(kSeventh)};
  write.hard_state = storage::HardState{.term = 1, .voted_for = {}};
  write.entries.push_back({.index = 1, .term = 1, .payload = ""});
  Write(write);
  MarkApplied(kSeventh);
  for (const size_t count : {6U, 1U, 4U}) {
    EXPECT_EQ(RecoverWith(record_, count).value().replicas.at(0).restored.applied, 1U);
    for (size_t shard = 0; shard < count; ++shard) {
      EXPECT_EQ(shards_[shard].gate().Enter(kSeventh).has_value(), shard == 7 % count);
    }
  }
}

TEST_F(RecoveryTest, DataWithoutALogIsRefusedInAnyShard) {
  MarkApplied(PartitionId{5});
  EXPECT_THAT(Message(RecoverWith(record_, 6).status()), HasSubstr("5 has data and no log"));
}

}  // namespace
}  // namespace kvd::node
