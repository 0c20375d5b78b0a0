// The policy of the cluster `old` is restored by admin/new of the cluster `demo`.

#include "client/kvctl/access/policy_restore.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "config/access_rules.h"

namespace kvd::kvctl {
namespace {

using ::testing::ElementsAre;

class PolicyRestoreTest : public ::testing::Test {
 protected:
  [[nodiscard]] config::AccessPolicy Restored() const {
    return RestoredPolicy(saved_, live_, caller_);
  }

  const std::string caller_ = "kvd://demo/admin/new";
  const config::AuthRule admins_ = config::DefaultAdminRule("kvd://demo/");
  SavedPolicy saved_{.policy = {.is_adopted = true}, .uri_prefix = "kvd://old/"};
  client::NodeAccess live_{.policy = {.rules = {admins_}}, .uri_prefix = "kvd://demo/"};
};

TEST_F(PolicyRestoreTest, TheRevocationsOfBothHold) {
  saved_.policy.revoked = {"kvd://old/client/former"};
  live_.policy.revoked = {"kvd://demo/client/later"};
  EXPECT_THAT(Restored().revoked,
              ElementsAre("kvd://demo/client/later", "kvd://demo/client/former"));
  live_.policy = Restored();
  EXPECT_EQ(Restored(), live_.policy);
}

TEST_F(PolicyRestoreTest, TheCallerGetsARuleOnlyIfItWouldBeNoAdmin) {
  saved_.policy.rules = {config::DefaultAdminRule("kvd://old/")};
  EXPECT_THAT(Restored().rules, ElementsAre(admins_));
  saved_.policy.rules[0].allow.clear();
  const config::AuthRule own{caller_, admins_.allow, ""};
  const config::AuthRule others{admins_.identity, {}, ""};
  EXPECT_THAT(Restored().rules, ElementsAre(own, others));
}

TEST_F(PolicyRestoreTest, AReplacedPasswordDoesNotComeBack) {
  saved_.policy.users = {config::RespUser{"shop", "stolen"}, config::RespUser{"lost", "a"}};
  live_.policy.users = {config::RespUser{"shop", "fresh"}, config::RespUser{"later", "b"}};
  EXPECT_THAT(Restored().users, ElementsAre(live_.policy.users[0], saved_.policy.users[1]));
}

TEST_F(PolicyRestoreTest, RulesOfAClusterFileAreAdoptedOnlyIfTheyProtectSomethingElse) {
  saved_.policy = {.rules = {config::DefaultAdminRule("kvd://old/")}};
  EXPECT_EQ(Restored(), live_.policy);
  saved_.policy.rules.push_back(config::DefaultClientRule("kvd://old/"));
  EXPECT_EQ(Restored(), live_.policy);
  saved_.policy.rules.back().prefix = "public/";
  EXPECT_TRUE(Restored().is_adopted);
  EXPECT_EQ(Restored().rules.back().identity, "kvd://demo/client/*");
}

TEST_F(PolicyRestoreTest, TheDefaultRulesOfOldAndNewClustersAreNotTheirOwn) {
  EXPECT_FALSE(HasOwnRules(live_.policy, live_.uri_prefix));
  live_.policy.rules.push_back(config::DefaultClientRule(live_.uri_prefix));
  EXPECT_FALSE(HasOwnRules(live_.policy, live_.uri_prefix));
  live_.policy.rules.back().identity = "kvd://demo/client/shop";
  EXPECT_TRUE(HasOwnRules(live_.policy, live_.uri_prefix));
}

TEST_F(PolicyRestoreTest, KeysAreOpenIfTheFirstRuleForAllClientsAllowsSomething) {
  const auto is_open = [&](const std::string& prefix) {
    return IsOpenToClients(live_.policy, live_.uri_prefix, prefix);
  };
  EXPECT_FALSE(is_open(""));
  live_.policy.rules.push_back({"kvd://demo/client/*", {}, "secret/"});
  live_.policy.rules.push_back(config::DefaultClientRule(live_.uri_prefix));
  EXPECT_TRUE(is_open(""));
  EXPECT_FALSE(is_open("secret/a"));
}

}  // namespace
}  // namespace kvd::kvctl
