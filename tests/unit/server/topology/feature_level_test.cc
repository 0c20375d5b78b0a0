// When a cluster begins to use what a new release adds, and whom it refuses from then on: nodes of
// two releases, told apart by the feature level in their cards.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/topology/job_progress.h"
#include "server/topology/salvage.h"
#include "server/topology/silence.h"
#include "tests/unit/server/topology/founding_world.h"
#include "tests/unit/server/topology/world.h"

namespace kvd::topology {
namespace {

using ::testing::Each;
using ::testing::Field;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Optional;

// The node runs the first release.
NodeCard OldCardOf(uint8_t number) {
  NodeCard card = CardOf(number);
  card.feature_level = kFirstFeatureLevel;
  return card;
}

// n1 is new, all others are old.
Topology FoundedByOldNodes(uint8_t nodes) {
  std::vector<NodeCard> cards = {CardOf(1)};
  for (uint8_t n = 2; n <= nodes; ++n) cards.push_back(OldCardOf(n));
  return FoundTopology(kCluster, TermsOf(nodes), cards);
}

TEST(FeatureLevelTest, ClusterIsFoundedAtTheLevelThatAllFoundersKnow) {
  EXPECT_EQ(FoundedBy(3).feature_level, kFeatureLevel);
  const Topology mixed = FoundedByOldNodes(3);
  EXPECT_EQ(mixed.feature_level, kFirstFeatureLevel);
  EXPECT_EQ(DecodeTopology(EncodeTopology(mixed)).value(), mixed);
}

TEST(FeatureLevelTest, RisesWhenEveryMemberHasSaidThatItKnowsMore) {
  const Topology topology = FoundedByOldNodes(3);
  std::map<NodeId, uint32_t> told = {{NodeId{1}, 2}, {NodeId{2}, 2}};
  EXPECT_EQ(RiseDue(topology, told), std::nullopt) << "n3 said nothing";
  told[NodeId{3}] = 1;
  EXPECT_EQ(RiseDue(topology, told), std::nullopt) << "n3 is old";
  told[NodeId{3}] = 2;
  EXPECT_EQ(RiseDue(topology, told), RaiseLevel{2});
  Decided cluster(topology);
  EXPECT_EQ(RiseDue(cluster.Accept(RaiseLevel{2}), told), std::nullopt);
}

TEST(FeatureLevelTest, OnceRisenItIsInEveryCardAndNeverFalls) {
  Decided cluster(FoundedByOldNodes(3));
  const Topology& risen = cluster.Accept(RaiseLevel{2});
  EXPECT_EQ(risen.feature_level, 2U);
  EXPECT_THAT(risen.members, Each(Field(&Member::card, Field(&NodeCard::feature_level, 2U))));
  EXPECT_EQ(cluster.Reject(RaiseLevel{1}).why, Rejection::Why::kNothingToDo);
  EXPECT_EQ(cluster.Reject(RaiseLevel{kFeatureLevel + 1}).why, Rejection::Why::kNothingToDo)
      << "this build cannot write it";
}

TEST(FeatureLevelTest, OldNodesJoinUntilItRisesAndNotAfterwards) {
  Decided cluster(FoundedByOldNodes(3));
  cluster.Accept(AddMembers{{OldCardOf(4)}, "ops"});
  cluster.Accept(RaiseLevel{2});
  EXPECT_THAT(cluster.WhyNot(AddMembers{{OldCardOf(5)}, "ops"}),
              HasSubstr("start it with the release of the others"));
  const auto stranger = std::get<Refusal>(DecideReturn(cluster.now(), OldCardOf(5), {}));
  EXPECT_EQ(stranger.reason, Reason::kNodeTooOld);
  const auto member = std::get<Refusal>(DecideReturn(cluster.now(), OldCardOf(2), {}));
  EXPECT_EQ(member.reason, Reason::kNodeTooOld);
  cluster.Accept(AddMembers{{CardOf(5)}, "ops"});
}

// Below level 2 a topology has no place for the levels of cards.
TEST(FeatureLevelTest, UpgradedMemberIsKnownWithoutANewTopology) {
  const Topology topology = FoundedByOldNodes(3);
  EXPECT_TRUE(std::holds_alternative<Known>(DecideReturn(topology, CardOf(2), {})));
  Decided cluster(topology);
  EXPECT_EQ(cluster.Reject(NoteCard{NodeId{2}, CardOf(2)}).why, Rejection::Why::kNothingToDo);
}

TEST(FeatureLevelTest, RecoveredClusterKeepsIt) {
  EXPECT_EQ(PlanSalvage(FoundedBy(3), {NodeId{1}}, {}, UuidOf(0xdd)).topology.feature_level,
            kFeatureLevel);
  const Topology old = PlanSalvage(FoundedByOldNodes(3), {NodeId{1}}, {}, UuidOf(0xdd)).topology;
  EXPECT_EQ(old.feature_level, kFirstFeatureLevel);
  EXPECT_TRUE(DecodeTopology(EncodeTopology(old)).ok());
}

TEST(FeatureLevelTest, TheFirstIndexIsFixedAtFoundingAndARecoveryGoesBeyondIt) {
  ClusterTerms terms = TermsOf(3);
  terms.first_index = Index{1} << 52U;
  const Topology stored =
      DecodeTopology(EncodeTopology(FoundTopology(kCluster, terms, CardsOf(3)))).value();
  EXPECT_TRUE(CheckTerms(terms, stored).ok());
  EXPECT_TRUE(CheckTerms(TermsOf(3), stored).ok()) << "later files may leave it out";
  EXPECT_THAT(Message(CheckTerms(terms, FoundedBy(3))), HasSubstr("cluster.first_index"));
  const Salvage salvage = PlanSalvage(stored, {NodeId{1}}, {}, UuidOf(0xdd));
  EXPECT_EQ(salvage.topology.first_index, terms.first_index);
  EXPECT_GT(salvage.groups.back().index, terms.first_index);
}

TEST(FeatureLevelTest, AtLevelThreeTheRecordHasTheFormatOfThatRelease) {
  auto cards = CardsOf(3);
  cards.back().feature_level = 3;
  EXPECT_EQ(EncodeTopology(FoundTopology(kCluster, TermsOf(3), cards)).front(), 4);
}

TEST(FeatureLevelTest, KeyTagsAreFixedAtFounding) {
  const auto has_tags_after_recovery = [](const Topology& topology) {
    const Topology stored = DecodeTopology(EncodeTopology(topology)).value();
    return PlanSalvage(stored, {NodeId{1}}, {}, UuidOf(0xdd)).topology.key_tags;
  };
  EXPECT_TRUE(has_tags_after_recovery(FoundedBy(3)));
  std::vector<NodeCard> cards = CardsOf(3);
  cards.back().feature_level = 2;
  Decided upgraded(FoundTopology(kCluster, TermsOf(3), cards));
  EXPECT_FALSE(has_tags_after_recovery(upgraded.Accept(RaiseLevel{kFeatureLevel})));
}

class HelloOfTwoReleasesTest : public ::testing::Test {
 protected:
  // n3 is old, and so is the cluster that n1 founds with it.
  HelloOfTwoReleasesTest() {
    world_.options("n3").self = OldCardOf(3);
    for (const char* name : {"n1", "n2", "n3"}) world_.Start(name);
    world_.Run();
  }

  void StartAgain(const std::string& name, const NodeCard& card) {
    world_.Kill(name);
    world_.options(name).self = card;
    world_.Start(name);
    world_.Run(10);
  }

  FoundingWorld world_{3};
};

TEST_F(HelloOfTwoReleasesTest, UpgradedMemberAnnouncesItselfOnce) {
  StartAgain("n3", CardOf(3));
  EXPECT_THAT(world_.AnnouncedTo("n1"), IsEmpty()) << "nothing of it is news";
  EXPECT_EQ(world_.at("n3").NextWakeAt(), Instant::max());
}

TEST_F(HelloOfTwoReleasesTest, OldMemberIsToldWhyItIsNotLetIn) {
  world_.Kill("n3");
  world_.Decide(RaiseLevel{kFeatureLevel});
  StartAgain("n3", OldCardOf(3));
  EXPECT_GT(Times(world_.LogOf("n3"), "every node of cluster demo knows feature level " +
                                          std::to_string(kFeatureLevel)),
            0);
  EXPECT_THAT(world_.AnnouncedTo("n1"), IsEmpty());
  StartAgain("n3", CardOf(3));
  EXPECT_THAT(world_.LaterShownTo("n3"), Optional(Field(&Topology::feature_level, kFeatureLevel)));
}

}  // namespace
}  // namespace kvd::topology
