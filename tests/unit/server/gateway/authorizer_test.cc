// What each operation takes, asked of a client that may read below "r/", write below "w/", do both
// below "rw/", and no more.

#include "server/gateway/authorizer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <thread>
#include <vector>

#include "tests/support/mutations.h"

namespace kvd::gateway {
namespace {

using config::Permission;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

std::shared_ptr<const security::Rules> RulesOf(std::vector<config::AuthRule> rules) {
  return std::make_shared<const security::Rules>(std::move(rules), "kvd://demo/");
}

class AuthorizerTest : public ::testing::Test {
 protected:
  // Why it is refused; empty: it is not.
  [[nodiscard]] std::string Refused(node::Operation operation) const {
    return authorizer_.Authorize(alice_, operation).value_or(Refusal()).message;
  }
  [[nodiscard]] std::string Refused(partition::Mutation mutation) const {
    return Refused(node::Operation(node::Command{.mutation = std::move(mutation)}));
  }
  [[nodiscard]] std::string Refused(node::Change change) const {
    return Refused(node::Administer{node::StartChange{std::move(change)}});
  }

  std::vector<std::pair<std::string, LogLine>> logged_;
  Authorizer authorizer_{
      RulesOf({{"*", {Permission::kRead}, "r/"},
               {"*", {Permission::kWrite}, "w/"},
               {"*", {Permission::kRead, Permission::kWrite}, "rw/"}}),
      [this](const std::string& key, LogLine line) { logged_.emplace_back(key, std::move(line)); }};
  const security::Identity alice_ =
      security::IdentityOf({"kvd://demo/client/alice"}, "kvd://demo/");
};

TEST_F(AuthorizerTest, ReadingAndWritingTakeARightEach) {
  EXPECT_EQ(Refused(node::Get{"r/k"}), "");
  EXPECT_THAT(Refused(node::Get{"w/k"}), HasSubstr("may not get \"w/k\" (needs read)"));
  EXPECT_EQ(Refused(partition::Put{"w/k", ""}), "");
  EXPECT_THAT(Refused(partition::Put{"r/k", ""}), HasSubstr("may not put \"r/k\" (needs write)"));
  EXPECT_EQ(Refused(partition::Delete{"w/k"}), "");
  EXPECT_THAT(Refused(partition::Delete{"r/k"}), HasSubstr("may not delete"));
  EXPECT_THAT(Refused(partition::Increment{"w/k"}), HasSubstr("needs read and write"));
  EXPECT_EQ(Refused(partition::Increment{"rw/k"}), "");
}

TEST_F(AuthorizerTest, AnEventLogIsReadWithOneRightAndChangedWithBoth) {
  const auto append = [](const char* log) {
    return partition::Mutation(
        node::KeyWrite{.key = log, .action = node::KeyWrite::Action::kAppend});
  };
  EXPECT_EQ(Refused(node::EventLogRead{"r/{t}"}), "");
  EXPECT_THAT(Refused(node::EventLogRead{"w/{t}"}), HasSubstr("may not read the events of"));
  EXPECT_EQ(Refused(append("rw/{t}")), "");
  EXPECT_THAT(Refused(append("w/{t}")), HasSubstr("may not append to"));
  EXPECT_EQ(Refused(node::EventLogTrim{"rw/{t}"}), "");
  EXPECT_THAT(Refused(node::EventLogTrim{"r/{t}"}), HasSubstr("may not trim"));

  authorizer_.SetRules(RulesOf(
      {{"*", {Permission::kRead}, "{t}/"}, {"*", {Permission::kRead, Permission::kWrite}, "{t}"}}));
  EXPECT_THAT(Refused(append("{t}")), HasSubstr("may not append to"));
}

TEST_F(AuthorizerTest, ReservingARangeTakesTheRightToWriteIt) {
  const auto reserve = [](const char* prefix) {
    return node::AtomicRead{.keys = {}, .reserves = true, .ranges = {{KeyRange::OfPrefix(prefix)}}};
  };
  EXPECT_EQ(Refused(reserve("rw/")), "");
  EXPECT_THAT(Refused(reserve("r/")), HasSubstr("may not reserve"));
}

TEST_F(AuthorizerTest, RulesThatAnotherThreadSetsHoldAtOnce) {
  for (const std::string prefix : {"a/", "b/", "c/"}) {
    EXPECT_NE(Refused(node::Get{prefix}), "");
    std::thread([&] {
      authorizer_.SetRules(RulesOf({{"*", {Permission::kRead}, prefix}}));
    }).join();
    EXPECT_NE(Refused(node::Get{"r/k"}), "");
    EXPECT_EQ(Refused(node::Get{prefix}), "");
  }
}

TEST_F(AuthorizerTest, TwoAuthorizersOnOneThreadKeepTheirOwnRules) {
  const auto rules = RulesOf({{"*", {Permission::kRead}, "other/"}});
  const Authorizer other(rules, nullptr);
  EXPECT_EQ(other.rules(), rules);
  EXPECT_EQ(Refused(node::Get{"r/k"}), "");
  EXPECT_EQ(other.rules(), rules);
}

TEST_F(AuthorizerTest, WritesThatTellOfAValueTakeTheRightToRead) {
  using partition::KeyWrite;
  EXPECT_EQ(Refused(KeyWrite{.key = "w/k", .if_exists = true}), "");
  EXPECT_THAT(Refused(KeyWrite{.key = "w/k", .if_value = "v"}), HasSubstr("needs read and write"));
  EXPECT_THAT(Refused(KeyWrite{.key = "w/k", .action = KeyWrite::Action::kIncrement}),
              HasSubstr("needs read and write"));
  EXPECT_THAT(Refused(KeyWrite{.key = "r/k", .action = KeyWrite::Action::kTouch}),
              HasSubstr("needs write"));
  const auto checking = [](const std::string& key) {
    return partition::Batch{
        {partition::Put{"w/a", ""}, KeyWrite{.key = key, .action = KeyWrite::Action::kCheck}}};
  };
  EXPECT_EQ(Refused(checking("r/k")), "");
  EXPECT_THAT(Refused(checking("w/k")), HasSubstr("may not check \"w/k\" (needs read)"));
}

TEST_F(AuthorizerTest, ReservingTakesTheRightToWrite) {
  EXPECT_EQ(Refused(node::AtomicRead{.keys = {"rw/k"}, .reserves = true}), "");
  EXPECT_THAT(Refused(node::AtomicRead{.keys = {"rw/k", "r/k"}, .reserves = true}),
              HasSubstr("may not reserve \"r/k\""));
}

TEST_F(AuthorizerTest, EveryKeyOfABatchIsLookedAt) {
  const auto batch = [](const std::string& last) {
    return node::Command{.mutation =
                             partition::Batch{{partition::Put{"w/a", ""}, partition::Delete{"w/b"},
                                               partition::Put{last, ""}}}};
  };
  EXPECT_EQ(Refused(batch("w/c")), "");
  EXPECT_THAT(Refused(batch("r/c")), HasSubstr("may not write \"r/c\""));
}

TEST_F(AuthorizerTest, EveryKeyOfATransactionOrAnAtomicReadIsLookedAt) {
  const partition::Batch items{{partition::Put{"w/a", ""}, partition::Put{"r/b", ""}}};
  EXPECT_THAT(Refused(node::Command{.mutation = items, .is_transaction = true}),
              HasSubstr("may not write \"r/b\""));
  EXPECT_EQ(Refused(node::AtomicRead{{"r/a", "rw/b"}}), "");
  EXPECT_THAT(Refused(node::AtomicRead{{"r/a", "w/b"}}), HasSubstr("may not get \"w/b\""));
}

TEST_F(AuthorizerTest, ACutTakesTheRightToReadAllKeys) {
  EXPECT_THAT(Refused(node::Operation(node::Cut{})), HasSubstr("may not take a cut"));
}

TEST_F(AuthorizerTest, AScanTakesTheRightToReadItsWholeRange) {
  const auto scan = [&](const node::ScanRequest& request) {
    return Refused(std::get<node::Scan>(node::MakeScan(request)));
  };
  EXPECT_EQ(scan({.prefix = "r/"}), "");
  EXPECT_THAT(scan({.prefix = "w/"}), HasSubstr("may not scan prefix \"w/\" (needs read)"));
  EXPECT_THAT(scan({.start = "r/"}), HasSubstr("a rule applies to only a part of the range"));
  EXPECT_THAT(scan({.want = node::ScanWant::kCount}), HasSubstr("may not scan all keys"));
}

TEST_F(AuthorizerTest, EachRangeOfASnapshotOrACheckTakesTheRightToScanIt) {
  const auto with = [](const std::string& prefix) {
    return std::vector<node::RangeCheck>{{KeyRange::OfPrefix("r/")}, {KeyRange::OfPrefix(prefix)}};
  };
  const auto transaction = [&](const std::string& key, const std::string& prefix) {
    return node::Command{.mutation = partition::Batch{{partition::Put{key, ""}}},
                         .is_transaction = true,
                         .ranges = with(prefix)};
  };
  for (const auto purpose : {node::HoldPurpose::kSnapshot, node::HoldPurpose::kCheck}) {
    EXPECT_EQ(Refused(node::RangeRead{purpose, with("rw/")}), "");
    EXPECT_THAT(Refused(node::RangeRead{purpose, with("r")}), HasSubstr("may not scan prefix"));
  }
  EXPECT_EQ(Refused(transaction("w/k", "rw/")), "");
  EXPECT_THAT(Refused(transaction("w/k", "w/")), HasSubstr("may not scan prefix \"w/\""));
  EXPECT_THAT(Refused(transaction("r/k", "rw/")), HasSubstr("may not write \"r/k\""));
}

TEST_F(AuthorizerTest, TheTokenOfASnapshotGivesNoRight) {
  const std::string token = node::EncodeSnapshotToken({1, 1, {KeyRange()}});
  const auto page = [&](const std::string& prefix) {
    return Refused(
        std::get<node::Scan>(node::MakeScan({.prefix = prefix, .snapshot_token = token})));
  };
  EXPECT_EQ(page("r/"), "");
  EXPECT_THAT(page("w/"), HasSubstr("may not scan prefix \"w/\""));
}

TEST_F(AuthorizerTest, ChangesOfTheClusterTakeAnAdmin) {
  EXPECT_THAT(Refused(node::JoinNode()), HasSubstr("may not add a node (needs admin)"));
  EXPECT_THAT(Refused(node::LeaveNode()), HasSubstr("may not let a node leave (needs admin)"));
  EXPECT_THAT(Refused(node::RemoveNode()), HasSubstr("may not remove a node (needs admin)"));
  EXPECT_THAT(Refused(node::ReplaceNode()), HasSubstr("may not replace a node (needs admin)"));
  EXPECT_THAT(Refused(node::Rebalance()), HasSubstr("may not rebalance (needs admin)"));
  EXPECT_THAT(Refused(node::Administer{node::PlanChange()}), HasSubstr("needs admin"));
  EXPECT_THAT(Refused(node::Administer{node::AbortJob()}), HasSubstr("needs admin"));
  EXPECT_EQ(Refused(node::Administer{node::ListJobs()}), "");
  EXPECT_EQ(Refused(node::Administer{node::ListGroups()}), "");
}

TEST_F(AuthorizerTest, ACopyClaimsWhatItMayWriteAndSeesClaimsOnWhatItMayRead) {
  const auto claim = [&](const std::string& prefix, bool release) {
    return Refused(node::Administer{node::ClaimCopy{{.prefix = prefix}, release}});
  };
  EXPECT_EQ(claim("w/", false), "");
  EXPECT_THAT(claim("r/", false), HasSubstr("may not copy to prefix \"r/\" (needs write)"));
  EXPECT_THAT(claim("", true), HasSubstr("may not copy to all keys"));
  EXPECT_EQ(Refused(node::Administer{node::ListCopyClaims{"r/"}}), "");
  EXPECT_THAT(Refused(node::Administer{node::ListCopyClaims{"w/"}}), HasSubstr("(needs read)"));
}

TEST_F(AuthorizerTest, ACopyKeepsAStandbyOfWhatItMayWriteAndOnlyAnAdminPromotes) {
  const auto set = [&](const Standby& standby) {
    return Refused(node::Administer{node::SetStandby{standby}});
  };
  const auto report = [&](const std::string& prefix) {
    return Refused(node::Administer{node::StandbyProgress{prefix, 7, UnixMillis{1}}});
  };
  EXPECT_EQ(set({.prefix = "w/"}), "");
  EXPECT_THAT(set({.prefix = "r/"}), HasSubstr("(needs write)"));
  EXPECT_THAT(set({.prefix = "w/", .is_promoted = true}), HasSubstr("(needs admin)"));
  EXPECT_EQ(report("w/"), "");
  EXPECT_THAT(report("r/"), HasSubstr("(needs write)"));
  const node::StandbyProgress pause{.prefix = "w/", .copy_id = 7, .pause = Duration::zero()};
  EXPECT_THAT(Refused(node::Administer{pause}), HasSubstr("(needs admin)"));
}

TEST_F(AuthorizerTest, HowTheNodeWorksIsForAdminsToChange) {
  const std::vector admin = {Permission::kAdmin};
  const auto refusal = authorizer_.Authorize(alice_, {"set the log level", admin});
  ASSERT_TRUE(refusal);
  EXPECT_THAT(refusal->message, HasSubstr("may not set the log level (needs admin)"));
  authorizer_.SetRules(RulesOf({{"*", {Permission::kAdmin}, ""}}));
  EXPECT_FALSE(authorizer_.Authorize(alice_, {"set the log level", admin}));
}

TEST_F(AuthorizerTest, ARefusalIsInTheLogWithWhoWhatAndWhichRule) {
  EXPECT_NE(Refused(partition::Put{"r/k", ""}), "");
  EXPECT_NE(Refused(partition::Put{"r/other", ""}), "");
  EXPECT_EQ(Refused(node::Get{"r/k"}), "");
  ASSERT_EQ(logged_.size(), 2U);
  EXPECT_EQ(logged_[0].first, logged_[1].first) << "the second is a repetition";
  EXPECT_EQ(logged_[0].second.message, "a client was refused: it may not put");
  EXPECT_THAT(
      logged_[0].second.fields,
      ElementsAre(LogField("identity", "kvd://demo/client/alice"), LogField("needs", "write"),
                  LogField("rule", "auth.rules[0]"), LogField::StoredKey("key", "r/k")));
}

TEST_F(AuthorizerTest, NewRulesApplyToWhoIsHereAlready) {
  authorizer_.SetRules(RulesOf({{"*", {Permission::kRead}, ""}}));
  EXPECT_EQ(Refused(node::Get{"w/k"}), "");
  EXPECT_THAT(Refused(partition::Put{"w/k", ""}), HasSubstr("needs write"));
}

TEST_F(AuthorizerTest, AChangeIsOfWhoeverProvedToBeSomebody) {
  authorizer_.SetRules(RulesOf({{"*", {Permission::kAdmin}, ""}}));
  node::Operation change = node::Administer{node::StartChange{node::Rebalance(), "root@anywhere"}};
  EXPECT_FALSE(authorizer_.Authorize(alice_, change));
  EXPECT_EQ(std::get<node::StartChange>(std::get<node::Administer>(change).request).asked_by,
            "client 'alice'");
}

TEST_F(AuthorizerTest, ARequestIdIsOfWhoeverSendsIt) {
  const auto asker = [&](const security::Identity& caller) {
    node::Operation put = node::Command{.id = node::RequestId{.client = 1, .sequence = 1},
                                        .mutation = partition::Put{"w/k", ""}};
    EXPECT_FALSE(authorizer_.Authorize(caller, put));
    return std::get<node::Command>(put).purpose.who;
  };
  const auto bob = security::IdentityOf({"kvd://demo/client/bob"}, "kvd://demo/");
  EXPECT_NE(asker(alice_), 0U);
  EXPECT_EQ(asker(alice_), asker(alice_));
  EXPECT_NE(asker(alice_), asker(bob));
}

}  // namespace
}  // namespace kvd::gateway
