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

// The node runs the oldest release that this build works with.
NodeCard OldCardOf(uint8_t number) {
  NodeCard card = CardOf(number);
  card.feature_level = kLowestLevel;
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
  EXPECT_EQ(mixed.feature_level, kLowestLevel);
  EXPECT_EQ(DecodeTopology(EncodeTopology(mixed)).value(), mixed);
}

TEST(FeatureLevelTest, RisesWhenEveryMemberHasSaidThatItKnowsMore) {
  const Topology topology = FoundedByOldNodes(3);
  std::map<NodeId, uint32_t> told = {{NodeId{1}, kFeatureLevel}, {NodeId{2}, kFeatureLevel}};
  EXPECT_EQ(RiseDue(topology, told), std::nullopt) << "n3 said nothing";
  told[NodeId{3}] = kLowestLevel;
  EXPECT_EQ(RiseDue(topology, told), std::nullopt) << "n3 is old";
  told[NodeId{3}] = kFeatureLevel;
  EXPECT_EQ(RiseDue(topology, told), RaiseLevel{kFeatureLevel});
  Decided cluster(topology);
  EXPECT_EQ(RiseDue(cluster.Accept(RaiseLevel{kFeatureLevel}), told), std::nullopt);
}

TEST(FeatureLevelTest, OnceRisenItIsInEveryCardAndNeverFalls) {
  Decided cluster(FoundedByOldNodes(3));
  const Topology& risen = cluster.Accept(RaiseLevel{kFeatureLevel});
  EXPECT_EQ(risen.feature_level, kFeatureLevel);
  EXPECT_THAT(risen.members,
              Each(Field(&Member::card, Field(&NodeCard::feature_level, kFeatureLevel))));
  EXPECT_EQ(cluster.Reject(RaiseLevel{kLowestLevel}).why, Rejection::Why::kNothingToDo);
  EXPECT_EQ(cluster.Reject(RaiseLevel{kFeatureLevel + 1}).why, Rejection::Why::kNothingToDo)
      << "this build cannot write it";
}

TEST(FeatureLevelTest, OldNodesJoinUntilItRisesAndNotAfterwards) {
  Decided cluster(FoundedByOldNodes(3));
  cluster.Accept(AddMembers{{OldCardOf(4)}, "ops"});
  cluster.Accept(RaiseLevel{kFeatureLevel});
  EXPECT_THAT(cluster.WhyNot(AddMembers{{OldCardOf(5)}, "ops"}),
              HasSubstr("start it with the release of the others"));
  const auto stranger = std::get<Refusal>(DecideReturn(cluster.now(), OldCardOf(5), {}));
  EXPECT_EQ(stranger.reason, Reason::kNodeTooOld);
  const auto member = std::get<Refusal>(DecideReturn(cluster.now(), OldCardOf(2), {}));
  EXPECT_EQ(member.reason, Reason::kNodeTooOld);
  cluster.Accept(AddMembers{{CardOf(5)}, "ops"});
}

TEST(FeatureLevelTest, RecoveredClusterKeepsIt) {
  EXPECT_EQ(PlanSalvage(FoundedBy(3), {NodeId{1}}, {}, UuidOf(0xdd)).topology.feature_level,
            kFeatureLevel);
  const Topology old = PlanSalvage(FoundedByOldNodes(3), {NodeId{1}}, {}, UuidOf(0xdd)).topology;
  EXPECT_EQ(old.feature_level, kLowestLevel);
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

TEST(FeatureLevelTest, KeyTagsAreFixedAtFounding) {
  const auto has_tags_after_recovery = [](const Topology& topology) {
    const Topology stored = DecodeTopology(EncodeTopology(topology)).value();
    return PlanSalvage(stored, {NodeId{1}}, {}, UuidOf(0xdd)).topology.key_tags;
  };
  EXPECT_TRUE(has_tags_after_recovery(FoundedBy(3)));
  Topology without_tags = FoundedByOldNodes(3);
  without_tags.founding_level = 0;
  without_tags.key_tags = false;
  Decided upgraded(without_tags);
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

TEST_F(HelloOfTwoReleasesTest, UpgradedMemberAnnouncesItselfUntilItsCardIsNoted) {
  StartAgain("n3", CardOf(3));
  EXPECT_THAT(world_.AnnouncedTo("n1"), ::testing::Contains(CardOf(3)));
  world_.Decide(NoteCard{NodeId{3}, CardOf(3)});
  world_.Run(10);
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

// Calls and answers of a node whose release, or whose cluster, is below the lowest level.
class TooOldPeerTest : public ::testing::Test {
 protected:
  static constexpr uint32_t kTooOld = kLowestLevel - 1;

  static HelloResponse AnswerOfN2(uint32_t level, const Topology* topology = nullptr) {
    HelloResponse answer;
    answer.envelope.feature_level = level;
    answer.from = CardOf(2);
    answer.bound = {.cluster_id = kN1sCluster, .founder = UuidOf(1)};
    if (topology != nullptr) answer.topology = EncodeTopology(*topology);
    return answer;
  }

  static Topology TooOldCluster() {
    Topology topology = FoundedBy(2);
    topology.feature_level = kTooOld;
    return topology;
  }

  FoundingWorld world_{2};
};

TEST_F(TooOldPeerTest, ItsAgreementFoundsNoCluster) {
  world_.Start("n1");
  world_.at("n1").OnHelloAnswer("n2", AnswerOfN2(kTooOld));
  world_.Run();
  EXPECT_EQ(world_.TopologyOf("n1"), nullptr);
  EXPECT_THAT(world_.WaitingFor("n1"), HasSubstr("upgrade n2 first"));
  world_.at("n1").OnHelloAnswer("n2", AnswerOfN2(kLowestLevel));
  world_.Run();
  EXPECT_NE(world_.TopologyOf("n1"), nullptr);
}

TEST_F(TooOldPeerTest, ABlankNodeDoesNotBindItselfToItsFounding) {
  world_.Start("n2");
  HelloRequest hello;
  hello.envelope.cluster_id = kN1sCluster;
  hello.envelope.feature_level = kTooOld;
  hello.from = CardOf(1);
  hello.terms = TermsOf(2);
  hello.found = true;
  EXPECT_THAT(world_.SendHello("n2", hello).value().refused,
              Optional(Field(&Refusal::reason, Reason::kNodeTooOld)));
  EXPECT_EQ(world_.DiskBindingOf("n2"), Binding{});
}

// The node that answers is new enough, but another member of its cluster may not be.
TEST_F(TooOldPeerTest, ItsTopologyIsNotTakenFromAnUpgradedMember) {
  world_.Start("n1");
  const Topology old = TooOldCluster();
  world_.at("n1").OnHelloAnswer("n2", AnswerOfN2(kLowestLevel, &old));
  world_.Run();
  EXPECT_EQ(world_.TopologyOf("n1"), nullptr);
  EXPECT_THAT(world_.WaitingFor("n1"), HasSubstr("finish the cluster's upgrade to 0.13.0"));
}

TEST_F(TooOldPeerTest, ItsClusterIsNeverAskedToAdmitANewNode) {
  world_.Add(3, {});
  world_.options("n3").join = {CardOf(2).peer_address};
  Founding joiner(world_.options("n3"));
  const Topology old = TooOldCluster();
  for (int second = 0; second < 3; ++second) {
    joiner.Advance(Instant{} + std::chrono::seconds(second));
    const FoundingEffects effects = joiner.TakeEffects();
    ASSERT_EQ(effects.hellos.size(), 1U);
    EXPECT_FALSE(effects.hellos[0].request.join);
    joiner.OnHelloAnswer(effects.hellos[0].name, AnswerOfN2(kLowestLevel, &old));
  }
}

}  // namespace
}  // namespace kvd::topology
