// What the receiving node gets from a link that carries bulk data, and in which order.

#include "server/rpc/peer/multiplexer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <string>
#include <vector>

#include "common/random.h"
#include "server/rpc/peer/fragment_assembler.h"
#include "server/rpc/transport/channel.h"
#include "tests/support/mutations.h"
#include "tests/unit/server/rpc/frame_values.h"

namespace kvd::rpc {
namespace {

using ::testing::ElementsAre;

class MultiplexerTest : public ::testing::Test {
 protected:
  static constexpr size_t kLarge = 1U << 20U;

  MultiplexerTest() {
    peer_pb::Frame hello;
    hello.set_reads_fragments(true);
    EXPECT_FALSE(sender_.OnRead(hello, now_));
  }

  void Add(node::Frame frame) {
    frame.envelope = SomeEnvelope();
    EXPECT_THAT(sender_.Add(std::move(frame), now_), ::testing::IsEmpty());
  }

  static node::Frame RaftFrame(uint32_t group, decltype(raft::Message::body) body) {
    node::Frame frame;
    frame.raft.push_back(
        {GroupId{group},
         {.from = ReplicaId{1}, .to = ReplicaId{2}, .term = 1, .body = std::move(body)}});
    return frame;
  }

  void Append(uint32_t group, Index index, size_t bytes) {
    const storage::LogEntry entry{.index = index, .term = 1, .payload = std::string(bytes, 'v')};
    Add(RaftFrame(group, raft::AppendRequest{.previous_index = index - 1, .entries = {entry}}));
  }

  void Heartbeat(uint32_t group, uint64_t round) {
    node::Frame frame = RaftFrame(group, raft::Beat{.round = round, .current = true});
    frame.heartbeat.emplace().settled = 1;
    Add(std::move(frame));
  }

  void Forward(uint64_t id, uint32_t partition, node::Operation operation) {
    node::Frame frame;
    frame.forwards.push_back({.id = id,
                              .partition = PartitionId{partition},
                              .replica = {},
                              .operation = std::move(operation)});
    Add(std::move(frame));
  }

  static node::Command PutOfSize(size_t bytes) {
    return {.mutation = partition::Put{.key = "k", .value = std::string(bytes, 'v')}};
  }

  // Carries one write to the receiver, which takes 30 ms. Returns false if there is none.
  bool CarryOne() {
    Multiplexer::Outgoing out = sender_.Take(now_);
    if (out.empty()) return false;
    peer_pb::Frame wire;
    out.MoveTo(wire);
    written_bytes_ += wire.ByteSizeLong();
    now_ += std::chrono::milliseconds(30);
    FragmentAssembler::Incoming in = assembler_.Take(wire, now_);
    (void)receiver_.OnRead(wire, now_);
    if (in.is_for_node) Note(in.frame.value());
    return true;
  }

  void CarryReceipt() {
    peer_pb::Frame wire;
    receiver_.Take(now_).MoveTo(wire);
    (void)sender_.OnRead(wire, now_);
  }

  void CarryAll() {
    do CarryReceipt();
    while (CarryOne());
  }

  void Note(const node::Frame& frame) {
    EXPECT_EQ(frame.envelope.from, SomeEnvelope().from);
    if (frame.empty()) ++signs_of_life_;
    if (frame.heartbeat) arrived_.emplace_back(frame.heartbeat->settled ? "heartbeat" : "stale");
    for (const node::GroupMessage& each : frame.raft) {
      const std::string group = std::to_string(each.group.value);
      if (const auto* append = std::get_if<raft::AppendRequest>(&each.message.body)) {
        arrived_.push_back("append " + group);
        indexes_[each.group.value].push_back(append->entries.at(0).index);
      } else if (const auto* beat = std::get_if<raft::Beat>(&each.message.body)) {
        arrived_.push_back("beat " + group + " round " + std::to_string(beat->round));
        EXPECT_EQ(beat->current, beat->round != 0);
      } else {
        arrived_.push_back("other " + group);
      }
    }
    for (const auto& each : frame.forwards)
      arrived_.push_back("forward " + std::to_string(each.id));
    for (const auto& each : frame.replies) arrived_.push_back("reply " + std::to_string(each.id));
    for (const auto& each : frame.chunks) arrived_.push_back("chunk " + each.bytes.substr(0, 1));
  }

  Instant now_ = Instant() + std::chrono::seconds(100);
  Multiplexer sender_;
  Multiplexer receiver_;
  FragmentAssembler assembler_;
  std::vector<std::string> arrived_;
  std::map<uint32_t, std::vector<Index>> indexes_;  // Of the appends that have arrived, by group.
  size_t written_bytes_ = 0;
  int signs_of_life_ = 0;
};

TEST_F(MultiplexerTest, HeartbeatsAndOtherGroupsPassALargeAppend) {
  Append(1, 1, kLarge);
  ASSERT_TRUE(CarryOne());
  Heartbeat(2, 5);
  Append(2, 1, 10);
  Add(RaftFrame(1, raft::VoteReply{}));
  CarryAll();
  EXPECT_THAT(arrived_, ::testing::UnorderedElementsAre("heartbeat", "beat 2 round 5", "append 2",
                                                        "other 1", "append 1"));
  EXPECT_EQ(arrived_.back(), "append 1");
}

TEST_F(MultiplexerTest, ABeatGoesAheadOfItsGroupsAppendOnlyWithoutItsRound) {
  Append(1, 1, kLarge);
  ASSERT_TRUE(CarryOne());
  Heartbeat(1, 5);
  CarryAll();
  Heartbeat(1, 6);
  CarryAll();
  EXPECT_THAT(arrived_, ElementsAre("heartbeat", "beat 1 round 0", "append 1", "beat 1 round 5",
                                    "heartbeat", "beat 1 round 6"));
}

TEST_F(MultiplexerTest, FragmentsAreSignsOfLifeAndFewAreWrittenWithoutAReceipt) {
  Append(1, 1, kLarge);
  while (CarryOne()) {
  }
  EXPECT_LT(written_bytes_, 40'000U);
  EXPECT_EQ(signs_of_life_, 4);
  EXPECT_TRUE(sender_.HasBulk());
  Heartbeat(2, 5);
  EXPECT_TRUE(CarryOne());
  EXPECT_THAT(arrived_, ElementsAre("heartbeat", "beat 2 round 5"));
}

TEST_F(MultiplexerTest, AReceiptIsNoSignOfLife) {
  Append(1, 1, kLarge);
  ASSERT_TRUE(CarryOne());
  peer_pb::Frame wire;
  receiver_.Take(now_).MoveTo(wire);
  EXPECT_EQ(wire.fragments_received(), 1U);
  EXPECT_FALSE(FragmentAssembler().Take(wire, now_).is_for_node);
}

TEST_F(MultiplexerTest, OnlyGetsAndOtherPartitionsPassALargeForward) {
  Forward(1, 7, PutOfSize(kLarge));
  Forward(2, 7, PutOfSize(1));
  Forward(3, 7, node::Get{.key = "k"});
  Forward(4, 8, PutOfSize(1));
  CarryAll();
  EXPECT_THAT(arrived_, ElementsAre("forward 3", "forward 4", "forward 1", "forward 2"));
}

TEST_F(MultiplexerTest, ForwardsThatHaveStoodStillForAPauseAreOutdated) {
  Append(1, 1, kLarge);
  ASSERT_TRUE(CarryOne());
  EXPECT_FALSE(sender_.HasOutdatedForwards(now_ + std::chrono::seconds(2)));
  Forward(1, 7, PutOfSize(kLarge));
  EXPECT_TRUE(sender_.HasOutdatedForwards(now_ + std::chrono::seconds(2)));
  do {
    CarryReceipt();
    EXPECT_FALSE(sender_.HasOutdatedForwards(now_));
  } while (CarryOne());
  EXPECT_FALSE(sender_.HasOutdatedForwards(now_ + std::chrono::seconds(2)));
}

TEST_F(MultiplexerTest, AForwardIsOutdatedByAPauseBeforeItsFirstFragment) {
  Forward(1, 7, PutOfSize(kLarge));
  EXPECT_TRUE(sender_.HasOutdatedForwards(now_ + std::chrono::seconds(2)));
}

TEST_F(MultiplexerTest, SmallForwardsStayOutdatedWhenTheNodeGoesOnAfterItsPause) {
  Forward(1, 7, PutOfSize(1));
  now_ += std::chrono::seconds(2);
  Heartbeat(1, 1);
  EXPECT_TRUE(sender_.HasOutdatedForwards(now_));
}

TEST_F(MultiplexerTest, ForwardsThatWaitForASlowLinkAreNotOutdated) {
  Forward(1, 7, PutOfSize(1));
  for (uint64_t round = 1; round <= 30; ++round) {
    now_ += std::chrono::milliseconds(100);
    Heartbeat(1, round);
  }
  EXPECT_FALSE(sender_.HasOutdatedForwards(now_));
}

TEST_F(MultiplexerTest, APauseOutdatesNoLaterForward) {
  Heartbeat(1, 1);
  now_ += std::chrono::seconds(2);
  Forward(1, 7, PutOfSize(1));
  EXPECT_FALSE(sender_.HasOutdatedForwards(now_));
}

TEST_F(MultiplexerTest, BulkDataMovesWhileSmallMessagesFillTheLink) {
  Append(1, 1, 50'000);
  for (Index index = 1; index <= 200; ++index) Append(2, index, 16'000);
  while (indexes_[1].empty() && CarryOne()) CarryReceipt();
  EXPECT_LT(indexes_[2].size(), 200U);
}

TEST_F(MultiplexerTest, BulkDataWaitsForEarlierMessagesOfItsGroup) {
  for (Index index = 1; index <= 200; ++index) Append(1, index, 16'000);
  Append(1, 201, 50'000);
  CarryAll();
  EXPECT_EQ(indexes_[1].back(), 201U);
}

TEST_F(MultiplexerTest, LargeRepliesAndAllChunksAreBulkData) {
  node::Frame frame;
  frame.replies.push_back({.id = 1, .result = node::Found{.value = std::string(kLarge, 'v')}});
  frame.replies.push_back({.id = 2, .result = node::Found{.value = "v"}});
  frame.chunks.emplace_back().bytes = std::string(kLarge, 'a');
  frame.chunks.emplace_back().bytes = "b";
  Add(std::move(frame));
  CarryAll();
  EXPECT_THAT(arrived_, ElementsAre("reply 2", "reply 1", "chunk a", "chunk b"));
}

TEST_F(MultiplexerTest, APeerOfThePreviousReleaseGetsNoFragments) {
  (void)sender_.OnRead(peer_pb::Frame(), now_);
  Append(1, 1, kLarge);
  ASSERT_TRUE(CarryOne());
  EXPECT_THAT(arrived_, ElementsAre("append 1"));
}

TEST_F(MultiplexerTest, TheAppendsOfEachGroupArriveOnceAndInOrder) {
  Random random(1);
  std::map<uint32_t, std::vector<Index>> sent;
  for (int step = 0; step < 3000; ++step) {
    for (uint64_t appends = random.Below(3); appends > 0; --appends) {
      const auto group = static_cast<uint32_t>(random.Between(1, 8));
      sent[group].push_back(sent[group].size() + 1);
      Append(group, sent[group].back(), random.Below(random.Chance(50'000) ? 100'000 : 1000));
    }
    if (random.Chance(800'000)) CarryOne();
    if (random.Chance(800'000)) CarryReceipt();
  }
  CarryAll();
  EXPECT_EQ(indexes_, sent);
}

TEST_F(MultiplexerTest, FragmentsThatAreNoFrameOrNeverEndAreMalformed) {
  node::Frame frame;
  frame.envelope = SomeEnvelope();
  peer_pb::Frame wire = ToProto(frame);
  wire.set_fragment(std::string(kLarge, '\xff'));
  for (size_t bytes = kLarge; bytes <= size_t{kMaxFrameBytes}; bytes += kLarge) {
    ASSERT_TRUE(assembler_.Take(wire, now_).frame);
  }
  EXPECT_FALSE(assembler_.Take(wire, now_).frame);
  wire.set_is_last_fragment(true);
  EXPECT_FALSE(FragmentAssembler().Take(wire, now_).frame);
}

}  // namespace
}  // namespace kvd::rpc
