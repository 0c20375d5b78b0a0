// Operations between nodes and their results: all of it comes back, and what is malformed drops the
// frame.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <limits>

#include "server/partition/patch.h"
#include "server/rpc/codec/convert.h"
#include "tests/support/mutations.h"
#include "tests/support/proto_text.h"
#include "tests/unit/server/rpc/frame_values.h"
#include "tests/unit/server/topology/cards.h"

namespace kvd::rpc {
namespace {

using namespace std::chrono_literals;

constexpr auto kLeast = std::numeric_limits<int64_t>::min();

node::Forward ForwardOf(node::Operation operation) {
  return {.id = 5,
          .remaining = 1500ms,
          .partition = PartitionId{7},
          .replica = ReplicaId{8},
          .operation = std::move(operation),
          .relay = true};
}

peer_pb::Frame OnWire(node::Operation operation) {
  node::Frame frame;
  frame.envelope = SomeEnvelope();
  frame.forwards.push_back(ForwardOf(std::move(operation)));
  return ToProto(frame);
}

peer_pb::Frame OnWire(node::ForwardReply reply) {
  node::Frame frame;
  frame.envelope = SomeEnvelope();
  frame.replies.push_back(std::move(reply));
  return ToProto(frame);
}

partition::Batch SomeBatch() {
  partition::Batch batch;
  batch.items.emplace_back(partition::Put{.key = kBytes, .value = kBytes, .if_version = 3});
  batch.items.emplace_back(partition::Put{.key = "b", .value = ""});
  batch.items.emplace_back(partition::Delete{.key = "c", .if_version = 0});
  batch.items.emplace_back(partition::Delete{.key = "d"});
  return batch;
}

node::Operation AdministerOf(decltype(node::Administer::request) request) {
  return node::Administer{std::move(request)};
}

node::PlanView SomePlan() {
  return {.transfers = {{"n1", "n4", 3, 4}, {"", "n5", 1, 2}},
          .copies = 4,
          .minimum_copies = 3,
          .bytes = 6,
          .time = 1500ms,
          .before = {.shares = {{"n1", "a", 7, 8}},
                     .fullest = 1010,
                     .failures = {{"n1", false, 1, 2}, {"a", true, 3, 4}},
                     .replication = 2},
          .after = {.shares = {{"n1", "a", 5, 6}, {"n4", "", 5, 6}},
                    .fullest = 1000,
                    .failures = {{"b", true, 0, 9}},
                    .replication = 3}};
}

node::GroupView SomeGroup() {
  return {.partition = PartitionId{7},
          .owner = "n1",
          .copies = {{"n1", node::ReplicaRole::kVoter, true, true, 0},
                     {"n2", node::ReplicaRole::kLearner, false, true, 9},
                     {"n3", node::ReplicaRole::kMissing, true, false, 0}},
          .bytes = 3,
          .keys = 2,
          .reason = "n3 is silent"};
}

node::JobView SomeJob() {
  return {.id = topology::JobId{3},
          .kind = topology::JobKind::kReplication,
          .stage = node::JobStage::kAborted,
          .nodes = {"n1", "n2"},
          .asked_by = "me",
          .copies = 9,
          .copies_left = 8,
          .bytes_done = 7,
          .bytes_left = 6,
          .bytes_per_second = 5,
          .age = 4ms,
          .left = 3ms,
          .reason = "n2 is silent",
          .replicas = 2,
          .started_at = 11,
          .ended_at = 12};
}

std::vector<node::Operation> Operations() {
  return {
      node::Get{.key = kBytes},
      node::Get{.key = kBytes, .omit_value = true, .stale = true},
      node::Command{.mutation = partition::Put{.key = kBytes, .value = kBytes}},
      node::Command{.mutation = partition::Put{.key = kBytes, .value = "", .if_version = 0}},
      node::Command{.mutation = partition::Put{.key = kBytes, .value = "v", .if_version = 12}},
      node::Command{.mutation = partition::Delete{.key = kBytes}},
      node::Command{.mutation = partition::Delete{.key = kBytes, .if_version = 0}},
      node::Command{.mutation = partition::Increment{.key = kBytes, .by = kLeast}},
      node::Command{.mutation = partition::Increment{.key = kBytes, .by = 0}},
      node::Command{.mutation = SomeBatch()},
      node::Command{.id = node::RequestId{.client = 1, .sequence = 3, .done_below = 2, .base = 4},
                    .mutation = partition::Put{.key = kBytes, .value = "v"},
                    .purpose = {.who = 5}},
      node::Command{.id = node::RequestId{.sequence = 1},
                    .mutation = partition::Delete{.key = kBytes}},
      AdministerOf(node::ListJobs{}),
      AdministerOf(node::ListJobs{.job = topology::JobId{3}}),
      AdministerOf(node::AbortJob{topology::JobId{4}}),
      AdministerOf(node::AbortJob{.job = {}, .node = "n4"}),
      AdministerOf(node::PlanChange{node::JoinNode{.node = "n4", .zone = "z"}}),
      AdministerOf(node::StartChange{node::LeaveNode{.node = "n1"}, "me"}),
      AdministerOf(
          node::StartChange{node::RemoveNode{.node = "n1", .accept_fewer_copies = true}, ""}),
      AdministerOf(node::StartChange{node::ReplaceNode{"n1", "n4", "z"}, "me"}),
      AdministerOf(node::PlanChange{node::Rebalance{}}),
      AdministerOf(node::PlanChange{node::SetReplicas{2, true}}),
      AdministerOf(node::ListGroups{}),
      AdministerOf(node::ClaimCopy{{"a", Uuid{{1}}, "\xff", {{Uuid{{2}}, "a\xff"}}}, true}),
      AdministerOf(node::ListCopyClaims{}),
      AdministerOf(node::SetStandby{Standby{"\xff", 7, Uuid{{1}}, "east", true}}),
      AdministerOf(node::StandbyProgress{"a", 7, std::nullopt}),
      AdministerOf(node::StandbyProgress{"a", 7, UnixMillis{0}}),
      AdministerOf(node::StandbyProgress{"a", 7, UnixMillis{5}, 2, true}),
      AdministerOf(node::StandbyProgress{.prefix = "a", .copy_id = 7, .pause = 5ms}),
      node::Administer{node::SetAccess{3, "\xff"}, /*access_revision=*/4},
      node::Administer{node::SetMaintenance{"n2", std::chrono::hours(2)}},
      node::Administer{node::SetPreference{.preference = {.node = "n2"}}},
      node::Administer{node::SetPreference{.preference = {.zone = "east"}, .validate_only = true}},
      AdministerOf(node::VerifyPartition{PartitionId{0}, 7}),
      AdministerOf(node::VerifyPartition{topology::kSystemPartition, 7}),
      AdministerOf(node::ListGroups{.partition = PartitionId{0}}),
  };
}

TEST(ConvertForwardTest, EveryOperationComesBackAsItWas) {
  for (const node::Operation& operation : Operations()) {
    const auto back = FromProto(OnWire(operation));
    ASSERT_TRUE(back);
    ASSERT_EQ(back->forwards.size(), 1U);
    const node::Forward& forward = back->forwards[0];
    EXPECT_EQ(forward.id, 5U);
    EXPECT_EQ(forward.remaining, Duration(1500ms));
    EXPECT_EQ(forward.partition, PartitionId{7});
    EXPECT_EQ(forward.replica, ReplicaId{8});
    EXPECT_EQ(forward.operation, operation);
    EXPECT_TRUE(forward.relay);
  }
}

node::Command SomePut() {
  return {.id = node::RequestId{.client = 1, .sequence = 3, .done_below = 2, .base = 4},
          .mutation = partition::Put{.key = "k", .value = "v", .if_version = 0},
          .purpose = {.what = 0, .who = 5}};
}

TEST(ConvertForwardTest, AWriteKeepsTheIdOfItsCopy) {
  node::Command command = SomePut();
  command.copy_id = 7;
  const auto back = FromProto(OnWire(command));
  ASSERT_TRUE(back);
  EXPECT_EQ(std::get<node::Command>(back->forwards.at(0).operation).copy_id, 7U);
}

TEST(ConvertForwardTest, ARequestIsForwardedAsTheClientSentIt) {
  const peer_pb::Frame frame = OnWire(SomePut());
  const peer_pb::Forward& forward = frame.forwards(0);
  EXPECT_THAT(kvd::testing::TextOf(forward.request()),
              R"(put { key: "k" value: "v" request_id { client: 1 sequence: 3 done_below: 2 )"
              "base: 4 } if_version: 0 }");
  EXPECT_EQ(forward.asker(), 5U);
}

TEST(ConvertForwardTest, EveryResultComesBackAsItWas) {
  const std::vector<node::Result> results = {
      node::Found{.value = kBytes, .version = 9},
      node::Written{10},
      node::Written{.version = 10, .bytes = kBytes},
      node::Absent{},
      node::Written{.version = 11, .number = kLeast},
      node::Mismatch{.key = kBytes, .actual = 0},
      SomePlan(),
      node::PlanView{},
      node::Jobs{{SomeJob(), {.kind = topology::JobKind::kReplace, .left = 0ms}}},
      node::Jobs{},
      node::Groups{{SomeGroup(), {.partition = PartitionId{0}}}},
      node::Groups{},
      node::CopyClaims{{{"a", Uuid{{1}}, "\xff", {{Uuid{{2}}, "a\xff"}}, 5ms}}},
      node::CopyClaims{},
      StandbyState{5, 2, true, false},
      StandbyState{.is_paused = true},
  };
  for (const node::Result& result : results) {
    const auto back = FromProto(OnWire({.id = 6, .result = result}));
    ASSERT_TRUE(back);
    ASSERT_EQ(back->replies.size(), 1U);
    EXPECT_EQ(back->replies[0].id, 6U);
    EXPECT_EQ(back->replies[0].owner, std::nullopt);
    ASSERT_EQ(back->replies[0].result.index(), result.index());
    std::visit(
        [&](const auto& sent) {
          using T = std::decay_t<decltype(sent)>;
          if constexpr (!std::is_same_v<T, Refusal>) {
            EXPECT_EQ(std::get<T>(back->replies[0].result), sent);
          }
        },
        result);
  }
}

TEST(ConvertForwardTest, HowStaleAReadIsComesBack) {
  const std::vector<node::Result> results = {node::Found{.value = "", .version = 9},
                                             node::Absent{}};
  for (const node::Result& result : results) {
    for (const std::optional<Duration> stale_by : {Duration(0ms), Duration(250ms)}) {
      const auto back = FromProto(OnWire({.id = 6, .result = result, .stale_by = stale_by}));
      ASSERT_TRUE(back);
      EXPECT_EQ(back->replies[0].stale_by, stale_by);
    }
  }
}

TEST(ConvertForwardTest, RefusalsComeBackWithReasonMetadataAndDelay) {
  const Refusal refusal{.reason = Reason::kNotOwner,
                        .message = "m",
                        .metadata = {{"owner", "n3"}},
                        .retry_after = 50ms};
  const auto back = FromProto(OnWire({.id = 6, .result = refusal}));
  ASSERT_TRUE(back);
  const auto& read = std::get<Refusal>(back->replies[0].result);
  EXPECT_EQ(read.reason, Reason::kNotOwner);
  EXPECT_EQ(read.message, "m");
  EXPECT_EQ(read.metadata, refusal.metadata);
  EXPECT_EQ(read.retry_after, refusal.retry_after);
}

TEST(ConvertForwardTest, HintOfTheOwnerComesBack) {
  const node::OwnerHint hint{.term = 12, .node = NodeId{3}, .replica = ReplicaId{9}};
  const auto back = FromProto(OnWire({.id = 6, .result = node::Written{1}, .owner = hint}));
  ASSERT_TRUE(back);
  EXPECT_EQ(back->replies[0].owner, hint);
}

// Malformed.

TEST(ConvertForwardTest, OperationOfUnknownKindDropsTheFrame) {
  peer_pb::Frame frame = OnWire(node::Get{.key = "k"});
  frame.mutable_forwards(0)->clear_operation();
  EXPECT_FALSE(FromProto(frame));
}

TEST(ConvertForwardTest, ItemOfUnknownKindDropsTheFrame) {
  peer_pb::Frame frame = OnWire(node::Command{.mutation = SomeBatch()});
  frame.mutable_forwards(0)->mutable_request()->mutable_batch()->mutable_items(2)->clear_action();
  EXPECT_FALSE(FromProto(frame));
}

TEST(ConvertForwardTest, ResultOfUnknownKindDropsTheFrame) {
  peer_pb::Frame frame = OnWire({.id = 6, .result = node::Written{1}});
  frame.mutable_replies(0)->clear_result();
  EXPECT_FALSE(FromProto(frame));
}

TEST(ConvertForwardTest, AChangeOfUnknownKindDropsTheFrame) {
  for (const bool is_plan : {true, false}) {
    peer_pb::Frame frame = OnWire(AdministerOf(node::ListJobs{}));
    auto& asked = *frame.mutable_forwards(0)->mutable_administer();
    (is_plan ? asked.mutable_plan() : asked.mutable_start())->clear_change();
    EXPECT_FALSE(FromProto(frame));
  }
  peer_pb::Frame nothing = OnWire(AdministerOf(node::ListJobs{}));
  nothing.mutable_forwards(0)->mutable_administer()->clear_request();
  EXPECT_FALSE(FromProto(nothing));
}

TEST(ConvertForwardTest, AJobOfUnknownKindOrStateDropsTheFrame) {
  peer_pb::Frame kind = OnWire({.id = 6, .result = node::Jobs{{SomeJob()}}});
  kind.mutable_replies(0)->mutable_jobs()->mutable_jobs(0)->set_kind(static_cast<pb::JobKind>(7));
  EXPECT_FALSE(FromProto(kind));
  peer_pb::Frame role = OnWire({.id = 6, .result = node::Groups{{SomeGroup()}}});
  role.mutable_replies(0)->mutable_groups()->mutable_groups(0)->mutable_copies(1)->clear_role();
  EXPECT_FALSE(FromProto(role));
  peer_pb::Frame state = OnWire({.id = 6, .result = node::Jobs{{SomeJob()}}});
  state.mutable_replies(0)->mutable_jobs()->mutable_jobs(0)->clear_state();
  EXPECT_FALSE(FromProto(state));
}

TEST(ConvertForwardTest, OneMalformedMessageDropsAllOfItsFrame) {
  node::Frame frame;
  frame.envelope = SomeEnvelope();
  for (const node::Operation& operation : Operations()) {
    frame.forwards.push_back(ForwardOf(operation));
  }
  peer_pb::Frame wire = ToProto(frame);
  EXPECT_TRUE(FromProto(wire));
  wire.mutable_forwards(static_cast<int>(Operations().size()) - 1)->clear_operation();
  EXPECT_FALSE(FromProto(wire));
}

// What it means is for the node to judge: it has a shape.
TEST(ConvertForwardTest, EmptyKeysAreWellFormed) {
  EXPECT_TRUE(FromProto(OnWire(node::Get{.key = ""})));
}

TEST(ConvertForwardTest, PatchesAndCachedVersionsComeBack) {
  const node::KeyWrite patch{.key = "a",
                             .action = node::KeyWrite::Action::kPatch,
                             .value = partition::MakePatch("dog", "frog"),
                             .if_version = 4};
  const node::KeyWrite held{.key = "b", .action = node::KeyWrite::Action::kCheck};
  const node::KeyWrite cached{.key = "c", .action = held.action, .if_version = 5};
  const partition::Mutation items(std::vector{patch, cached});
  for (const node::Operation& operation : std::vector<node::Operation>{
           node::Get{.key = "a", .cached = 9}, node::CountReplicas{PartitionId{7}},
           node::CountReplicas{PartitionId{7}, 9},
           node::Command{
               .id = node::RequestId{1, 3, 2, 4}, .mutation = patch, .purpose = {.who = 5}},
           node::Command{.mutation = items, .is_transaction = true, .reservation = {6, 7}},
           node::Errand{PartitionId{7}, partition::Prepare{}, items},
           node::Errand{PartitionId{7}, node::Hold{},
                        partition::Mutation(std::vector{held, cached})}}) {
    EXPECT_EQ(FromProto(OnWire(operation)).value().forwards.at(0).operation, operation);
  }
}

TEST(ConvertForwardTest, AMalformedPatchDropsTheFrame) {
  const node::KeyWrite patch{
      .key = "a", .action = node::KeyWrite::Action::kPatch, .value = "x", .if_version = 4};
  EXPECT_FALSE(FromProto(OnWire(node::Command{.mutation = patch})));
}

}  // namespace
}  // namespace kvd::rpc
