// The record of a topology, on disk and between nodes: read as it was written or not at all.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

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
  topology.feature_level = 1;
  topology.desired_replication = 3;
  topology.replication = 1;
  topology.members = {{NodeId{1}, topology.AsKept(CardOf(1)), MemberState::kActive},
                      {NodeId{2}, topology.AsKept(CardOf(2)), MemberState::kLeaving}};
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

// The same cluster after its last node was upgraded.
Topology SmallAtLevelTwo() {
  Topology topology = Small();
  topology.feature_level = 2;
  topology.members[0].card.feature_level = 2;
  topology.members[1].card.feature_level = 3;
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
  EXPECT_EQ(DecodeTopology(EncodeTopology(SmallAtLevelTwo())).value(), SmallAtLevelTwo());
  const Topology founded = FoundTopology(UuidOf(0xcc), TermsOf(5), CardsOf(5));
  EXPECT_EQ(DecodeTopology(EncodeTopology(founded)).value(), founded);
}

// The fields of Small() that both formats begin with.
constexpr std::string_view kTerms =
    "cccccccccccccccccccccccccccccccc"  // cluster id
    "0400000064656d6f"                  // name
    "0700000000000000"                  // epoch
    "01000000"                          // feature level
    "03000000"                          // replicas desired
    "01000000";                         // replicas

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

// Contracts with every disk there is: change the format byte, never these.
TEST(TopologyCodecTest, AtTheFirstLevelBytesAreThoseOfTheFirstRelease) {
  EXPECT_EQ(Hex(BodyOf(Small())), Joined({"02",
                                          kTerms,
                                          "02000000",  // members
                                          "01000000",
                                          kCard1,
                                          "02",  // id, card, active
                                          "02000000",
                                          kCard2,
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
                                          "0500000000000000"}));               // next job
}

TEST(TopologyCodecTest, FromLevelTwoOnTheCardsHaveTheirLevels) {
  const std::string old = Hex(BodyOf(Small()));
  std::string expected = old;
  const auto replace = [&](std::string_view from, const std::string& to) {
    expected.replace(expected.find(from), from.size(), to);
  };
  replace("02", "03");                                                           // The format.
  replace("070000000000000001000000", "070000000000000002000000");               // Epoch, level.
  replace(std::string(kCard1) + "02", std::string(kCard1) + "02000000" + "02");  // State.
  replace(std::string(kCard2) + "03", std::string(kCard2) + "03000000" + "03");
  EXPECT_EQ(Hex(BodyOf(SmallAtLevelTwo())), expected);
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
  Topology topology = SmallAtLevelTwo();
  topology.removed.clear();
  topology.feature_level = kFeatureLevel;
  for (Member& member : topology.members) member.card.feature_level = kFeatureLevel;
  EXPECT_LT(EncodeTopology(topology)[0], 11);
  topology.preference = {.zone = "east"};
  EXPECT_EQ(EncodeTopology(topology)[0], 11);
  EXPECT_EQ(DecodeTopology(EncodeTopology(topology)).value(), topology);
  topology.preference.node = "n1";
  EXPECT_EQ(DecodeTopology(EncodeTopology(topology)).status().code(), StatusCode::kDataLoss);
}

TEST(TopologyCodecTest, RemovedMembersAreCompactInFormatTwelveWhichNeedsLevelNine) {
  Topology topology = SmallAtLevelTwo();
  for (Member& member : topology.members) member.card.feature_level = 9;
  topology.removed = {{NodeId{3}, UuidOf(3), "n3", Epoch{300}}};
  topology.feature_level = 8;
  EXPECT_LT(BodyOf(topology)[0], 10);
  topology.feature_level = 9;
  EXPECT_EQ(BodyOf(topology)[0], 12);
  EXPECT_THAT(Hex(BodyOf(topology)),
              HasSubstr("01000000" + Hex(UuidOf(3).ToBytes()) + "03ac0202" + Hex("n3")));
  EXPECT_EQ(DecodeTopology(EncodeTopology(topology)).value(), topology);
}

TEST(TopologyCodecTest, FormatTwelveKeepsTheLargestNumbersAndAPreference) {
  Topology topology = SmallAtLevelTwo();
  topology.feature_level = 9;
  for (Member& member : topology.members) member.card.feature_level = 9;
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
  Topology topology = SmallAtLevelTwo();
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
  Topology topology = SmallAtLevelTwo();
  topology.members[0].card.feature_level = 1;
  EXPECT_THAT(Contradiction(topology), HasSubstr("contradict"));
  std::string body = BodyOf(Small());
  body[0] = 3;
  EXPECT_EQ(CodeOf(Sealed(body)), StatusCode::kDataLoss) << "a format that the level forbids";
}

TEST(TopologyCodecTest, KeyTagsHaveAFormatThatEarlierLevelsForbid) {
  NodeCard card = CardOf(1);
  card.feature_level = 6;
  EXPECT_EQ(BodyOf(FoundTopology(UuidOf(0xcc), TermsOf(1), {card}))[0], 4);
  std::string body = BodyOf(SmallAtLevelTwo());
  body[0] = 4;
  EXPECT_EQ(CodeOf(Sealed(body)), StatusCode::kDataLoss);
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

TEST(TopologyCodecTest, JobTimesEndARecordOfFormatTenAndNeedLevelNine) {
  Topology topology = SmallAtLevelTwo();
  topology.removed.clear();
  for (Member& member : topology.members) member.card.feature_level = 9;
  topology.jobs.at(0).started_at = 0x1234;
  topology.jobs.at(0).ended_at = 0x5678;
  topology.feature_level = 8;
  EXPECT_LT(BodyOf(topology)[0], 10);
  topology.feature_level = 9;
  const std::string body = BodyOf(topology);
  EXPECT_EQ(body[0], 10);
  EXPECT_THAT(Hex(body), ::testing::EndsWith("34120000000000007856000000000000"));
  EXPECT_EQ(DecodeTopology(Sealed(body)).value(), topology);
  EXPECT_EQ(CodeOf(Sealed(body.substr(0, body.size() - 8))), StatusCode::kDataLoss);
}

TEST(TopologyCodecTest, StandbysEndARecordOfFormatNine) {
  Topology topology = SmallAtLevelTwo();
  topology.feature_level = 8;
  for (Member& member : topology.members) member.card.feature_level = 8;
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
  Topology topology = SmallAtLevelTwo();
  topology.feature_level = 8;
  for (Member& member : topology.members) member.card.feature_level = 8;
  topology.standbys.revision = 1;
  Job& job = topology.jobs.at(0);
  job.kind = JobKind::kReplication;
  job.replication_before = 1;
  job.replication_after = 2;
  EXPECT_EQ(DecodeTopology(EncodeTopology(topology)).value(), topology);
}

TEST(TopologyCodecTest, MaintenanceEndsARecordOfFormatEight) {
  Topology topology = SmallAtLevelTwo();
  topology.feature_level = 8;
  for (Member& member : topology.members) member.card.feature_level = 8;
  topology.members.back().maintenance_until = 0x1234;
  const std::string body = BodyOf(topology);
  EXPECT_EQ(body[0], 8);
  EXPECT_THAT(Hex(body), ::testing::EndsWith("00000000000000003412000000000000"));
  EXPECT_EQ(DecodeTopology(Sealed(body)).value(), topology);
  EXPECT_EQ(CodeOf(Sealed(body.substr(0, body.size() - 8))), StatusCode::kDataLoss);
}

}  // namespace
}  // namespace kvd::topology
