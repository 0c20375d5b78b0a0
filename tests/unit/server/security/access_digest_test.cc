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
  EXPECT_EQ(DigestOfRules(mutual, {{"*", {kRead, kWrite}, ""}}),
            DigestOfRules(mutual, {{"*", {kWrite, kRead, kWrite}, ""}}));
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
  std::set<uint64_t> digests = {0, DigestOfRules(config::TlsMode::kServer, {})};
  for (const auto& rules : all) digests.insert(DigestOfRules(config::TlsMode::kMutual, rules));
  EXPECT_EQ(digests.size(), all.size() + 2);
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
  EXPECT_EQ(DigestOfRules(config::TlsMode::kMutual, {{"*", {config::Permission::kRead}, "p"}}),
            17817547083352655663U);
  EXPECT_EQ(DigestOfUsers({{"a", "1"}}), 10770869497042469777U);
}

}  // namespace
}  // namespace kvd::security
