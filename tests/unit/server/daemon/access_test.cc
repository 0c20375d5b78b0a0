// The rules of the manual's example, and what they come to for each of those it names.

#include "server/daemon/setup/access.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kvd::daemon {
namespace {

using config::Permission;

config::ClusterFile File() {
  config::ClusterFile file;
  file.cluster.name = "demo";
  file.tls.mode = config::TlsMode::kMutual;
  file.auth.rules = {
      {"kvd://demo/client/billing", {Permission::kRead, Permission::kWrite}, "billing/"},
      {"kvd://demo/client/reports-*", {Permission::kRead}, ""},
      {"kvd://demo/admin/*", {Permission::kRead, Permission::kWrite, Permission::kAdmin}, ""}};
  return file;
}

TEST(AccessTest, EverySortOfKeysIsJudgedAndTheCluster) {
  EXPECT_EQ(DescribeAccess(File(), "client/billing", {}),
            "client 'billing':\n"
            "  keys that begin with \"billing/\"  read and write  auth.rules[0]\n"
            "  all other keys                   nothing         no rule fits\n"
            "  the cluster                      see             auth.rules[0]\n");
  EXPECT_EQ(DescribeAccess(File(), "kvd://demo/admin/alice", {}),
            "admin 'alice':\n"
            "  keys that begin with \"billing/\"  read and write  auth.rules[2]\n"
            "  all other keys                   read and write  auth.rules[2]\n"
            "  the cluster                      see and change  auth.rules[2]\n");
}

TEST(AccessTest, OneKeyIsJudgedAlone) {
  EXPECT_EQ(DescribeAccess(File(), "client/reports-1", "billing/7"),
            "client 'reports-1':\n"
            "  \"billing/7\"  read            auth.rules[1]\n");
  EXPECT_EQ(DescribeAccess(File(), "spiffe://example.org/x", "k"),
            "'spiffe://example.org/x':\n"
            "  \"k\"  nothing         no rule fits\n");
}

TEST(AccessTest, RevocationsAndLimitsInOtherDatabasesAreShown) {
  config::ClusterFile file = File();
  file.auth.rules.insert(file.auth.rules.begin(), {"*", {}, "pay/"});
  EXPECT_THAT(DescribeAccess(file, "client/reports-1", {}),
              ::testing::ContainsRegex("\"pay/\" in other databases +nothing +auth.rules.0"));
  file.auth.revoked = {"kvd://demo/client/billing"};
  EXPECT_THAT(DescribeAccess(file, "client/billing", "billing/7"),
              ::testing::ContainsRegex("nothing +revoked"));
}

TEST(AccessTest, WithoutRulesAClientHasNothingUnlessItsClusterIsOlder) {
  config::ClusterFile file = File();
  file.auth.rules.clear();
  EXPECT_EQ(DescribeAccess(file, "client/x", {}),
            "client 'x':\n"
            "  all keys     nothing         there are no rules\n"
            "  the cluster  nothing         there are no rules\n");
  EXPECT_THAT(DescribeWhatFileOmits(file), ::testing::HasSubstr("founded before kvd 0.14"));
  EXPECT_EQ(DescribeAccess(file, "node/n1", "k"),
            "node 'n1':\n"
            "  \"k\"  nothing         there are no rules\n");
}

TEST(AccessTest, WhereClientsNeedNoCertificateRulesMeanNothing) {
  config::ClusterFile file = File();
  file.tls.mode = config::TlsMode::kServer;
  EXPECT_EQ(DescribeAccess(file, "client/x", {}),
            "tls.mode is server: whoever reaches the port may do everything\n");
}

}  // namespace
}  // namespace kvd::daemon
