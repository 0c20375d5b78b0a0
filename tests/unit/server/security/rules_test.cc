// Alice is a client, Bob an admin, n1 a node, and Mallory has a certificate that names nobody here.

#include "server/security/rules.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>

#include "common/reserved_keys.h"

namespace kvd::security {
namespace {

using config::Permission;
using ::testing::EndsWith;
using ::testing::HasSubstr;

constexpr char kPrefix[] = "kvd://demo/";
constexpr std::array kRead = {Permission::kRead};
constexpr std::array kWrite = {Permission::kWrite};
constexpr std::array kBoth = {Permission::kRead, Permission::kWrite};
constexpr std::array kAdmin = {Permission::kAdmin};

Identity Who(const std::string& uri) {
  return IdentityOf({uri}, kPrefix);
}

const Identity kAlice = Who("kvd://demo/client/alice");
const Identity kBob = Who("kvd://demo/admin/bob");
const Identity kNode = Who("kvd://demo/node/n1");
const Identity kMallory = Who("spiffe://elsewhere/mallory");

AccessRequest Get(std::string_view key) {
  return {"get", kRead, key};
}
AccessRequest Put(std::string_view key) {
  return {"put", kWrite, key};
}
constexpr AccessRequest kLeave = {"leave", kAdmin};
constexpr AccessRequest kLook = {"look at the ring", {}};

bool May(const Rules& rules, const Identity& who, const AccessRequest& request) {
  return !rules.WhyNot(who, request);
}

// A cluster with mutual TLS in which nobody has written a rule.
Rules WithoutAnyRule(ClientDefault client_default) {
  return Rules({.uri_prefix = kPrefix}, {}, 1, client_default);
}

Rules Held(std::vector<config::AuthRule> rules) {
  return Rules({.uri_prefix = kPrefix}, {.is_adopted = true, .rules = std::move(rules)}, 2);
}

bool MayScan(const Rules& rules, std::string_view prefix) {
  const KeyRange range = KeyRange::OfPrefix(prefix);
  return May(rules, kAlice, {.what = "scan", .needs = kRead, .range = &range});
}

TEST(RulesTest, InANewClusterOnlyAdminsHaveRightsWithoutARule) {
  const Rules rules = WithoutAnyRule(ClientDefault::kNothing);
  for (const AccessRequest& request : {Get("k"), Put("k"), kLook, kLeave}) {
    EXPECT_EQ(rules.WhyNot(kAlice, request).value_or(Refusal()).reason, Reason::kPermissionDenied);
    EXPECT_TRUE(May(rules, kBob, request));
  }
  EXPECT_FALSE(rules.MayWriteAnyKey(kAlice));
  EXPECT_EQ(rules.policy().rules.size(), 1);
}

TEST(RulesTest, ANodeThatDoesNotKnowItsClusterTellsClientsToTryAgain) {
  const Rules rules = WithoutAnyRule(ClientDefault::kUnknown);
  EXPECT_EQ(rules.WhyNot(kAlice, Get("k")).value_or(Refusal()).reason, Reason::kNodeJoining);
  EXPECT_TRUE(May(rules, kBob, kLook));
}

TEST(RulesTest, InOtherDatabasesAPrefixRuleLimitsLaterRules) {
  const Rules rules = Held({{kAlice.uri, {Permission::kRead, Permission::kWrite}, "pay/open/"},
                            {kAlice.uri, {}, "pay/"},
                            {kAlice.uri, {Permission::kRead}, "conf/"},
                            {"*", {Permission::kRead, Permission::kWrite}, ""}});
  for (uint32_t database = 1; database < kMaxDatabases; ++database) {
    const auto in = [&](const char* name) { return KeyInDatabase(database, name); };
    EXPECT_FALSE(May(rules, kAlice, Get(in("pay/ann"))));
    EXPECT_FALSE(May(rules, kAlice, Get(in("pay/open/a"))));
    EXPECT_TRUE(May(rules, kBob, Get(in("pay/ann"))));
    EXPECT_TRUE(May(rules, kAlice, Get(in("conf/a"))));
    EXPECT_FALSE(May(rules, kAlice, Put(in("conf/a"))));
    EXPECT_TRUE(May(rules, kAlice, Put(in("other"))));
    for (const char* name : {"", "p", "pay/", "pay/a"}) EXPECT_FALSE(MayScan(rules, in(name)));
    for (const char* name : {"c", "conf/", "other"}) EXPECT_TRUE(MayScan(rules, in(name)));
  }
  EXPECT_FALSE(MayScan(rules, kReservedPrefix));
  EXPECT_FALSE(MayScan(rules, "k"));
}

TEST(RulesTest, InOtherDatabasesAPrefixRuleGrantsNothing) {
  for (const char* prefix : {"pay/", "k", "kvd-"}) {
    const Rules rules = Held({{kAlice.uri, {Permission::kRead}, prefix}});
    EXPECT_TRUE(May(rules, kAlice, Get(std::string(prefix) + "x")));
    EXPECT_FALSE(May(rules, kAlice, Get(KeyInDatabase(1, prefix)))) << prefix;
    EXPECT_FALSE(MayScan(rules, KeyInDatabase(1, prefix))) << prefix;
    EXPECT_FALSE(MayScan(rules, "kvd-")) << prefix;
  }
}

TEST(RulesTest, AGrantOfThePrefixInADatabaseOverridesTheLimitInEitherOrder) {
  const config::AuthRule limit{kAlice.uri, {}, "pay/"};
  const config::AuthRule grant{kAlice.uri, {Permission::kRead}, KeyInDatabase(1, "pay/")};
  const config::AuthRule rest{"*", {Permission::kRead}, ""};
  for (const Rules& rules : {Held({limit, grant, rest}), Held({grant, limit, rest})}) {
    EXPECT_TRUE(May(rules, kAlice, Get(KeyInDatabase(1, "pay/ann"))));
    EXPECT_TRUE(MayScan(rules, DatabasePrefix(1)));
    EXPECT_FALSE(MayScan(rules, DatabasePrefix(2)));
  }
  for (const config::AuthRule& wider :
       {config::AuthRule{"*", grant.allow, grant.prefix},
        config::AuthRule{kAlice.uri, grant.allow, DatabasePrefix(1)}}) {
    EXPECT_FALSE(May(Held({limit, wider}), kAlice, Get(KeyInDatabase(1, "pay/ann"))));
  }
}

TEST(RulesTest, ADenialNamesTheGrantThatIsMissing) {
  const Rules rules = Held({{kAlice.uri, {Permission::kRead}, "conf/"}});
  const auto said = [&](const AccessRequest& request) {
    return rules.WhyNot(kAlice, request).value_or(Refusal()).message;
  };
  EXPECT_THAT(said(Put("conf/a")),
              EndsWith("kvctl access grant client/alice read,write --prefix 'conf/a'"));
  EXPECT_THAT(said(Get(KeyInDatabase(3, "a"))), EndsWith(" read --prefix 'a' --db 3"));
  EXPECT_THAT(said(Get("a'; rm x\n")), EndsWith(" read --prefix PREFIX"));
}

TEST(RulesTest, TheAdvisedGrantTakesNoRightAway) {
  EXPECT_TRUE(MayScan(Held({{kAlice.uri, {Permission::kRead, Permission::kWrite}, "conf/a"},
                            {kAlice.uri, {Permission::kRead}, "conf/"}}),
                      "conf/"));
  const KeyRange all;
  const auto refusal = Held({{kAlice.uri, {Permission::kWrite, Permission::kAdmin}, ""}})
                           .WhyNot(kAlice, {.what = "scan", .needs = kRead, .range = &all});
  EXPECT_THAT(refusal.value_or(Refusal()).message, EndsWith(" read,write,admin --all-keys"));
}

TEST(RulesTest, InAnOlderClusterWithoutRulesClientsReadAndWriteAdminsDoAllAndNodesNothing) {
  const Rules none = WithoutAnyRule(ClientDefault::kAllKeys);
  EXPECT_TRUE(May(none, kAlice, Get("k")));
  EXPECT_TRUE(May(none, kAlice, Put("k")));
  EXPECT_TRUE(May(none, kAlice, kLook));
  EXPECT_FALSE(May(none, kAlice, kLeave));
  EXPECT_TRUE(May(none, kBob, Put("k")));
  EXPECT_TRUE(May(none, kBob, kLeave));
  for (const Identity& who : {kNode, kMallory}) {
    EXPECT_FALSE(May(none, who, Get("k")));
    EXPECT_FALSE(May(none, who, kLook));
    EXPECT_FALSE(May(none, who, kLeave));
  }
}

TEST(RulesTest, OnceThereIsARuleWhatNoneFitsIsDenied) {
  const Rules rules({{"kvd://demo/client/alice", {Permission::kRead}, ""}}, kPrefix);
  EXPECT_TRUE(May(rules, kAlice, Get("k")));
  EXPECT_FALSE(May(rules, kAlice, Put("k")));
  EXPECT_FALSE(May(rules, kBob, Get("k")));
  EXPECT_FALSE(May(rules, kNode, kLeave));
}

TEST(RulesTest, ARangeNeedsOneRuleForAllOfItAndNoEarlierDenialOfAPart) {
  const Rules rules({{"kvd://demo/client/alice", {}, "app/secret/"},
                     {"*", {Permission::kRead}, "app/"},
                     {"*", {}, "app/later/"}},
                    kPrefix);
  const auto may_scan = [&](const Identity& who, const KeyRange& range) {
    return May(rules, who, {.what = "scan", .needs = kRead, .range = &range});
  };
  EXPECT_TRUE(may_scan(kBob, KeyRange::OfPrefix("app/")));
  EXPECT_FALSE(may_scan(kBob, KeyRange::OfPrefix("app")));
  EXPECT_FALSE(may_scan(kBob, {"app/", ""}));
  EXPECT_FALSE(may_scan(kBob, {}));
  EXPECT_TRUE(may_scan(kAlice, {"app/", "app/secret/"}));
  EXPECT_FALSE(may_scan(kAlice, {"app/", "app/secret/a"}));
  EXPECT_FALSE(may_scan(kAlice, {"app/secret/z", "app/z"}));
  EXPECT_FALSE(may_scan(kAlice, KeyRange::OfPrefix("app/")));
  EXPECT_FALSE(may_scan(kAlice, KeyRange::OfPrefix("app/secret/a")));
}

TEST(RulesTest, TheFirstRuleThatFitsDecides) {
  const Rules rules({{"kvd://demo/client/alice", {Permission::kRead}, "app/secret/"},
                     {"kvd://demo/client/*", {Permission::kRead, Permission::kWrite}, "app/"}},
                    kPrefix);
  EXPECT_TRUE(May(rules, kAlice, Put("app/x")));
  EXPECT_FALSE(May(rules, kAlice, Put("app/secret/x")));
  EXPECT_TRUE(May(rules, kAlice, Get("app/secret/x")));
  EXPECT_TRUE(May(rules, Who("kvd://demo/client/carol"), Put("app/secret/x")));
  EXPECT_FALSE(May(rules, kAlice, Get("app")));
  EXPECT_FALSE(May(rules, kAlice, Get("other")));
}

TEST(RulesTest, APatternEndsInAStarOrIsWhole) {
  const Rules rules({{"kvd://demo/client/al*", {Permission::kRead}, ""},
                     {"kvd://demo/client/bo", {Permission::kRead}, ""}},
                    kPrefix);
  EXPECT_TRUE(May(rules, kAlice, Get("k")));
  EXPECT_FALSE(May(rules, Who("kvd://demo/client/bob"), Get("k")));
  EXPECT_FALSE(May(rules, Who("kvd://prod/client/alice"), Get("k")));
}

TEST(RulesTest, AnIdentityOfAnotherAuthoritysMakingCanBeGivenRights) {
  const Rules rules({{"spiffe://elsewhere/*", {Permission::kRead}, ""}}, kPrefix);
  EXPECT_TRUE(May(rules, kMallory, Get("k")));
  EXPECT_FALSE(May(rules, kMallory, Put("k")));
}

TEST(RulesTest, AStarIsForEverybodyOfTheClusterAndOfWhatIsNamed) {
  for (const char* everybody : {"*", "kvd://*", "spiffe://*"}) {
    const Rules rules({{everybody, {Permission::kRead}, ""}}, kPrefix);
    EXPECT_EQ(May(rules, kAlice, Get("k")), std::string(everybody) != "spiffe://*");
    EXPECT_FALSE(May(rules, kMallory, Get("k"))) << everybody;
    EXPECT_FALSE(May(rules, kMallory, kLook)) << everybody;
    EXPECT_FALSE(May(rules, Identity(), Get("k"))) << everybody;
  }
}

TEST(RulesTest, ARuleThatAllowsNothingTakesARightFromWhomALaterOneFits) {
  const Rules rules({{"kvd://demo/client/alice", {}, "app/"},
                     {"kvd://demo/admin/bob", {}, ""},
                     {"*", {Permission::kRead, Permission::kAdmin}, ""}},
                    kPrefix);
  EXPECT_FALSE(May(rules, kAlice, Get("app/k")));
  EXPECT_TRUE(May(rules, kAlice, Get("k")));
  EXPECT_TRUE(May(rules, kAlice, kLook));
  for (const AccessRequest& request : {Get("k"), kLeave, kLook})
    EXPECT_FALSE(May(rules, kBob, request));
  EXPECT_EQ(rules.Name(rules.RightsFor(kBob, kLook)), "auth.rules[1]");
}

TEST(RulesTest, ARuleWithAPrefixGivesNoRightsOverTheCluster) {
  const Rules rules({{"kvd://demo/admin/*", {Permission::kAdmin}, "app/"}}, kPrefix);
  EXPECT_FALSE(May(rules, kBob, kLeave));
  EXPECT_TRUE(May(rules, kBob, kLook));
}

TEST(RulesTest, EveryRightThatIsNeededMustBeThere) {
  const Rules rules({{"*", {Permission::kWrite}, ""}}, kPrefix);
  EXPECT_TRUE(May(rules, kAlice, Put("k")));
  EXPECT_FALSE(May(rules, kAlice, {"increment", kBoth, "k"}));
}

TEST(RulesTest, ARefusalNamesWhoAndWhatIsNeeded) {
  const Rules none({}, kPrefix);
  const auto refusal = none.WhyNot(kAlice, kLeave);
  ASSERT_TRUE(refusal);
  EXPECT_EQ(refusal->reason, Reason::kPermissionDenied);
  EXPECT_EQ(refusal->message, "permission denied: client 'alice' may not leave (needs admin)");
  EXPECT_EQ(refusal->metadata.at("identity"), "kvd://demo/client/alice");
  EXPECT_EQ(refusal->metadata.at("needs"), "admin");
  const Rules nothing({{"x", {Permission::kRead}, ""}}, kPrefix);
  EXPECT_EQ(nothing.WhyNot(kAlice, {"increment", kBoth, "a\n"})->message,
            "permission denied: client 'alice' may not increment \"a\\n\" (needs read and write)");
}

TEST(RulesTest, WhoIsNobodyIsToldWhatACertificateNeeds) {
  const auto refusal = Rules({}, kPrefix).WhyNot(kMallory, Get("k"));
  ASSERT_TRUE(refusal);
  EXPECT_EQ(refusal->reason, Reason::kUnauthenticated);
  EXPECT_THAT(refusal->message, HasSubstr("URI:kvd://demo/client/NAME"));
}

TEST(RulesTest, WhoIsNamedByARuleIsSomebody) {
  const Rules rules({{"spiffe://elsewhere/mallory", {Permission::kRead}, ""}}, kPrefix);
  EXPECT_EQ(rules.WhyNot(kMallory, Put("k"))->reason, Reason::kPermissionDenied);
}

}  // namespace
}  // namespace kvd::security
