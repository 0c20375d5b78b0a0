// The certificate of n1, as SECURITY.md makes it, and what can be wrong with it.

#include "server/security/certificates.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>

#include "server/security/identity_cache.h"
#include "tests/support/authority.h"
#include "tests/support/files.h"

namespace kvd::security {
namespace {

using std::chrono::days;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::StartsWith;

std::chrono::sys_seconds Now() {
  return std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
}

class CertificatesTest : public ::testing::Test {
 protected:
  CertificatesTest() { ours_.Issue("node", "n1", "IP:127.0.0.1 DNS:kv1.example.net"); }

  [[nodiscard]] CertificateFiles Files() const {
    return {ours_.ca(), ours_.certificate("n1"), ours_.key("n1")};
  }

  // Why the files will not do; the file named comes first.
  [[nodiscard]] static std::string Wrong(const CertificateFiles& files, days later = days(0),
                                         StatusCode code = StatusCode::kFailedPrecondition) {
    const auto read = ReadCertificates(files, "kvd://demo/node/n1", Now() + later);
    EXPECT_EQ(read.status().code(), code);
    return Message(read.status());
  }

  const testing::TempFolder folder_;
  const testing::Authority ours_{folder_.path() / "ours"};
};

TEST_F(CertificatesTest, WhatTheDocumentationMakesIsGood) {
  const auto read = ReadCertificates(Files(), "kvd://demo/node/n1", Now());
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_THAT(read->key, HasSubstr("PRIVATE KEY"));
  EXPECT_GT(read->expires, Now() + days(364));
  EXPECT_LT(read->expires, Now() + days(366));
  for (const char* host : {"127.0.0.1", "kv1.example.net"}) EXPECT_TRUE(IsValidFor(*read, host));
  for (const char* host : {"127.0.0.2", "kv2.example.net", ""}) {
    EXPECT_FALSE(IsValidFor(*read, host)) << host;
  }
}

TEST_F(CertificatesTest, AnAuthorityExpiresSoonInItsLastNinetyDays) {
  const auto read = ReadCertificates(Files(), "kvd://demo/node/n1", Now());
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_TRUE(ExpiringAuthorities(*read, Now() + days(3650 - 91)).empty());
  const auto expiring = ExpiringAuthorities(*read, Now() + days(3650 - 89));
  ASSERT_EQ(expiring.size(), 1U);
  EXPECT_EQ(expiring[0].name, "/CN=kvd demo");
}

TEST_F(CertificatesTest, TheCacheReportsACertificateInUseOnceAMinute) {
  int uses = 0;
  IdentityCache cache("kvd://demo/", [&](const auto&, auto) { ++uses; });
  const std::string pem = testing::ReadWholeFile(ours_.certificate("n1"));
  const auto start = Now();
  for (const int second : {0, 1, 59, 60, 61}) {
    EXPECT_EQ(cache.Of(pem, start + std::chrono::seconds(second)).name, "n1");
  }
  EXPECT_EQ(cache.Of("no certificate", start).uri, "");
  EXPECT_EQ(uses, 2);
}

TEST_F(CertificatesTest, AMissingFileIsNamedWithItsKey) {
  CertificateFiles files = Files();
  files.authorities = "/no/ca.pem";
  EXPECT_THAT(Wrong(files), StartsWith("tls.ca_file: /no/ca.pem: No such file"));
  files = Files();
  files.key = "/no/n1.key";
  EXPECT_THAT(Wrong(files), StartsWith("tls.key_file: /no/n1.key: No such file"));
}

TEST_F(CertificatesTest, AKeyThatOthersCanReadIsRefused) {
  using std::filesystem::perms;
  std::filesystem::permissions(ours_.key("n1"), perms(0644));
  EXPECT_THAT(Wrong(Files(), days(0), StatusCode::kPermissionDenied),
              AllOf(StartsWith("tls.key_file: " + ours_.key("n1")), HasSubstr("mode 0644"),
                    HasSubstr("chmod 600")));
  std::filesystem::permissions(ours_.key("n1"), perms(0640));
  EXPECT_TRUE(ReadCertificates(Files(), "kvd://demo/node/n1", Now()).ok());
}

TEST_F(CertificatesTest, WhatIsNoCertificateOrNoKeyIsSaid) {
  const std::string good = testing::ReadWholeFile(ours_.certificate("n1"));
  for (const std::string& text :
       {std::string(), std::string("hello\n"), good.substr(0, 200), std::string(1000, '\0')}) {
    testing::WriteWholeFile(ours_.certificate("n1"), text);
    EXPECT_THAT(Wrong(Files()), StartsWith("tls.cert_file: "));
  }
  testing::WriteWholeFile(ours_.certificate("n1"), good);
  testing::WriteWholeFile(ours_.key("n1"), good);
  EXPECT_THAT(Wrong(Files()), HasSubstr("no private key"));
}

TEST_F(CertificatesTest, TheKeyOfAnotherCertificateIsRefused) {
  ours_.Issue("node", "n2");
  CertificateFiles files = Files();
  files.key = ours_.key("n2");
  EXPECT_THAT(Wrong(files), AllOf(StartsWith("tls.key_file: " + ours_.key("n2")),
                                  HasSubstr("of another certificate")));
}

TEST_F(CertificatesTest, ACertificateOfAnotherAuthorityIsRefused) {
  const testing::Authority theirs(folder_.path() / "theirs");
  CertificateFiles files = Files();
  files.authorities = theirs.ca();
  EXPECT_THAT(Wrong(files), AllOf(StartsWith("tls.cert_file: "), HasSubstr(theirs.ca())));
}

TEST_F(CertificatesTest, OneThatIsNotValidNowSaysSince) {
  EXPECT_THAT(Wrong(Files(), days(366)), HasSubstr("expired at "));
  EXPECT_THAT(Wrong(Files(), days(-1), StatusCode::kUnavailable), HasSubstr("valid only from "));
}

TEST_F(CertificatesTest, ACertificateOfSomebodyElseIsRefused) {
  ours_.Issue("client", "n1");
  EXPECT_THAT(Wrong(Files()), HasSubstr("must be URI:kvd://demo/node/n1"));
  ours_.Issue("node", "n2");
  EXPECT_THAT(Wrong({ours_.ca(), ours_.certificate("n2"), ours_.key("n2")}),
              HasSubstr("must be URI:kvd://demo/node/n1"));
}

TEST(FormatTimeTest, IsForPeople) {
  EXPECT_EQ(FormatTime(std::chrono::sys_seconds(std::chrono::seconds(1'772'366'459))),
            "2026-03-01 12:00 UTC");
}

}  // namespace
}  // namespace kvd::security
