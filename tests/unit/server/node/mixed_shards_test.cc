// Clusters whose nodes have different numbers of shards. Each shard is a Machine with a log of its
// own, and those of a node share one store.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/node/core/shard.h"
#include "tests/unit/server/node/world.h"

namespace kvd::node {
namespace {

using namespace std::chrono_literals;

class MixedShardsTest : public ::testing::Test {
 protected:
  static constexpr size_t kKeys = 40;

  void Start(const std::vector<uint32_t>& shards) {
    const World plan(World::Options{.nodes = static_cast<uint8_t>(shards.size()),
                                    .linked = false,
                                    .reads_optimistically = true});
    placement_ = plan.topology().key_placement();
    for (const NodeId id : plan.nodes()) {
      storage::MemoryStore& store = stores_[id];
      Node::Options of_node = plan.OptionsOf(id);
      while (nodes_[id].size() < shards.at(id.value - 1)) {
        Machine& shard = nodes_[id].emplace_back();
        shard.state = std::make_unique<partition::StateMachines>(store);
        of_node.recent_changes.push_back(shard.state->changes());
      }
      for (Node::Options& options : Divide(std::move(of_node), shards.at(id.value - 1))) {
        Machine& shard = nodes_[id][options.shard.index];
        shard.worker = std::make_unique<driver::DiskWorker>(*shard.state, *shard.log);
        shard.scan_snapshots = std::make_unique<partition::ScanSnapshots>(store, *shard.log);
        shard.node = std::make_unique<Node>(std::move(options), now_);
        for (const NodeId peer : plan.nodes()) {
          if (peer != id) shard.node->OnLinkUp(peer, now_);
        }
      }
    }
    Pass(3s);
  }

  void Pass(Duration time) {
    for (const Instant until = now_ + time; now_ < until; Settle()) {
      now_ += 10ms;
      for (auto& [id, shards] : nodes_) {
        for (Machine& shard : shards) {
          shard.node->OnWallClock(1'800'000'000'000 + Milliseconds(now_.time_since_epoch()), now_);
          shard.node->Advance(now_);
        }
      }
    }
  }

  void Settle() {
    for (bool moved = true; std::exchange(moved, false);) {
      for (auto& [id, shards] : nodes_) {
        for (Machine& shard : shards) moved = Work(id, shard) || moved;
      }
    }
  }

  void TellUsageOfOthers(NodeId id, Node& shard) {
    ShardUsage others;
    for (const Machine& other : nodes_.at(id)) {
      if (other.node.get() == &shard) continue;
      for (const auto amount : kAmounts) others.*amount += other.node->usage().*amount;
    }
    shard.SetUsageOfOtherShards(others);
  }

  bool Work(NodeId id, Machine& shard) {
    TellUsageOfOthers(id, *shard.node);
    const bool moved = shard.Work(now_) || !shard.frames.empty() || !shard.to_shards.empty();
    for (auto& [call, answer] : std::exchange(shard.answers, {})) answers_.push_back(answer);
    for (auto& [to, message] : std::exchange(shard.to_shards, {})) {
      ++shard_messages_;
      nodes_.at(id).at(to).node->OnShardMessage(std::move(message), now_);
    }
    for (auto& [to, frame] : std::exchange(shard.frames, {})) {
      frame.log.reset();
      on_frame_(frame);
      for (auto& [index, part] : Split(std::move(frame), CountOf(to))) {
        nodes_.at(to).at(index).node->OnFrame(id, std::move(part), now_);
      }
    }
    return moved;
  }

  uint32_t CountOf(NodeId id) { return static_cast<uint32_t>(nodes_.at(id).size()); }

  void Post(NodeId id, uint32_t shard, Operation operation) {
    nodes_.at(id).at(shard).node->OnCall(CallId{++calls_}, std::move(operation), 2s, now_);
  }

  Answer Call(NodeId id, uint32_t shard, Operation operation) {
    answers_.clear();
    Post(id, shard, std::move(operation));
    Settle();
    for (int i = 0; i < 300 && answers_.empty(); ++i) Pass(10ms);
    return answers_.at(0);
  }

  Answer CallByKey(NodeId id, const Operation& operation) {
    return Call(id, ShardOf(placement_.PartitionOf(KeyOf(operation)), CountOf(id)), operation);
  }

  void WriteKeys(const std::string& value) {
    for (size_t i = 0; i < kKeys; ++i) {
      (void)CallByKey(kN1, Command{.mutation = Put{.key = std::to_string(i), .value = value}});
    }
  }

  static Scan PageOfUpTo(uint32_t limit) { return std::get<Scan>(MakeScan({.limit = limit})); }

  // Asks the last shard of the node.
  std::string ValuesAt(NodeId id, uint32_t limit = kKeys) {
    const Answer answer = Call(id, CountOf(id) - 1, PageOfUpTo(limit));
    std::string values;
    for (const ScanEntry& entry : std::get<ScanPage>(answer.result).entries) values += entry.value;
    return values;
  }

  uint64_t Sum(uint64_t Counts::*count) {
    uint64_t sum = 0;
    for (auto& [id, shards] : nodes_) {
      for (Machine& shard : shards) sum += shard.node->CountsAt(now_).*count;
    }
    return sum;
  }

  void ExpectRoundsAtAllNodes() {
    for (const auto& [id, shards] : nodes_) {
      const std::string value = std::to_string(id.value);
      WriteKeys(value);
      const uint64_t forwards = Sum(&Counts::forwards);
      EXPECT_EQ(ValuesAt(id), std::string(kKeys, value.front()));
      EXPECT_EQ(Sum(&Counts::forwards), forwards) << id.value;
    }
  }

  void ExpectOwnersToServeIf(const std::function<void(RollCall&)>& spoil) {
    WriteKeys("v");
    on_frame_ = [spoil](Frame& frame) {
      for (RollCall& message : frame.roll_calls) {
        if (message.is_answer && message.shard.index == 1) spoil(message);
      }
    };
    const uint64_t forwards = Sum(&Counts::forwards);
    EXPECT_EQ(ValuesAt(kN3), std::string(kKeys, 'v'));
    EXPECT_GT(Sum(&Counts::forwards), forwards);
  }

  KeyPlacement placement_;
  std::map<NodeId, storage::MemoryStore> stores_;
  std::map<NodeId, std::deque<Machine>> nodes_;
  std::vector<Answer> answers_;
  std::function<void(Frame&)> on_frame_ = [](Frame& /*frame*/) {};
  uint64_t shard_messages_ = 0;
  uint64_t calls_ = 0;
  Instant now_ = Instant() + 1h;
};

TEST_F(MixedShardsTest, ThreeNodesServeShortPagesWithoutTheOwners) {
  Start({1, 2, 3});
  ExpectRoundsAtAllNodes();
}

TEST_F(MixedShardsTest, FiveNodesServeShortPagesWithoutTheOwners) {
  Start({1, 2, 3, 3, 4});
  ExpectRoundsAtAllNodes();
}

TEST_F(MixedShardsTest, PagesAreReadOnceAndShareOneMessageToEachShardAndBack) {
  Start({4, 4, 4});
  WriteKeys("v");
  answers_.clear();
  shard_messages_ = 0;
  for (int i = 0; i < 10; ++i) Post(kN1, 2, PageOfUpTo(5));
  Settle();
  EXPECT_EQ(answers_.size(), 10U);
  EXPECT_EQ(Sum(&Counts::scan_records), 10U * (5 + 1));
  EXPECT_EQ(shard_messages_, 2U * 3);
}

TEST_F(MixedShardsTest, ShardsTakeTurnsAndShareTheLimitOfTheNode) {
  Start({4, 1, 1});
  for (Machine& shard : nodes_.at(kN1)) shard.applier_held = true;
  Scan scan = PageOfUpTo(100);
  scan.query.max_bytes = 1000;
  for (uint64_t i = 0; i < 256; ++i) {
    Post(kN1, ShardOfScan(scan, i, 4, placement_.partitions), scan);
    EXPECT_EQ(ShardOfScan(PageOfUpTo(1001), i, 4, placement_.partitions), kFirstShard);
    EXPECT_LT(ShardOfScan(scan, i, 4, /*partitions=*/2), 2U);
  }
  Settle();
  // The first shard has taken all, and each of the others still gets its quarter.
  EXPECT_EQ(Sum(&Counts::scans_waiting), 256 - kMaxGatheredEntries / 100 * (4 + 3) / 4);
}

TEST_F(MixedShardsTest, AKeyOfAnotherShardExpiresByItsOwner) {
  Start({2, 2, 2});
  std::string key = "k";
  while (ShardOf(placement_.PartitionOf(key), 2) != 0) key += "k";
  const KeyWrite put{.key = key, .value = "v", .lifetime = {partition::Lifetime::Kind::kTtl, 50}};
  (void)CallByKey(kN1, Command{.mutation = put});
  Pass(20ms);
  const uint64_t forwards = Sum(&Counts::forwards);
  const Answer answer = Call(kN1, 1, PageOfUpTo(1));
  EXPECT_LE(std::get<ScanPage>(answer.result).entries.at(0).expires_in_ms, 31U);
  EXPECT_EQ(Sum(&Counts::forwards), forwards);
  Pass(40ms);
  EXPECT_EQ(ValuesAt(kN1), "");
}

TEST_F(MixedShardsTest, ReadIndexesCountOnlyIfTheAskerFollowsEveryShardOfTheOwner) {
  Start({1, 2, 3});
  ExpectOwnersToServeIf([](RollCall& answer) {
    for (Witness& witness : answer.witnesses) witness.led += witness.node == kN3 ? 1 : 0;
  });
}

TEST_F(MixedShardsTest, ReadIndexesCountOnlyIfEveryShardOfAWitnessFollows) {
  Start({1, 2, 3, 1, 1});
  ExpectOwnersToServeIf([](RollCall& answer) {
    for (Witness& witness : answer.witnesses) ++witness.following;
  });
}

TEST_F(MixedShardsTest, EachShardReadsItsKeysOfAnAtomicReadWithoutLocks) {
  Start({1, 2, 3});
  AtomicRead read;
  for (size_t i = 0; i < kKeys; ++i) read.keys.push_back(std::to_string(i));
  for (const auto& [id, shards] : nodes_) {
    std::string expected = "values";
    for (const std::string& key : read.keys) {
      const std::string value = key + "@" + std::to_string(id.value);
      (void)CallByKey(kN1, Command{.mutation = Put{.key = key, .value = value}});
      expected += " " + value;
    }
    EXPECT_EQ(Show(CallByKey(id, read).result), expected);
  }
  EXPECT_EQ(Sum(&Counts::optimistic_reads), 3U);
}

TEST_F(MixedShardsTest, FollowersServeStaleReadsAndKnowTheirAge) {
  Start({1, 2, 3});
  for (const auto& [id, shards] : nodes_) {
    for (size_t i = 0; i < kKeys; ++i) {
      const Answer answer = CallByKey(id, Get{.key = std::to_string(i), .stale = true});
      EXPECT_LT(answer.stale_by.value_or(1h), 1s);
    }
  }
  EXPECT_EQ(Sum(&Counts::forwards), 0U);
}

TEST_F(MixedShardsTest, AnAtomicPageIsProvedForThePartitionsOfAllShardsInRoundsAndByOwners) {
  Start({1, 2, 3, 2, 3});
  const Scan scan = std::get<Scan>(MakeScan({.atomic = true}));
  for (const char* value : {"by rounds", "by owners"}) {
    for (const auto& [id, shards] : nodes_) {
      WriteKeys(value);
      const Answer answer = Call(id, CountOf(id) - 1, scan);
      const auto& page = std::get<ScanPage>(answer.result);
      EXPECT_TRUE(page.is_atomic && page.entries.size() == kKeys) << value;
      const AtomicPageCounts tries = shards.back().node->CountsAt(now_).atomic_pages;
      EXPECT_GT(tries.retries, 0U) << value;
      EXPECT_EQ(tries.fallbacks, 0U) << value;
    }
    on_frame_ = [](Frame& frame) {
      std::erase_if(frame.roll_calls, [](const RollCall& call) { return call.for_scans; });
    };
  }
}

TEST_F(MixedShardsTest, IdleNodesPauseTheirHeartbeatsAndKeepTheirOwners) {
  Start({1, 2, 3, 1, 2, 3, 1, 2, 3, 2});
  Pass(3s);
  int heartbeats = 0;
  on_frame_ = [&](Frame& frame) {
    heartbeats += frame.heartbeat ? 1 : 0;
    EXPECT_TRUE(!frame.heartbeat || frame.heartbeat->hears.size() == 9);
    for (const GroupMessage& one : frame.raft) {
      EXPECT_TRUE(std::holds_alternative<raft::Beat>(one.message.body) ||
                  std::holds_alternative<raft::BeatReply>(one.message.body));
    }
  };
  Pass(3s);
  constexpr int kWithoutPauses = 20 * 9 * 30;  // Shards, peers and intervals.
  EXPECT_LT(heartbeats, kWithoutPauses / 2);
}

}  // namespace
}  // namespace kvd::node
