// Changes of a policy that begins as that of a cluster without rules.

#include "client/kvctl/access/policy_editor.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "config/access_rules.h"

namespace kvd::kvctl {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class PolicyEditorTest : public ::testing::Test {
 protected:
  static constexpr std::string_view kOurs = "kvd://demo/";

  void Grant(const std::string& identity, const char* rights, const std::string& prefix) {
    ASSERT_TRUE(editor_.Grant({identity, *ParseRights(rights), prefix}).ok());
  }

  [[nodiscard]] std::vector<std::string> Rules() const {
    std::vector<std::string> texts;
    for (const auto& rule : editor_.policy().rules)
      texts.push_back(config::RuleText(rule).substr(kOurs.size()));
    return texts;
  }

  PolicyEditor editor_{{.rules = {config::DefaultClientRule(kOurs)}}, std::string(kOurs)};
};

TEST_F(PolicyEditorTest, AFirstGrantConfinesAClientAndNoGrantIsHiddenByAWiderRule) {
  Grant("client/a", "read", "x/");
  Grant("client/a", "none", "x/secret");
  Grant("client/a", "write,read", "x/");
  EXPECT_THAT(Rules(),
              ElementsAre(R"(client/a none on "x/secret")", R"(client/a read,write on "x/")",
                          "client/a none on all keys", "client/* read,write on all keys"));
}

TEST_F(PolicyEditorTest, AGrantKeepsWhatOtherPatternsAllowAndForbid) {
  Grant("client/*", "read", "");
  Grant("client/*", "none", "x/secret");
  Grant("client/a", "write", "x/");
  EXPECT_THAT(Rules(), ElementsAre(R"(client/* none on "x/secret")", R"(client/a write on "x/")",
                                   "client/* read on all keys"));
  ASSERT_TRUE(editor_.Remove("client/a", "x/").ok());
  EXPECT_THAT(editor_.remarks().back(), HasSubstr("applies instead"));
}

TEST_F(PolicyEditorTest, MisspeltWordsAreRefused) {
  for (const char* rights : {"", "wirte", "read,", "none,read"})
    EXPECT_FALSE(ParseRights(rights).ok()) << rights;
  for (const char* identity :
       {"", "a", "client/", "clinet/a", "client:a", "kvd://dmeo/client/a", "client/*a"}) {
    EXPECT_FALSE(editor_.Grant({identity, {}, ""}).ok()) << identity;
    EXPECT_FALSE(editor_.Revoke(identity, /*may_be_unlisted=*/true).ok()) << identity;
  }
  Grant("client/billing", "read", "b/");
  EXPECT_THAT(editor_.Revoke("client/biling", false).status().message,
              HasSubstr("did you mean 'client/billing'"));
}

TEST_F(PolicyEditorTest, WhereCertificatesAreKnownAGrantNeedsAKnownName) {
  PolicyEditor editor({}, std::string(kOurs), {"client/billing", "admin/bob"});
  EXPECT_THAT(editor.Grant({"client/biling", {}, ""}).status().message,
              HasSubstr("did you mean 'client/billing'"));
  EXPECT_TRUE(editor.policy().rules.empty());
  EXPECT_TRUE(editor.Grant({"client/billing", {}, ""}).ok());
  EXPECT_TRUE(editor.Grant({"client/shop-*", {}, ""}).ok());
  EXPECT_TRUE(editor.Grant({"client/later", {}, ""}, /*may_be_unlisted=*/true).ok());
  EXPECT_TRUE(editor.Revoke("admin/bob", /*may_be_unlisted=*/false).ok());
}

TEST_F(PolicyEditorTest, ADenialNamesTheRuleThatHidesAPartOfIt) {
  Grant("client/a", "read", "x/");
  Grant("client/a", "read", "y/");
  Grant("client/*", "none", "x/secret");
  EXPECT_EQ(editor_.remarks().back(),
            R"(this rule still comes first: kvd://demo/client/a read on "x/")");
}

TEST_F(PolicyEditorTest, TheOwnerOfARevokedKeyIsNamedIfItHasAPassword) {
  ASSERT_TRUE(editor_.SetUser("client/a", "hash", /*keeps_old=*/false).ok());
  editor_.RemarkOnPassword("kvd://demo/client/a");
  editor_.RemarkOnPassword("kvd://demo/client/b");
  EXPECT_THAT(editor_.remarks(), ElementsAre(HasSubstr("kvctl access user client/a")));
}

TEST_F(PolicyEditorTest, NeitherAGrantNorAnImportUndoesARevocation) {
  ASSERT_TRUE(editor_.Revoke("client/a", /*may_be_unlisted=*/true).ok());
  EXPECT_FALSE(editor_.Grant({"client/a", {}, ""}).ok());
  editor_.Import({.revoked = {"kvd://demo/client/b"}});
  EXPECT_THAT(editor_.policy().revoked, ElementsAre("kvd://demo/client/a", "kvd://demo/client/b"));
}

TEST_F(PolicyEditorTest, AnImportKeepsIdleRulesAndWarnsOfEach) {
  PolicyEditor editor({}, std::string(kOurs), {"client/shop"});
  const std::vector<config::AuthRule> rules = {
      {"kvd://demo/client/shop", {}, "a/*"},
      {"kvd://demo/client/shop", {config::Permission::kAdmin}, "b/"},
      {"kvd://demo/client/shpo", {}, "c/"},
      {"kvd://demo/client/*", {config::Permission::kRead}, "d/"},
      {"kvd://demo/client/shop", {}, "d/secret"}};
  editor.Import({.rules = rules});
  EXPECT_EQ(editor.policy().rules, rules);
  EXPECT_THAT(editor.warnings(), ElementsAre(HasSubstr("no pattern"), HasSubstr("makes no admin"),
                                             HasSubstr("spelling"), HasSubstr("never decides")));
}

TEST_F(PolicyEditorTest, OnlyARuleThatLeavesAnotherDatabaseOpenGetsAWarning) {
  Grant("client/confined", "read", "x/");
  editor_.WarnOfOpenDatabase({"client/confined", {config::Permission::kRead}, "x/"});
  Grant("client/a", "none", "kvd-025eb52877d4:1:x/");
  Grant("client/a", "none", "x/");
  editor_.WarnOfOpenDatabase({"client/a", {}, "x/"});
  EXPECT_THAT(editor_.warnings(), ElementsAre(HasSubstr("--db 2")));
}

}  // namespace
}  // namespace kvd::kvctl
