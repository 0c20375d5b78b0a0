// Changes of a policy that begins as that of an older cluster, with the open rule for client/*.

#include "client/kvctl/access/policy_editor.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/reserved_keys.h"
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

  void Import(const config::AccessPolicy& policy) { ASSERT_TRUE(editor_.Import(policy).ok()); }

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
}

TEST_F(PolicyEditorTest, AClientWhoseLastRuleIsRemovedDoesNotFallToTheOpenRule) {
  Grant("client/a", "read", "");
  for (int attempt = 0; attempt < 2; ++attempt) {
    ASSERT_TRUE(editor_.Remove("client/a", "").ok());
    EXPECT_THAT(Rules(),
                ElementsAre("client/a none on all keys", "client/* read,write on all keys"));
  }
  Import({.rules = {{"kvd://demo/client/b", {config::Permission::kRead}, "x/"},
                    config::DefaultClientRule(kOurs)}});
  ASSERT_TRUE(editor_.Remove("client/b", "x/").ok());
  EXPECT_THAT(Rules(), ElementsAre("client/b none on all keys", "client/* read,write on all keys"));
}

TEST_F(PolicyEditorTest, WithoutTheOpenRuleARemovedGrantLeavesNothing) {
  for (int attempt = 0; attempt < 2; ++attempt) ASSERT_TRUE(editor_.Remove("client/*", "").ok());
  Grant("client/a", "read", "");
  ASSERT_TRUE(editor_.Remove("client/a", "").ok());
  EXPECT_TRUE(Rules().empty());
}

TEST_F(PolicyEditorTest, AGrantThatHidesMoreRightsIsRemovedOnlyByWayOfNone) {
  for (const auto& [identity, prefix] : std::vector<std::pair<std::string, std::string>>{
           {"client/a", ""}, {"client/*", "x"}, {"client/a", DatabasePrefix(1)}}) {
    Import({});
    Grant(identity, "read,write", prefix);
    Grant("client/a", "read", "x/");
    const auto before = Rules();
    const Result<> refused = editor_.Remove("client/a", "x/");
    ASSERT_FALSE(refused.ok()) << identity << " " << prefix;
    EXPECT_THAT(refused.status().message, HasSubstr("grant client/a none --prefix 'x/'"));
    EXPECT_EQ(Rules(), before);
    Grant("client/a", "none", "x/");
    ASSERT_TRUE(editor_.Remove("client/a", "x/").ok());
    EXPECT_EQ(Rules().size(), 1);
  }
}

TEST_F(PolicyEditorTest, AGrantThatHidesTheRightAdminIsNotRemoved) {
  Import({.rules = {config::DefaultAdminRule(kOurs)}});
  Grant("admin/bob", "read,write", "x/");
  EXPECT_TRUE(editor_.Remove("admin/bob", "x/").ok());
  Grant("admin/bob", "read,write", "");
  EXPECT_FALSE(editor_.Remove("admin/bob", "").ok());
}

TEST_F(PolicyEditorTest, OnlyAUserWithoutRightsIsToldItsGrant) {
  ASSERT_TRUE(editor_.SetUser("client/a", "hash", /*keeps_old=*/false).ok());
  EXPECT_TRUE(editor_.remarks().empty());
  ASSERT_TRUE(editor_.Remove("client/*", "").ok());
  ASSERT_TRUE(editor_.SetUser("client/a", "hash", /*keeps_old=*/false).ok());
  EXPECT_THAT(editor_.remarks(), ElementsAre(HasSubstr("kvctl access grant client/a read,write")));
}

TEST_F(PolicyEditorTest, APrefixIsOfUseIfAnyClientHasARightOnAPartOfIt) {
  const auto is_of_use = [&](const std::string& prefix) {
    return MayAnyClientUse(editor_.policy(), prefix, editor_.uri_prefix());
  };
  Import({.rules = {config::DefaultAdminRule(kOurs)}});
  EXPECT_FALSE(is_of_use(""));
  Grant("client/a", "read", "x/y/");
  EXPECT_TRUE(is_of_use("") && is_of_use("x/") && is_of_use("x/y/z"));
  EXPECT_FALSE(is_of_use("y/") || is_of_use(KeyInDatabase(1, "x/")));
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
  Import({.revoked = {"kvd://demo/client/b"}});
  EXPECT_THAT(editor_.policy().revoked, ElementsAre("kvd://demo/client/a", "kvd://demo/client/b"));
}

TEST_F(PolicyEditorTest, AnImportKeepsIdleRulesAndWarnsOfEach) {
  PolicyEditor editor({}, std::string(kOurs), {"client/shop"});
  const std::vector<config::AuthRule> rules = {
      {"kvd://demo/client/shop", {}, "a/*"},
      {"kvd://demo/client/shop", {config::Permission::kAdmin}, "b/"},
      {"kvd://demo/client/shpo", {}, "c/"},
      {"kvd://demo/client/*", {config::Permission::kRead}, "d/"},
      {"kvd://demo/client/shop", {config::Permission::kRead}, "d/own"}};
  ASSERT_TRUE(editor.Import({.rules = rules}).ok());
  EXPECT_EQ(editor.policy().rules, rules);
  EXPECT_THAT(editor.warnings(), ElementsAre(HasSubstr("no pattern"), HasSubstr("makes no admin"),
                                             HasSubstr("spelling"), HasSubstr("never decides")));
}

TEST_F(PolicyEditorTest, AnImportWithADenialThatCannotWorkChangesNothing) {
  const auto before = Rules();
  const Result<> refused = editor_.Import(
      {.rules = {{"kvd://demo/client/a", {}, "secret/*"}, config::DefaultClientRule(kOurs)}});
  ASSERT_FALSE(refused.ok());
  EXPECT_THAT(refused.status().message, HasSubstr("leave out the *"));
  EXPECT_EQ(Rules(), before);
}

TEST_F(PolicyEditorTest, AGrantThatOnlyLimitsOtherDatabasesIsNotRemoved) {
  PolicyEditor editor({.rules = {{"kvd://demo/client/*", *ParseRights("read,write"), "x/"},
                                 {"kvd://demo/client/a", *ParseRights("read"), "x/"},
                                 {"kvd://demo/client/a", *ParseRights("read,write"), ""}}},
                      std::string(kOurs));
  EXPECT_FALSE(editor.Remove("client/a", "x/").ok());
}

TEST_F(PolicyEditorTest, APrefixRuleGoesBeforeTheGrantsOfDatabasesThatItLimits) {
  Import({});
  Grant("client/a", "read", DatabasePrefix(1));
  Grant("client/a", "none", "x/");
  editor_.WarnOfOpenDatabase({"client/a", {}, "x/"});
  EXPECT_EQ(Rules().front(), R"(client/a none on "x/")");
  EXPECT_TRUE(editor_.warnings().empty());
}

TEST_F(PolicyEditorTest, AnImportWarnsOfARuleThatComesTooLateToLimitADatabase) {
  Import({.rules = {{"kvd://demo/client/a", {config::Permission::kRead}, DatabasePrefix(2)},
                    {"kvd://demo/client/a", {}, "x/"}}});
  EXPECT_THAT(editor_.warnings(), ElementsAre(HasSubstr("client/a none --prefix 'x/' --db 2")));
}

}  // namespace
}  // namespace kvd::kvctl
