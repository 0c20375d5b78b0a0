// A policy that the cluster holds: what it allows beside a node's file, who may change it, and how
// it is stored.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "config/parse.h"
#include "config/print.h"
#include "server/security/access_digest.h"
#include "server/security/policy_change.h"
#include "server/security/policy_record.h"

namespace kvd::security {
namespace {

using config::AccessPolicy;
using config::Permission;
using ::testing::HasSubstr;

class PolicyTest : public ::testing::Test {
 protected:
  static Identity Holder(const std::string& name, uint8_t key) {
    Identity who = IdentityOf({"kvd://demo/" + name}, "kvd://demo/");
    who.key.fill(key);
    return who;
  }

  [[nodiscard]] bool May(const Identity& who, Permission right) const {
    return !Rules(file_, held_).WhyNot(who, {"", std::vector{right}});
  }

  [[nodiscard]] std::string WhyNotChangeTo(const AccessPolicy& after) const {
    return RefuseChange(Rules(file_, held_), Rules(file_, after), root_)
        .value_or(Refusal())
        .message;
  }

  FileAccess file_{.uri_prefix = "kvd://demo/"};
  AccessPolicy held_;
  const Identity root_ = Holder("admin/root", 0xaa);
  const std::string root_key_ = "sha256:" + std::string(64, 'a');
  const config::AuthRule everything_{
      "*", {Permission::kRead, Permission::kWrite, Permission::kAdmin}, ""};
};

TEST_F(PolicyTest, ARevokedKeyLeavesOtherKeysOfItsIdentityAlone) {
  for (std::vector<std::string>* revoked : {&held_.revoked, &file_.auth.revoked}) {
    *revoked = {root_key_};
    EXPECT_FALSE(May(root_, Permission::kRead));
    EXPECT_TRUE(May(Holder("admin/root", 1), Permission::kRead));
    *revoked = {root_.uri};
    EXPECT_FALSE(May(Holder("admin/root", 1), Permission::kRead));
    revoked->clear();
  }
}

TEST_F(PolicyTest, AdoptingAFileWithoutRulesChangesNobodysRights) {
  AccessPolicy adopted = Rules(file_).policy();
  adopted.is_adopted = true;
  for (const char* name : {"admin/a", "client/c", "node/n", "other/o"}) {
    for (const auto& right : config::kPermissions) {
      held_ = {};
      const bool before = May(Holder(name, 1), right.value);
      held_ = adopted;
      EXPECT_EQ(May(Holder(name, 1), right.value), before) << name << " " << right.name;
    }
  }
}

TEST_F(PolicyTest, AfterAdoptionTheFileIsIgnoredAndNoRulesDenyAll) {
  file_.auth.rules = {everything_};
  EXPECT_FALSE(IgnoresFile(Rules(file_, held_)));
  held_.is_adopted = true;
  EXPECT_FALSE(May(root_, Permission::kRead));
  EXPECT_TRUE(IgnoresFile(Rules(file_, held_)));
}

TEST_F(PolicyTest, APasswordCountsOnlyWhileThePolicyHasIt) {
  held_ = {true, {everything_}, {{"u", "old"}}};
  const Identity user = IdentityOfUser(held_.users[0], file_.uri_prefix);
  EXPECT_TRUE(May(user, Permission::kWrite));
  held_.users[0].password_sha256 = "new";
  EXPECT_FALSE(May(user, Permission::kWrite));
}

TEST_F(PolicyTest, TheEmergencyAdminGetsInUnlessItsKeyIsRevokedAndGetsNoKeys) {
  held_ = {.is_adopted = true, .revoked = {root_.uri}};
  file_.auth.emergency_admin = root_.uri;
  EXPECT_TRUE(May(root_, Permission::kAdmin));
  EXPECT_FALSE(May(root_, Permission::kRead));
  held_.revoked = {root_key_};
  EXPECT_FALSE(May(root_, Permission::kAdmin));
}

TEST_F(PolicyTest, AnAdminCannotLockItselfOut) {
  for (const AccessPolicy& after :
       {AccessPolicy{.revoked = {root_.uri}}, AccessPolicy{.revoked = {root_key_}},
        AccessPolicy{.is_adopted = true}}) {
    EXPECT_THAT(WhyNotChangeTo(after), HasSubstr("would lose the right admin"));
  }
  EXPECT_EQ(WhyNotChangeTo({.revoked = {"kvd://demo/admin/other"}}), "");
}

TEST_F(PolicyTest, AChangeThatWouldNotDoWhatItSaysIsRefused) {
  file_.auth.emergency_admin = "kvd://demo/admin/rescue";
  EXPECT_THAT(WhyNotChangeTo({.revoked = {"kvd://demo/admin/rescue"}}), HasSubstr("emergency"));
  EXPECT_THAT(WhyNotChangeTo({.revoked = {"kvd://demo/node/n1"}}), HasSubstr("new authority"));
  EXPECT_THAT(WhyNotChangeTo({.revoked = {"kvd://dmeo/client/a"}}), HasSubstr("nobody"));
  const AccessPolicy idle{true, {{"kvd://demo/clinet/a", {}, ""}, everything_}};
  EXPECT_THAT(WhyNotChangeTo(idle), HasSubstr("nobody"));
  file_.auth.rules = idle.rules;
  EXPECT_EQ(WhyNotChangeTo(idle), "");
  held_ = idle;
  EXPECT_THAT(WhyNotChangeTo({}), HasSubstr("back to the files"));
}

TEST_F(PolicyTest, TheRecordIsTheSameInEveryReleaseAndRefusedIfCut) {
  using namespace std::string_literals;
  held_ = {true,
           {{"*", {Permission::kRead, Permission::kAdmin}, "p"}},
           {{"u", "h", IdentityRole::kAdmin}},
           {"r"}};
  const std::string record =
      "\1\1"
      "\1\0\0\0\1\0\0\0r"
      "\1\0\0\0\1\0\0\0*\1\0\0\0p\5"
      "\1\0\0\0\1\0\0\0u\1\0\0\0h\1"s;
  EXPECT_EQ(EncodePolicy(held_), record);
  EXPECT_EQ(DecodePolicy(record), held_);
  for (size_t size = 1; size < record.size(); ++size)
    EXPECT_FALSE(DecodePolicy(record.substr(0, size)));
}

TEST_F(PolicyTest, APrintedPolicyIsParsedAsItWas) {
  held_ = {true,
           {{"*", {}, "\"\\ #\xc3\xa4: "}, everything_},
           {{"true", std::string(64, '1')}},
           {root_key_, root_.uri}};
  EXPECT_EQ(config::ParsePolicy(config::PrintPolicy(held_)).policy, held_);
  for (const char* text : {"", "users: []", "{rules: [], revoked: [sha256:ab]}",
                           "{rules: [], revoked: ['kvd://demo/client/*']}"}) {
    EXPECT_FALSE(config::ParsePolicy(text).policy) << text;
  }
}

TEST_F(PolicyTest, AFileMayNameOnlyIdentitiesThatCanExist) {
  const auto parse = [](const std::string& mode, const std::string& auth) {
    return config::Parse(
               "version: 1\ncluster: {name: demo}\n"
               "nodes: [{name: n1, address: '127.0.0.1:1', data_dir: d}]\n"
               "tls: {ca_file: a, cert_file: c, key_file: k, mode: " +
               mode + "}\nauth: {" + auth + "}")
        .file;
  };
  for (const char* auth :
       {"revoked: ['kvd://demo/client/a']", "emergency_admin: 'kvd://demo/admin/a'"}) {
    const auto file = parse("mutual", auth);
    ASSERT_TRUE(file) << auth;
    EXPECT_EQ(config::Parse(config::PrintClusterWide(*file)).file, file);
    EXPECT_FALSE(parse("server", auth)) << auth;
  }
  for (const char* auth : {"revoked: [client/a]", "revoked: ['kvd://dmeo/client/a']",
                           "revoked: 'kvd://demo/client/a'", "emergency_admin: '*'"}) {
    EXPECT_FALSE(parse("mutual", auth)) << auth;
  }
}

}  // namespace
}  // namespace kvd::security
