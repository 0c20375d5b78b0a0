// The command line of `kvd recover`, and what it says before it does anything. What it does to
// files is for tests/integration.

#include "server/daemon/recover/recover.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <sstream>
#include <vector>

#include <memory>
#include "server/daemon/recover/recover_report.h"
#include "tests/unit/server/topology/cards.h"

namespace kvd::daemon {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

std::variant<RecoverLine, Ended> Parse(std::vector<const char*> arguments) {
  arguments.insert(arguments.begin(), "recover");
  return ParseRecoverLine(static_cast<int>(arguments.size()), arguments.data());
}

TEST(RecoverLineTest, EachDirectoryHasItsFlagAndConsentIsInSoManyWords) {
  const auto asks = std::get<RecoverLine>(Parse({"--data-dir", "/a", "--data-dir", "/b"}));
  EXPECT_THAT(asks.data_dirs, ElementsAre("/a", "/b"));
  EXPECT_FALSE(asks.accepts_data_loss);
  const auto does = std::get<RecoverLine>(
      Parse({"--data-dir", "/a", "--config", "/c.yaml", "--accept-data-loss"}));
  EXPECT_TRUE(does.accepts_data_loss);
  EXPECT_EQ(does.config, "/c.yaml");
}

TEST(RecoverLineTest, MistakesEndWithTheCodeForUsage) {
  for (const auto& arguments :
       std::vector<std::vector<const char*>>{{},
                                             {"--accept-data-loss"},
                                             {"/a"},
                                             {"--data-dir"},
                                             {"--data-dir", "/a", "/b"},
                                             {"--data-dir", "/a", "--yes"}}) {
    const auto parsed = Parse(arguments);
    const auto* ended = std::get_if<Ended>(&parsed);
    ASSERT_NE(ended, nullptr);
    EXPECT_EQ(ended->code, kUsage);
    EXPECT_THAT(ended->error, HasSubstr("See kvd recover --help"));
  }
}

TEST(RecoverLineTest, HelpHasAnExampleAndFitsATerminal) {
  const auto help = std::get<Ended>(Parse({"--help"}));
  EXPECT_EQ(help.code, kOk);
  EXPECT_THAT(help.out, HasSubstr("kvd recover --data-dir /var/lib/kvd/n1"));
  std::istringstream lines(help.out);
  for (std::string line; std::getline(lines, line);) EXPECT_LE(line.size(), 80U) << line;
}

topology::Topology FoundedByThree(uint32_t partitions) {
  topology::ClusterTerms terms = topology::TermsOf(3);
  terms.partitions = partitions;
  return topology::FoundTopology(topology::UuidOf(0xcc), terms, topology::CardsOf(3));
}

TEST(RecoverReportTest, SaysWhoIsLostAndWhatThatCosts) {
  const topology::Topology newest = FoundedByThree(2);
  const raft::ReplicaDescriptor& first = newest.ring[0].front();
  const topology::FoundReplica copy{
      .group = GroupId{1},
      .replica = {first.id, NodeId{1}},
      .term = 7,
      .last_term = 6,
      .last_index = 4242,
      .configuration = {
          .voters = {{first.id, NodeId{1}}, {ReplicaId{90}, NodeId{2}}, {ReplicaId{91}, NodeId{3}}},
          .outgoing = {},
          .learners = {}}};
  const auto salvage = topology::PlanSalvage(newest, {NodeId{1}}, {copy}, topology::UuidOf(0xdd));
  const std::string report =
      DescribeSalvage(salvage, newest, {.paths = {{NodeId{1}, "/var/lib/kvd/n1"}}});
  EXPECT_THAT(report,
              AllOf(HasSubstr("given  n1           /var/lib/kvd/n1"),
                    HasSubstr("lost   n2           was at 127.0.0.1:7420"),
                    HasSubstr("n1                1 of 3    0\n"), HasSubstr("of partitions 1\n"),
                    HasSubstr("1 may lose their last writes"), HasSubstr("2 begin anew"),
                    HasSubstr("The lost ones are removed")));
  EXPECT_THAT(report, Not(HasSubstr(salvage.topology.cluster_id.ToString())))
      << "each run draws another one: it counts once it is done";
}

TEST(RecoverReportTest, ListsTheKeysOfOpenTransactionsWhoseHomeHasLostWrites) {
  auto salvage = topology::PlanSalvage(FoundedByThree(2), {NodeId{1}}, {}, topology::UuidOf(0xdd));
  salvage.groups[GroupOf(PartitionId{0}).value].loss = topology::GroupSalvage::Loss::kNone;
  partition::TransactionList open;
  for (const uint32_t home : {0U, 1U}) {
    open.intents[home] = std::make_shared<const partition::Intent>(
        partition::Intent{.attempt = {PartitionId{home}},
                          .age = {},
                          .items = {{.key = "of\n" + std::to_string(home)}}});
  }
  EXPECT_THAT(DescribeTorn(salvage, {{PartitionId{0}, std::make_shared<decltype(open)>(open)}}),
              ::testing::EndsWith("not complete:\n  \"of\\n1\"\n"));
  EXPECT_EQ(DescribeTorn(salvage, {}), "");
}

TEST(RecoverReportTest, NamesNoLostNodesWhereAllAreGiven) {
  const topology::Topology newest = FoundedByThree(2);
  const std::set<NodeId> nodes = {NodeId{1}, NodeId{2}, NodeId{3}};
  const std::string report =
      DescribeSalvage(topology::PlanSalvage(newest, nodes, {}, topology::UuidOf(0xdd)), newest,
                      {.paths = {{NodeId{1}, "/n1"}, {NodeId{2}, "/n2"}, {NodeId{3}, "/n3"}},
                       .outdated = {NodeId{2}}});
  EXPECT_THAT(report, AllOf(HasSubstr("An old copy does not count as a voter"),
                            Not(HasSubstr("lost ones"))));
}

TEST(RecoverReportTest, IsAsShortForManyPartitionsAsForFew) {
  const topology::Topology newest = FoundedByThree(1024);
  std::vector<topology::FoundReplica> copies;
  for (uint32_t group = 0; group <= 1024; ++group) {
    const raft::ReplicaDescriptor replica{ReplicaId{group + 1}, NodeId{1}};
    const raft::ReplicaDescriptor lost{ReplicaId{group + 2000}, NodeId{2}};
    copies.push_back({.group = GroupId{group},
                      .replica = replica,
                      .configuration = {.voters = {replica, lost}, .outgoing = {}, .learners = {}},
                      .outdated = group == 8});
  }
  const Given given{.paths = {{NodeId{1}, "/n1"}}};
  const std::string report = DescribeSalvage(
      PlanSalvage(newest, {NodeId{1}}, copies, topology::UuidOf(0xdd)), newest, given);
  EXPECT_THAT(report, AllOf(HasSubstr("the topology, 0-6, 8-1023\n"), HasSubstr("0 of 2    7\n")));
  EXPECT_LE(std::ranges::count(report, '\n'), 20);
}

TEST(RecoverReportTest, SaysWhatComesBeforeTheNextStart) {
  const topology::Topology topology = FoundedByThree(2);
  const std::map<NodeId, std::string> paths = {{NodeId{1}, "/tmp/n1"}, {NodeId{3}, "/tmp/n3"}};
  EXPECT_THAT(DescribeWhatNext(topology, paths, ""),
              AllOf(HasSubstr("go on as cluster demo (" + topology.cluster_id.ToString() + ")"),
                    HasSubstr("Before any kvd is started again"),
                    HasSubstr("id: \"" + topology.cluster_id.ToString() + "\""),
                    HasSubstr("/tmp/n3  to n3, 127.0.0.1:7430"), HasSubstr("Then start n1, n3")));
  EXPECT_THAT(DescribeWhatNext(topology, paths, "/c.yaml"),
              AllOf(HasSubstr("Copy /c.yaml"), HasSubstr("give to kvctl cert")));
}

TEST(RecoverReportTest, WhereNothingIsLostOldCopiesAreNamed) {
  const topology::Topology topology = FoundedByThree(2);
  const Given given{.paths = {{NodeId{1}, "/n1"}, {NodeId{2}, "/n2"}, {NodeId{3}, "/n3"}},
                    .outdated = {NodeId{2}}};
  EXPECT_THAT(DescribeNoLoss(topology, given), AllOf(HasSubstr("start n1, n3 as they are"),
                                                     HasSubstr("old copies n2 would be refused")));
}

}  // namespace
}  // namespace kvd::daemon
