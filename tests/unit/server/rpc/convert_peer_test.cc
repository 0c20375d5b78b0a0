// What nodes say to one another: all of it comes back, and what is malformed is nothing.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/rpc/codec/convert.h"
#include "tests/support/mutations.h"
#include "tests/unit/server/rpc/frame_values.h"
#include "tests/unit/server/topology/cards.h"

namespace kvd::rpc {
namespace {

using namespace std::chrono_literals;
using topology::UuidOf;

constexpr Duration kYear = 365 * 24h;

const raft::Configuration kInitial{.voters = {{ReplicaId{1}, NodeId{1}}, {ReplicaId{2}, NodeId{2}}},
                                   .outgoing = {},
                                   .learners = {}};

topology::HelloRequest SomeHello() {
  return {.envelope = SomeEnvelope(),
          .from = topology::CardOf(1),
          .to_name = "n2",
          .terms = topology::TermsOf(3),
          .found = true,
          .topology = kBytes};
}

topology::HelloResponse SomeAnswer() {
  return {.envelope = SomeEnvelope(),
          .from = topology::CardOf(2),
          .bound = {UuidOf(0xcc), UuidOf(1)},
          .topology = kBytes,
          .refused = Refusal{.reason = Reason::kWrongCluster, .message = "m"}};
}

// A frame with one of everything that convert_peer.cc converts by itself, and one forward and one
// reply.
node::Frame SomeFrame() {
  node::Frame frame;
  frame.envelope = SomeEnvelope();
  frame.log = storage::LogReach{.synced = 12, .at_opening = 11};
  frame.heartbeat =
      node::Heartbeat{.shard = {.index = 1, .count = 3},
                      .heard_ago = 120ms,
                      .load = {.keys = 1,
                               .disk_bytes = 2,
                               .lag = {.entries = 3, .snapshots = 4, .bytes = 40},
                               .disk_stalled = true,
                               .uptime = 4s,
                               .version = "0.1",
                               .disk_free_bytes = 6,
                               .disk_capacity_bytes = 7,
                               .disk_full = true,
                               .damaged = true,
                               .wall_clock_ahead = -8s,
                               .configured = {9, 10, true},
                               .sentinel = {"n1:6379", 11, "n1:26379", "n2:6379"}},
                      .lag = {.entries = 5, .snapshots = 6, .probed = 7, .bytes = 70},
                      .seen_ago = 30ms,
                      .draining = true,
                      .unfit = true,
                      .takes_up_to = 0,
                      .weakened = {.partitions = 8, .system_group = true, .stalled = 2},
                      .hears = {NodeId{3}, NodeId{300}},
                      .clock = 9,
                      .silent_clocks = {{NodeId{4}, 10}},
                      .grant = std::chrono::milliseconds(350),
                      .missed = {NodeId{5}}};
  frame.forwards.push_back(
      {.id = 1,
       .remaining = 1500ms,
       .partition = PartitionId{7},
       .replica = ReplicaId{8},
       .operation = node::Command{.mutation = partition::Put{.key = kBytes, .value = kBytes}}});
  node::ForwardReply& reply = frame.replies.emplace_back();
  reply.id = 4;
  reply.result = node::Found{.value = kBytes, .version = 9};
  frame.chunk_acks = {{.stream = 1, .sequence = 2, .ok = true}, {.stream = 3, .sequence = 4}};
  frame.chunks.push_back({.group = GroupId{3},
                          .from = ReplicaId{4},
                          .to = ReplicaId{5},
                          .stream = 6,
                          .sequence = 7,
                          .bytes = kBytes});
  frame.membership.inquiries = {{GroupId{3}, ReplicaId{8}}};
  return frame;
}

TEST(ConvertPeerTest, HelloComesBackAsItWas) {
  EXPECT_EQ(FromProto(ToProto(SomeHello())), SomeHello());
}

TEST(ConvertPeerTest, HelloOfABlankNodeComesBackAsItWas) {
  topology::HelloRequest hello = SomeHello();
  hello.envelope.cluster_id = {};
  hello.envelope.to = {};
  hello.found = false;
  hello.topology.clear();
  hello.to_name.clear();
  hello.join = true;
  EXPECT_EQ(FromProto(ToProto(hello)), hello);
}

TEST(ConvertPeerTest, AnswerToAHelloComesBackAsItWas) {
  const auto back = FromProto(ToProto(SomeAnswer()));
  ASSERT_TRUE(back);
  EXPECT_EQ(back->envelope, SomeAnswer().envelope);
  EXPECT_EQ(back->from, SomeAnswer().from);
  EXPECT_EQ(back->bound, SomeAnswer().bound);
  EXPECT_EQ(back->topology, kBytes);
  ASSERT_TRUE(back->refused);
  EXPECT_EQ(back->refused->reason, Reason::kWrongCluster);
}

TEST(ConvertPeerTest, AnswerOfABlankNodeComesBackAsItWas) {
  topology::HelloResponse answer = SomeAnswer();
  answer.bound = {};
  answer.refused.reset();
  const auto back = FromProto(ToProto(answer));
  ASSERT_TRUE(back);
  EXPECT_EQ(back->bound, topology::Binding{});
  EXPECT_FALSE(back->refused);
}

TEST(ConvertPeerTest, VouchersAndRollCallsComeBackAsTheyWere) {
  node::Frame frame = SomeFrame();
  frame.forwards = {
      {.partition = {}, .replica = {}, .operation = node::Get{"k"}, .voucher = {ReplicaId{5}, 6}}};
  frame.forwards[0].seen = 10;
  frame.roll_calls = {{7, {1, 2}}, {8, {0, 1}, true, 9, true, {{PartitionId{1}, 2, 3}}}};
  frame.roll_calls[1].witnesses = {{NodeId{4}, 5, 6}};
  const auto back = FromProto(ToProto(frame));
  ASSERT_TRUE(back);
  EXPECT_EQ(back->forwards.at(0).voucher, frame.forwards[0].voucher);
  EXPECT_EQ(back->forwards.at(0).seen, 10U);
  EXPECT_EQ(back->roll_calls, frame.roll_calls);
  frame.roll_calls[0].shard = {2, 2};
  EXPECT_FALSE(FromProto(ToProto(frame)));
}

TEST(ConvertPeerTest, AScanBatchComesBackAsItWasAndNeedsAPartition) {
  node::Frame frame = SomeFrame();
  const node::ScanQuery query{.range = {"a", "b"}, .limit = 5, .direction = Direction::kReverse};
  frame.scan_batches = {{{{PartitionId{1}, 2, 3}}, {{4, query, std::chrono::seconds(1)}}, {5}}};
  EXPECT_EQ(FromProto(ToProto(frame)).value().scan_batches, frame.scan_batches);
  frame.scan_batches[0].commits.clear();
  EXPECT_FALSE(FromProto(ToProto(frame)));
}

TEST(ConvertPeerTest, FrameComesBackAsItWas) {
  const auto back = FromProto(ToProto(SomeFrame()));
  ASSERT_TRUE(back);
  EXPECT_EQ(back->envelope, SomeEnvelope());
  EXPECT_EQ(back->log, (storage::LogReach{.synced = 12, .at_opening = 11}));
  ASSERT_TRUE(back->heartbeat);
  EXPECT_EQ(back->heartbeat->shard, (node::Shard{.index = 1, .count = 3}));
  EXPECT_EQ(back->heartbeat->heard_ago, Duration(120ms));
  EXPECT_EQ(back->heartbeat->load.keys, 1U);
  EXPECT_EQ(back->heartbeat->load.disk_bytes, 2U);
  EXPECT_EQ(back->heartbeat->load.lag, (raft::Lag{.entries = 3, .snapshots = 4, .bytes = 40}));
  EXPECT_EQ(back->heartbeat->load.uptime, Duration(4s));
  EXPECT_EQ(back->heartbeat->load.version, "0.1");
  EXPECT_EQ(back->heartbeat->load.disk_free_bytes, 6U);
  EXPECT_EQ(back->heartbeat->load.disk_capacity_bytes, 7U);
  EXPECT_TRUE(back->heartbeat->load.disk_full);
  EXPECT_TRUE(back->heartbeat->load.disk_stalled);
  EXPECT_EQ(back->heartbeat->lag,
            (raft::Lag{.entries = 5, .snapshots = 6, .probed = 7, .bytes = 70}));
  EXPECT_EQ(back->heartbeat->weakened.stalled, 2U);
  EXPECT_TRUE(back->heartbeat->load.damaged);
  EXPECT_EQ(back->heartbeat->load.configured, (node::Configured{9, 10, true}));
  EXPECT_EQ(back->heartbeat->load.sentinel,
            (node::SentinelReport{"n1:6379", 11, "n1:26379", "n2:6379"}));
  EXPECT_EQ(back->heartbeat->load.wall_clock_ahead, -8s);
  EXPECT_EQ(back->heartbeat->seen_ago, Duration(30ms));
  EXPECT_TRUE(back->heartbeat->draining);
  EXPECT_TRUE(back->heartbeat->unfit);
  EXPECT_EQ(back->heartbeat->takes_up_to, 0U);
  EXPECT_EQ(back->heartbeat->hears, SomeFrame().heartbeat->hears);
  EXPECT_EQ(back->heartbeat->grant, SomeFrame().heartbeat->grant);
  EXPECT_EQ(back->heartbeat->missed, SomeFrame().heartbeat->missed);
  EXPECT_EQ(back->heartbeat->clock, 9U);
  EXPECT_EQ(back->heartbeat->silent_clocks, SomeFrame().heartbeat->silent_clocks);
  EXPECT_EQ(back->forwards.size(), 1U);
  EXPECT_EQ(back->replies.size(), 1U);
  EXPECT_EQ(back->chunk_acks, SomeFrame().chunk_acks);
  EXPECT_EQ(back->chunks, SomeFrame().chunks);
  EXPECT_EQ(back->membership, SomeFrame().membership);
}

TEST(ConvertPeerTest, EmptyFrameStaysEmpty) {
  node::Frame frame;
  frame.envelope = SomeEnvelope();
  EXPECT_TRUE(FromProto(ToProto(frame))->empty());
}

TEST(ConvertPeerTest, PeerNeverHeardIsUnsetNotZero) {
  node::Frame frame = SomeFrame();
  frame.heartbeat->heard_ago.reset();
  EXPECT_EQ(FromProto(ToProto(frame))->heartbeat->heard_ago, std::nullopt);
  frame.heartbeat->heard_ago = Duration(0);
  EXPECT_EQ(FromProto(ToProto(frame))->heartbeat->heard_ago, Duration(0));
}

TEST(ConvertPeerTest, TimeThatIsUpIsZeroOnTheWire) {
  node::Frame frame = SomeFrame();
  frame.forwards[0].remaining = -5s;
  EXPECT_EQ(ToProto(frame).forwards(0).remaining_ms(), 0U);
}

// Malformed.

TEST(ConvertPeerTest, FrameWithoutAnEnvelopeIsMalformed) {
  EXPECT_FALSE(FromProto(peer_pb::Frame()));
  peer_pb::Frame frame = ToProto(SomeFrame());
  frame.clear_envelope();
  EXPECT_FALSE(FromProto(frame));
}

TEST(ConvertPeerTest, UuidsAreSixteenBytes) {
  for (const size_t size : {1, 15, 17, 1000}) {
    const std::string wrong(size, 'u');
    peer_pb::Frame frame = ToProto(SomeFrame());
    frame.mutable_envelope()->set_cluster_id(wrong);
    EXPECT_FALSE(FromProto(frame)) << size;
    frame = ToProto(SomeFrame());
    frame.mutable_envelope()->set_from_uuid(wrong);
    EXPECT_FALSE(FromProto(frame)) << size;
    frame = ToProto(SomeFrame());
    frame.mutable_envelope()->set_to_uuid(wrong);
    EXPECT_FALSE(FromProto(frame)) << size;
    peer_pb::HelloResponse answer = ToProto(SomeAnswer());
    answer.set_bound_cluster_id(wrong);
    EXPECT_FALSE(FromProto(answer)) << size;
    answer = ToProto(SomeAnswer());
    answer.set_bound_founder(wrong);
    EXPECT_FALSE(FromProto(answer)) << size;
    answer = ToProto(SomeAnswer());
    answer.mutable_from()->set_uuid(wrong);
    EXPECT_FALSE(FromProto(answer)) << size;
  }
}

TEST(ConvertPeerTest, SenderMustSayWhoItIs) {
  peer_pb::Frame frame = ToProto(SomeFrame());
  frame.mutable_envelope()->clear_from_uuid();
  EXPECT_FALSE(FromProto(frame));
  frame.mutable_envelope()->set_from_uuid(std::string(16, '\0'));
  EXPECT_FALSE(FromProto(frame)) << "the nil UUID names nobody";
  peer_pb::HelloRequest hello = ToProto(SomeHello());
  hello.mutable_from()->clear_uuid();
  EXPECT_FALSE(FromProto(hello));
  hello = ToProto(SomeHello());
  hello.mutable_from()->clear_name();
  EXPECT_FALSE(FromProto(hello));
  hello = ToProto(SomeHello());
  hello.clear_from();
  EXPECT_FALSE(FromProto(hello));
}

TEST(ConvertPeerTest, FounderMustNameItsCluster) {
  peer_pb::HelloRequest hello = ToProto(SomeHello());
  hello.mutable_envelope()->clear_cluster_id();
  EXPECT_FALSE(FromProto(hello));
  hello.set_found(false);
  EXPECT_TRUE(FromProto(hello));
}

TEST(ConvertPeerTest, NobodyFoundsAndJoins) {
  peer_pb::HelloRequest hello = ToProto(SomeHello());
  hello.set_join(true);
  EXPECT_FALSE(FromProto(hello));
}

TEST(ConvertPeerTest, ForwardWithoutAnOperationIsMalformed) {
  peer_pb::Frame frame = ToProto(SomeFrame());
  frame.mutable_forwards(0)->clear_operation();
  EXPECT_FALSE(FromProto(frame));
}

TEST(ConvertPeerTest, ReplyWithoutAResultIsMalformed) {
  peer_pb::Frame frame = ToProto(SomeFrame());
  frame.mutable_replies(0)->clear_value();
  EXPECT_FALSE(FromProto(frame));
}

TEST(ConvertPeerTest, HeartbeatTellsOfAStallAndOfOwnedPartitions) {
  node::Frame frame = SomeFrame();
  EXPECT_FALSE(FromProto(ToProto(frame))->heartbeat->owned) << "no news";
  frame.heartbeat->owned.emplace();
  EXPECT_TRUE(FromProto(ToProto(frame))->heartbeat->owned) << "it owns nothing";

  frame.heartbeat->owned->push_back({PartitionId{7}, 8, ReplicaId{9}});
  frame.heartbeat->data_delay = 2500ms;
  frame.heartbeat->load.stall_cause = "why";
  const node::Heartbeat back = *FromProto(ToProto(frame))->heartbeat;
  EXPECT_EQ(back.owned, frame.heartbeat->owned);
  EXPECT_EQ(back.data_delay, Duration(2500ms));
  EXPECT_EQ(back.load.stall_cause, "why");
}

TEST(ConvertPeerTest, HeartbeatOfAShardThatCannotBeDropsTheFrame) {
  const auto back = [](uint32_t index, uint32_t count) {
    peer_pb::Frame frame = ToProto(SomeFrame());
    frame.mutable_heartbeat()->set_shard(index);
    frame.mutable_heartbeat()->set_shards(count);
    return FromProto(frame);
  };
  EXPECT_EQ(back(0, 0)->heartbeat->shard, node::Shard{}) << "of a node that knows of none";
  EXPECT_TRUE(back(63, 64));
  for (const auto& [index, count] : {std::pair(1U, 0U), std::pair(3U, 3U), std::pair(0U, 65U)}) {
    EXPECT_FALSE(back(index, count)) << index << " of " << count;
  }
}

TEST(ConvertPeerTest, DurationsAreCutAtAYear) {
  peer_pb::Frame frame = ToProto(SomeFrame());
  frame.mutable_heartbeat()->set_heard_ms_ago(kHuge);
  frame.mutable_heartbeat()->set_uptime_ms(kHuge);
  frame.mutable_forwards(0)->set_remaining_ms(kHuge);
  const auto back = FromProto(frame);
  ASSERT_TRUE(back);
  EXPECT_EQ(back->heartbeat->heard_ago, kYear);
  EXPECT_EQ(back->heartbeat->load.uptime, kYear);
  EXPECT_EQ(back->forwards[0].remaining, kYear);
}

TEST(ConvertPeerTest, RefusalThatIsNotOursIsStillARefusal) {
  peer_pb::Frame frame = ToProto(SomeFrame());
  frame.mutable_replies(0)->mutable_refused()->set_message("what?");
  const auto back = FromProto(frame);
  ASSERT_TRUE(back);
  EXPECT_EQ(std::get<Refusal>(back->replies[0].result).reason, Reason::kInternal);
}

TEST(ConvertPeerTest, SpeedAndSlownessSurviveAndOnlyAProbeIsPadded) {
  node::Frame frame = SomeFrame();
  const Slowness why{Slowness::Part::kLink, 130ms, 2ms};
  const node::SpeedReport speed{.measured = {.log_write = 0ms, .probe = 3ms},
                                .received_per_second = 4,
                                .asks_for_probe = true,
                                .asks_for_series = true,
                                .probe = 5,
                                .echo = 6,
                                .echo_held = 7ms,
                                .is_of_series = true,
                                .is_only_slow = true};
  frame.heartbeat->load.slowness = why;
  frame.heartbeat->speed = speed;
  const auto back = FromProto(ToProto(frame));
  ASSERT_TRUE(back);
  EXPECT_EQ(back->heartbeat->load.slowness, why);
  EXPECT_EQ(back->heartbeat->speed, speed);
  EXPECT_GT(ToProto(frame).ByteSizeLong(), heartbeat::kProbeBytes);

  frame.heartbeat->speed.emplace();
  EXPECT_LT(ToProto(frame).ByteSizeLong(), heartbeat::kProbeBytes);
  EXPECT_EQ(FromProto(ToProto(frame))->heartbeat->speed, node::SpeedReport());
}

}  // namespace
}  // namespace kvd::rpc
