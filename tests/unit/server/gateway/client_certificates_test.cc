// A node with room for three certificates of clients. Times are in days.

#include "server/gateway/client_certificates.h"

#include <gtest/gtest.h>

#include <string>

namespace kvd::gateway {
namespace {

class ClientCertificatesTest : public ::testing::Test {
 protected:
  static std::chrono::sys_seconds Day(int day) {
    return std::chrono::sys_days(std::chrono::days(day));
  }

  void Use(const std::string& uri, int expires, int today, int issued = 0) {
    seen_.OnUse({security::Identity{.uri = uri}, {Day(issued), Day(expires)}}, Day(today));
  }

  std::string ExpiringOn(int today) {
    const security::Rules rules(file_);
    std::string names;
    for (const auto& each : seen_.Expiring(rules, Day(today))) names += each.name;
    return names;
  }

  security::FileAccess file_;
  ClientCertificates seen_{3};
};

TEST_F(ClientCertificatesTest, AWarningLastsFromTwoWeeksBeforeTheExpiryToADayAfterIt) {
  Use("a", 365, 1);
  EXPECT_EQ(ExpiringOn(350), "");
  EXPECT_EQ(ExpiringOn(351), "a");
  EXPECT_EQ(ExpiringOn(366), "a");
  EXPECT_EQ(ExpiringOn(367), "");
}

TEST_F(ClientCertificatesTest, ARenewalEndsTheWarningUnlessTheOldCertificateStaysInUse) {
  Use("a", 365, 360);
  Use("b", 365, 360);
  Use("b", 700, 360);
  EXPECT_EQ(ExpiringOn(360), "a");
  Use("b", 365, 360);
  Use("b", 700, 360);
  EXPECT_EQ(ExpiringOn(360), "ab");
  Use("b", 700, 361);
  EXPECT_EQ(ExpiringOn(361), "a");
}

TEST_F(ClientCertificatesTest, RevokedAndShortLivedCertificatesGetNoWarning) {
  Use("a", 365, 364);
  Use("b", 365, 364, /*issued=*/364);
  Use("c", 365, 364);
  file_.auth.revoked.emplace_back("a");
  EXPECT_EQ(ExpiringOn(365), "c");
}

TEST_F(ClientCertificatesTest, AFullNodeKeepsThoseThatExpireFirst) {
  Use("a", 362, 1);
  Use("b", 365, 1);
  Use("c", 363, 1);
  Use("d", 364, 1);
  EXPECT_EQ(ExpiringOn(360), "acd");
}

}  // namespace
}  // namespace kvd::gateway
