// Settings that mean the same have one digest, and all others differ.

#include "server/security/access_digest.h"

#include <gtest/gtest.h>

#include <set>
#include <vector>

namespace kvd::security {
namespace {

TEST(AccessDigestTest, TheOrderOfRightsAndOfUsersDoesNotCount) {
  using enum config::Permission;
  const auto mutual = config::TlsMode::kMutual;
  EXPECT_EQ(DigestOfRules(mutual, "kvd://a/", {{"*", {kRead, kWrite}, ""}}),
            DigestOfRules(mutual, "kvd://a/", {{"*", {kWrite, kRead, kWrite}, ""}}));
  EXPECT_EQ(DigestOfUsers({{"a", "1"}, {"b", "2"}}), DigestOfUsers({{"b", "2"}, {"a", "1"}}));
}

TEST(AccessDigestTest, EveryPartOfARuleAndTheOrderOfRulesCount) {
  using enum config::Permission;
  const config::AuthRule deny{"ab", {}, ""};
  const config::AuthRule allow{"ab", {kRead}, ""};
  const std::vector<std::vector<config::AuthRule>> all = {{},
                                                          {deny},
                                                          {allow},
                                                          {deny, allow},
                                                          {allow, deny},
                                                          {{"a", {}, "b"}},
                                                          {{"ab", {}, "b"}},
                                                          {{"ab", {kWrite}, ""}}};
  std::set<uint64_t> digests = {0, DigestOfRules(config::TlsMode::kServer, "kvd://a/", {})};
  for (const auto& rules : all)
    digests.insert(DigestOfRules(config::TlsMode::kMutual, "kvd://a/", rules));
  EXPECT_EQ(digests.size(), all.size() + 2);
}

TEST(AccessDigestTest, TheUriPrefixCountsWhereItGivesRights) {
  using enum config::TlsMode;
  EXPECT_NE(DigestOfRules(kMutual, "kvd://a/", {}), DigestOfRules(kMutual, "kvd://b/", {}));
  EXPECT_EQ(DigestOfRules(kServer, "kvd://a/", {}), DigestOfRules(kServer, "kvd://b/", {}));
}

TEST(AccessDigestTest, EveryPartOfAUserCounts) {
  const std::set<uint64_t> digests = {0,
                                      DigestOfUsers({}),
                                      DigestOfUsers({{"a", "1"}}),
                                      DigestOfUsers({{"b", "1"}}),
                                      DigestOfUsers({{"a", "2"}}),
                                      DigestOfUsers({{"a", "1", config::IdentityRole::kAdmin}})};
  EXPECT_EQ(digests.size(), 6U);
}

// Another value would make nodes of two releases differ.
TEST(AccessDigestTest, TheDigestsAreTheSameInEveryRelease) {
  EXPECT_EQ(DigestOfRules(config::TlsMode::kMutual, "kvd://a/",
                          {{"*", {config::Permission::kRead}, "p"}}),
            6214931944405090854U);
  EXPECT_EQ(DigestOfUsers({{"a", "1"}}), 10770869497042469777U);
}

}  // namespace
}  // namespace kvd::security
