// A node's certificate is replaced while it runs. The watch is asked to look as its thread would,
// once a second; the test says what time it is.

#include "server/daemon/setup/certificates.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <vector>

#include "tests/support/authority.h"
#include "tests/support/files.h"

namespace kvd::daemon {
namespace {

using std::chrono::days;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

std::chrono::sys_seconds Now() {
  return std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
}

class CertificateWatchTest : public ::testing::Test {
 protected:
  class Lines final : public Logger {
   public:
    void Write(const LogLine& line) override { lines.push_back(line.message); }
    std::vector<std::string> lines;
  };

  CertificateWatchTest() {
    authority_.Issue("node", "n1");
    const auto read = security::ReadCertificates(files_, kUri, Now());
    EXPECT_TRUE(read.ok()) << read.status();
    watch_.emplace(
        CertificateWatch::Options{.files = files_,
                                  .uri = kUri,
                                  .in_effect = *read,
                                  .use = [this](const auto& used) { used_.push_back(used); }},
        log_);
    LookTwice();
  }

  void LookTwice(days later = days(0)) {
    watch_->Look(Now() + later);
    watch_->Look(Now() + later);
  }

  [[nodiscard]] std::string FileOf(const std::string& path) const {
    return testing::ReadWholeFile(path);
  }

  static constexpr char kUri[] = "kvd://demo/node/n1";
  const testing::TempFolder folder_;
  const testing::Authority authority_{folder_.path() / "authority"};
  const security::CertificateFiles files_{authority_.ca(), authority_.certificate("n1"),
                                          authority_.key("n1")};
  Lines log_;
  std::vector<security::Certificates> used_;
  std::optional<CertificateWatch> watch_;
};

TEST_F(CertificateWatchTest, WhatIsAsItWasIsNotTalkedAbout) {
  LookTwice();
  EXPECT_THAT(used_, IsEmpty());
  EXPECT_THAT(log_.lines, IsEmpty());
}

TEST_F(CertificateWatchTest, ANewOneIsUsedOnceItsFilesAreAtRest) {
  authority_.Issue("node", "n1");
  watch_->Look(Now());
  EXPECT_THAT(used_, IsEmpty());
  watch_->Look(Now());
  ASSERT_THAT(used_, SizeIs(1));
  EXPECT_EQ(used_.front().chain, FileOf(files_.certificate));
  EXPECT_THAT(log_.lines, ElementsAre("new certificate in use"));
  LookTwice();
  EXPECT_THAT(used_, SizeIs(1));
}

TEST_F(CertificateWatchTest, ABrokenOneIsSaidOnceAndNotUsed) {
  const std::string good = FileOf(files_.certificate);
  testing::WriteWholeFile(files_.certificate, "nonsense");
  LookTwice();
  LookTwice();
  EXPECT_THAT(used_, IsEmpty());
  EXPECT_THAT(log_.lines, ElementsAre(HasSubstr("the old one stays: tls.cert_file: ")));
  testing::WriteWholeFile(files_.certificate, good);
  LookTwice();
  EXPECT_THAT(used_, IsEmpty());
  EXPECT_THAT(log_.lines.back(), HasSubstr("whole again"));
  authority_.Issue("node", "n1");
  LookTwice();
  EXPECT_THAT(used_, SizeIs(1));
}

TEST_F(CertificateWatchTest, OneThatIsNotValidYetIsUsedOnceItIs) {
  authority_.Issue("node", "n1");
  LookTwice(days(-30));
  EXPECT_THAT(used_, IsEmpty());
  watch_->Look(Now());
  EXPECT_THAT(used_, SizeIs(1));
}

TEST_F(CertificateWatchTest, OtherFilesMayBeNamed) {
  authority_.Issue("node", "n1b");  // Not this node's.
  watch_->SetFiles({files_.authorities, authority_.certificate("n1b"), authority_.key("n1b")});
  LookTwice();
  EXPECT_THAT(used_, IsEmpty());
  EXPECT_THAT(log_.lines, ElementsAre(HasSubstr("it is not this node's")));
}

TEST_F(CertificateWatchTest, ExpiryIsSaidInTimeAndWhenItCame) {
  LookTwice(days(300));
  EXPECT_THAT(log_.lines, IsEmpty());
  LookTwice(days(352));
  LookTwice(days(353));
  EXPECT_THAT(log_.lines, ElementsAre(HasSubstr("expires soon")));
  LookTwice(days(366));
  EXPECT_THAT(log_.lines, ElementsAre(HasSubstr("expires soon"), HasSubstr("has expired")));
}

}  // namespace
}  // namespace kvd::daemon
