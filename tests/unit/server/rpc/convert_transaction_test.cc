#include "server/rpc/codec/convert_transaction.h"

#include <gtest/gtest.h>

#include <chrono>
#include <vector>

namespace kvd::rpc {
namespace {

TEST(ConvertTransactionTest, EveryErrandArrivesAsItWasSent) {
  constexpr PartitionId kTo{9};
  const node::Attempt attempt{PartitionId{3}, Index{1} << 62U, 4};
  const node::Age age{5, 6};
  const node::KeyWrite put{.key = "a", .value = "v", .if_version = 7};
  const node::KeyWrite check{.key = "b", .action = node::KeyWrite::Action::kCheck};
  for (const node::Errand& errand : std::vector<node::Errand>{
           {kTo, partition::Prepare{attempt, age}, partition::Mutation(std::vector{put})},
           {kTo, partition::Finish{attempt, 8}},
           {kTo, node::Ask{attempt, PartitionId{1}, true}},
           {kTo, node::Hold{.age = age, .reserves = true, .is_firm = true},
            partition::Mutation(std::vector{check})},
           {kTo, node::Hold{age, true, 100, true}, partition::Mutation(std::vector{check})},
           {kTo, node::Release{age, {10, 11}}},
           {kTo, node::ReadKept{15, 16}, partition::Mutation(std::vector{check})},
           {kTo, partition::Mark{12}},
           {kTo, node::Resume{12, {13, 14}}}}) {
    peer_pb::Errand sent;
    WriteErrand(errand, sent);
    EXPECT_EQ(ReadErrand(kTo, sent), errand) << errand.step.index();
  }
}

TEST(ConvertTransactionTest, TheLargestPieceOfAReadFitsAMessageWhateverTheNamesOfTheNodes) {
  constexpr uint64_t kLatest = uint64_t{1} << 43U;
  const node::Found found{std::string(node::kMaxReadBytes / node::kMaxPortItems, 'v'), UINT64_MAX,
                          kLatest, kLatest, true};
  for (const size_t name_bytes : {16U, 63U}) {
    node::Values piece{.values = std::vector(node::kMaxPortItems, found), .snapshot = "token"};
    piece.served.assign(node::kMaxPortItems, {PartitionId{16'383}, std::string(name_bytes, 'n')});
    pb::ReadResponse response;
    ToProto(node::Answer{std::move(piece), PartitionId{0}}, response);
    EXPECT_EQ(response.snapshot(), "token");
    EXPECT_LE(response.ByteSizeLong(), size_t{5} << 20U);
  }
}

TEST(ConvertTransactionTest, AnErrandWithoutAStepIsMalformed) {
  peer_pb::Errand empty;
  EXPECT_FALSE(ReadErrand(PartitionId{0}, empty));
}

TEST(ConvertTransactionTest, WhatAnOwnerHoldsAndReportsArrivesAsItWasSent) {
  const node::Held held{{1, 2}, {{"v", 3, 4, 5}, {}}, 6, NodeId{7}, {{PartitionId{8}, 9}}};
  peer_pb::Held sent_held;
  WriteHeld(held, sent_held);
  EXPECT_EQ(ReadHeld(sent_held), held);

  const node::LockLoad load{1, 2, std::chrono::seconds(3), PartitionId{4}, PartitionId{5}, true};
  pb::Locks sent_load;
  WriteLocks(load, sent_load);
  EXPECT_EQ(ReadLocks(sent_load), load);
}

}  // namespace
}  // namespace kvd::rpc
