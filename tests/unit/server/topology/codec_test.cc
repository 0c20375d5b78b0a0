// The record of a topology, on disk and between nodes: read as it was written or not at all.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/compat.h"
#include "server/topology/topology.h"
#include "tests/unit/server/storage/record_bytes.h"
#include "tests/unit/server/topology/cards.h"
#include "tests/unit/server/topology/world.h"

namespace kvd::topology {
namespace {

using storage::Hex;
using storage::Sealed;
using ::testing::HasSubstr;

// Two members, of whom one leaves, two partitions, one voter, one who was removed, one job.
Topology Small() {
  Topology topology;
  topology.cluster_id = UuidOf(0xcc);
  topology.cluster_name = "demo";
  topology.epoch = Epoch{7};
  topology.feature_level = kLowestLevel;
  topology.desired_replication = 3;
  topology.replication = 1;
  topology.members = {{NodeId{1}, CardOf(1), MemberState::kActive},
                      {NodeId{2}, CardOf(2), MemberState::kLeaving}};
  topology.ring = {{{ReplicaId{10}, NodeId{2}}}, {{ReplicaId{11}, NodeId{1}}}};
  topology.system_voters = {{ReplicaId{12}, NodeId{1}}};
  topology.removed = {{NodeId{3}, UuidOf(3), "n3", Epoch{6}}};
  topology.jobs = {{.id = JobId{4},
                    .kind = JobKind::kLeave,
                    .state = JobState::kRunning,
                    .asked_by = "ops",
                    .asked_at = 9,
                    .nodes = {NodeId{2}},
                    .copies_to_add = 1}};
  topology.next_node = NodeId{4};
  topology.next_replica = ReplicaId{13};
  topology.next_job = JobId{5};
  return topology;
}

Topology SmallWithoutRemoved() {
  Topology topology = Small();
  topology.removed.clear();
  return topology;
}

Topology WithLevels(Topology topology, uint32_t level, uint32_t of_n1, uint32_t of_n2) {
  topology.feature_level = level;
  topology.members[0].card.feature_level = of_n1;
  topology.members[1].card.feature_level = of_n2;
  return topology;
}

std::string BodyOf(const Topology& topology) {
  const std::string record = EncodeTopology(topology);
  return record.substr(0, record.size() - 4);
}

StatusCode CodeOf(std::string_view bytes) {
  return DecodeTopology(bytes).status().code();
}

TEST(TopologyCodecTest, DecodingGivesBackWhatWasEncoded) {
  EXPECT_EQ(DecodeTopology(EncodeTopology(Small())).value(), Small());
  const Topology founded = FoundTopology(UuidOf(0xcc), TermsOf(5), CardsOf(5));
  EXPECT_EQ(DecodeTopology(EncodeTopology(founded)).value(), founded);
}

constexpr std::string_view kCard1 =
    "01010101010101010101010101010101"      // uuid
    "020000006e31"                          // name
    "0e0000003132372e302e302e313a37343130"  // address
    "0e0000003132372e302e302e313a37343131"  // peer address
    "020000007a31";                         // zone
constexpr std::string_view kCard2 =
    "02020202020202020202020202020202"
    "020000006e32"
    "0e0000003132372e302e302e313a37343230"
    "0e0000003132372e302e302e313a37343231"
    "020000007a32";

constexpr std::string_view kRing =
    "02000000"          // partitions
    "01"                // replicas
    "0a00000000000000"  // replica id
    "02000000"          // node
    "01"
    "0b00000000000000"
    "01000000";

std::string Joined(std::initializer_list<std::string_view> parts) {
  std::string all;
  for (const std::string_view part : parts) all += part;
  return all;
}

// Small() as releases have stored it. The arguments are in hex.
std::string OldRecord(std::string_view format, std::string_view level, std::string_view of_n1,
                      std::string_view of_n2) {
  const std::string hex = Joined({format,
                                  "cccccccccccccccccccccccccccccccc",  // cluster id
                                  "0400000064656d6f",                  // name
                                  "0700000000000000",                  // epoch
                                  level,
                                  "03000000",  // replicas desired
                                  "01000000",  // replicas
                                  "02000000",  // members
                                  "01000000",  // id
                                  kCard1,
                                  of_n1,
                                  "02",        // active
                                  "02000000",  // id
                                  kCard2,
                                  of_n2,
                                  "03",                                // leaving
                                  kRing,                               //
                                  "01000000",                          // voters
                                  "0c0000000000000001000000",          // replica id, node
                                  "01000000",                          // removed
                                  "03000000",                          // id
                                  "03030303030303030303030303030303",  // uuid
                                  "020000006e33",                      // name
                                  "0600000000000000",                  // at epoch
                                  "01000000",                          // jobs
                                  "0400000000000000",                  // id
                                  "02",                                // leave
                                  "01",                                // running
                                  "030000006f7073",                    // asked by
                                  "0900000000000000",                  // at index
                                  "0100000002000000",                  // nodes
                                  "0100000000000000",                  // replicas to add
                                  "04000000",                          // next node
                                  "0d00000000000000",                  // next replica
                                  "0500000000000000"});                // next job
  return Sealed(compat::HexToBytes(hex));
}

TEST(TopologyCodecTest, RecordsOfOlderReleasesAreReadAsTheyWereStored) {
  EXPECT_EQ(DecodeAsStored(OldRecord("02", "01000000", "", "")).value(),
            WithLevels(Small(), 1, 1, 1));
  EXPECT_EQ(DecodeAsStored(OldRecord("03", "02000000", "02000000", "03000000")).value(),
            WithLevels(Small(), 2, 2, 3));
  EXPECT_TRUE(DecodeAsStored(OldRecord("04", "03000000", "03000000", "03000000"))->key_tags);
}

TEST(TopologyCodecTest, AStoredRecordIsLiftedAndKeepsEverythingElse) {
  const Topology lifted = DecodeStoredTopology(OldRecord("02", "01000000", "", "")).value();
  EXPECT_EQ(lifted, WithLevels(Small(), kLowestLevel, kLowestLevel, kLowestLevel));
  EXPECT_EQ(DecodeTopology(EncodeTopology(lifted)).value(), lifted);
  EXPECT_EQ(Lifted(FoundedBy(3)), FoundedBy(3)) << "no level falls";
}

TEST(TopologyCodecTest, ARecordOfAPeerIsRefusedBelowTheLowestLevel) {
  const Status status = DecodeTopology(OldRecord("02", "01000000", "", "")).status();
  EXPECT_EQ(status.code(), StatusCode::kFailedPrecondition);
  EXPECT_THAT(Message(status), HasSubstr("cluster demo is at feature level 1"));
}

TEST(TopologyCodecTest, ARecordHasTheOldestFormatThatHoldsIt) {
  Topology topology = SmallWithoutRemoved();
  const auto format = [&] {
    EXPECT_EQ(DecodeTopology(EncodeTopology(topology)).value(), topology);
    return int{BodyOf(topology)[0]};
  };
  EXPECT_EQ(format(), 3);
  topology.key_tags = true;
  EXPECT_EQ(format(), 4);
  topology.first_index = 5;
  EXPECT_EQ(format(), 5);
  topology.founding_level = 7;
  EXPECT_EQ(format(), 6);
  topology.access.revision = 2;
  EXPECT_EQ(format(), 7);
}

TEST(TopologyCodecTest, DamageOfAnyByteIsRefused) {
  const std::string record = EncodeTopology(Small());
  for (size_t at = 0; at < record.size(); ++at) {
    std::string damaged = record;
    damaged[at] = static_cast<char>(damaged[at] ^ 0x10);
    EXPECT_EQ(CodeOf(damaged), StatusCode::kDataLoss) << at;
  }
}

TEST(TopologyCodecTest, TruncationAndExcessAreRefused) {
  const std::string record = EncodeTopology(Small());
  for (size_t size = 0; size < record.size(); ++size) {
    EXPECT_EQ(CodeOf(record.substr(0, size)), StatusCode::kDataLoss) << size;
  }
  EXPECT_EQ(CodeOf(record + "x"), StatusCode::kDataLoss);
}

// Behind a right checksum too: a record comes from other nodes as well.
TEST(TopologyCodecTest, FieldsThatAreMissingOrTooManyAreRefused) {
  const std::string body = BodyOf(Small());
  for (size_t size = 1; size < body.size(); ++size) {
    EXPECT_EQ(CodeOf(Sealed(body.substr(0, size))), StatusCode::kDataLoss) << size;
  }
  EXPECT_EQ(CodeOf(Sealed(body + "x")), StatusCode::kDataLoss);
}

TEST(TopologyCodecTest, NewerFormatIsRefusedNamingBoth) {
  std::string body = BodyOf(Small());
  body[0] = 13;
  const Status status = DecodeTopology(Sealed(body)).status();
  EXPECT_EQ(status.code(), StatusCode::kFailedPrecondition);
  EXPECT_EQ(Message(status), "topology record has format 13, this kvd reads 12; run a newer kvd");
}

TEST(TopologyCodecTest, OnlyAPreferenceMakesARecordOfFormatEleven) {
  Topology topology = SmallWithoutRemoved();
  EXPECT_LT(EncodeTopology(topology)[0], 11);
  topology.preference = {.zone = "east"};
  EXPECT_EQ(EncodeTopology(topology)[0], 11);
  EXPECT_EQ(DecodeTopology(EncodeTopology(topology)).value(), topology);
  topology.preference.node = "n1";
  EXPECT_EQ(DecodeTopology(EncodeTopology(topology)).status().code(), StatusCode::kDataLoss);
}

TEST(TopologyCodecTest, RemovedMembersAreCompactInFormatTwelve) {
  Topology topology = SmallWithoutRemoved();
  topology.removed = {{NodeId{3}, UuidOf(3), "n3", Epoch{300}}};
  EXPECT_EQ(BodyOf(topology)[0], 12);
  EXPECT_THAT(Hex(BodyOf(topology)),
              HasSubstr("01000000" + Hex(UuidOf(3).ToBytes()) + "03ac0202" + Hex("n3")));
  EXPECT_EQ(DecodeTopology(EncodeTopology(topology)).value(), topology);
}

TEST(TopologyCodecTest, FormatTwelveKeepsTheLargestNumbersAndAPreference) {
  Topology topology = SmallWithoutRemoved();
  topology.removed.push_back(
      {NodeId{UINT32_MAX}, UuidOf(4), std::string(200, 'n'), Epoch{UINT64_MAX}});
  topology.preference = {.node = "n1"};
  EXPECT_EQ(DecodeTopology(EncodeTopology(topology)).value(), topology);

  std::string body = BodyOf(topology);
  const size_t last_byte_of_id = body.find("\xff\xff\xff\xff\x0f") + 4;
  body.at(last_byte_of_id) = '\x1f';
  EXPECT_EQ(CodeOf(Sealed(body)), StatusCode::kDataLoss) << "an id of 33 bits";
}

// Its directory may hold anything that this build cannot read.
TEST(TopologyCodecTest, ClusterAtALevelThatThisBuildDoesNotKnowIsRefused) {
  Topology topology = SmallWithoutRemoved();
  topology.feature_level = kFeatureLevel + 1;
  for (Member& member : topology.members) member.card.feature_level = kFeatureLevel + 1;
  const Status status = DecodeTopology(EncodeTopology(topology)).status();
  EXPECT_EQ(status.code(), StatusCode::kFailedPrecondition);
  EXPECT_THAT(Message(status),
              HasSubstr("at feature level " + std::to_string(kFeatureLevel + 1) +
                        ", this kvd knows " + std::to_string(kFeatureLevel) + "; run a newer kvd"));
}

// What the codec says of a topology with one thing wrong.
std::string Contradiction(const Topology& topology) {
  const Status status = DecodeTopology(EncodeTopology(topology)).status();
  EXPECT_EQ(status.code(), StatusCode::kDataLoss);
  return Message(status);
}

TEST(TopologyCodecTest, ContradictionsAreRefused) {
  Topology topology = Small();
  topology.epoch = Epoch{0};
  EXPECT_THAT(Contradiction(topology), HasSubstr("contradict"));
  topology = Small();
  topology.members[1].id = NodeId{1};
  EXPECT_THAT(Contradiction(topology), HasSubstr("contradict"));
  topology = Small();
  std::swap(topology.members[0], topology.members[1]);
  EXPECT_THAT(Contradiction(topology), HasSubstr("contradict"));
  topology = Small();
  topology.ring[0][0].node = NodeId{3};
  EXPECT_THAT(Contradiction(topology), HasSubstr("contradict"));
  topology = Small();
  topology.ring[0].clear();
  EXPECT_THAT(Contradiction(topology), HasSubstr("contradict"));
  topology = Small();
  topology.ring.push_back(topology.ring[0]);
  EXPECT_THAT(Contradiction(topology), HasSubstr("contradict"));
  topology = Small();
  topology.ring.clear();
  EXPECT_THAT(Contradiction(topology), HasSubstr("contradict"));
  topology = Small();
  topology.replication = 2;
  EXPECT_THAT(Contradiction(topology), HasSubstr("contradict"));
  topology = Small();
  topology.members[0].id = NodeId{0};
  EXPECT_THAT(Contradiction(topology), HasSubstr("contradict"));
  topology = Small();
  topology.members.clear();
  EXPECT_THAT(Contradiction(topology), HasSubstr("contradict"));
}

TEST(TopologyCodecTest, MemberBelowTheLevelOfItsClusterIsRefused) {
  Topology topology = SmallWithoutRemoved();
  topology.members[0].card.feature_level = 1;
  EXPECT_THAT(Contradiction(topology), HasSubstr("contradict"));
}

TEST(TopologyCodecTest, IdsNeverAllottedOrUsedTwiceAreRefused) {
  Topology topology = Small();
  topology.next_node = NodeId{2};
  EXPECT_THAT(Contradiction(topology), HasSubstr("ids contradict"));
  topology = Small();
  topology.next_replica = ReplicaId{12};
  EXPECT_THAT(Contradiction(topology), HasSubstr("ids contradict"));
  topology = Small();
  topology.next_job = JobId{4};
  EXPECT_THAT(Contradiction(topology), HasSubstr("ids contradict"));
  topology = Small();
  topology.system_voters[0].node = NodeId{9};
  EXPECT_THAT(Contradiction(topology), HasSubstr("ids contradict"));
  topology = Small();
  topology.ring[1][0].id = ReplicaId{10};
  EXPECT_THAT(Contradiction(topology), HasSubstr("ids contradict"));
}

TEST(TopologyCodecTest, StatesOfLaterReleasesAreRefused) {
  Topology topology = Small();
  topology.members[0].state = MemberState{4};
  EXPECT_THAT(Contradiction(topology), HasSubstr("fields"));
  topology = Small();
  topology.jobs[0].kind = JobKind{7};
  EXPECT_THAT(Contradiction(topology), HasSubstr("fields"));
  topology = Small();
  topology.jobs[0].state = JobState{0};
  EXPECT_THAT(Contradiction(topology), HasSubstr("fields"));
}

TEST(HeldAccessTest, ItsFormatKeepsWhatAClusterOfAnyAgeWasFoundedWith) {
  for (const bool is_old : {false, true}) {
    Topology topology = FoundedBy(3);
    topology.key_tags = !is_old;
    if (is_old) topology.founding_level = 0;
    topology.access = {2, std::string("a\0\xff", 3)};
    const auto decoded = DecodeTopology(EncodeTopology(topology));
    ASSERT_TRUE(decoded.ok());
    EXPECT_EQ(*decoded, topology);
  }
}

TEST(TopologyCodecTest, JobTimesEndARecordOfFormatTen) {
  Topology topology = SmallWithoutRemoved();
  topology.jobs.at(0).started_at = 0x1234;
  topology.jobs.at(0).ended_at = 0x5678;
  const std::string body = BodyOf(topology);
  EXPECT_EQ(body[0], 10);
  EXPECT_THAT(Hex(body), ::testing::EndsWith("34120000000000007856000000000000"));
  EXPECT_EQ(DecodeTopology(Sealed(body)).value(), topology);
  EXPECT_EQ(CodeOf(Sealed(body.substr(0, body.size() - 8))), StatusCode::kDataLoss);
}

TEST(TopologyCodecTest, StandbysEndARecordOfFormatNine) {
  Topology topology = SmallWithoutRemoved();
  topology.standbys = {
      .revision = 2, .entries = {Standby{"a", 7, Uuid{{9}}, "b", true}}, .barred = {7}};
  const std::string body = BodyOf(topology);
  EXPECT_EQ(body[0], 9);
  EXPECT_THAT(Hex(body), ::testing::EndsWith("020000000100000001000000610700000000000000"
                                             "09000000000000000000000000000000"
                                             "010000006201010000000700000000000000"));
  EXPECT_EQ(DecodeTopology(Sealed(body)).value(), topology);
  EXPECT_EQ(CodeOf(Sealed(body.substr(0, body.size() - 8))), StatusCode::kDataLoss);
}

TEST(TopologyCodecTest, ARecordWithStandbysKeepsAChangeOfTheReplicas) {
  Topology topology = SmallWithoutRemoved();
  topology.standbys.revision = 1;
  Job& job = topology.jobs.at(0);
  job.kind = JobKind::kReplication;
  job.replication_before = 1;
  job.replication_after = 2;
  EXPECT_EQ(DecodeTopology(EncodeTopology(topology)).value(), topology);
}

TEST(TopologyCodecTest, MaintenanceEndsARecordOfFormatEight) {
  Topology topology = SmallWithoutRemoved();
  topology.members.back().maintenance_until = 0x1234;
  const std::string body = BodyOf(topology);
  EXPECT_EQ(body[0], 8);
  EXPECT_THAT(Hex(body), ::testing::EndsWith("00000000000000003412000000000000"));
  EXPECT_EQ(DecodeTopology(Sealed(body)).value(), topology);
  EXPECT_EQ(CodeOf(Sealed(body.substr(0, body.size() - 8))), StatusCode::kDataLoss);
}

}  // namespace
}  // namespace kvd::topology
