#include "common/manual_page.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include "common/release.h"

namespace kvd {
namespace {

using ::testing::EndsWith;

class ManualPageTest : public ::testing::Test {
 protected:
  ManualPage page_{{.name = "kvctl", .section = "1", .date = "2026-12-18", .text = "a client"}};
};

TEST_F(ManualPageTest, TitleNamesSectionDateAndVersion) {
  EXPECT_EQ(page_.text(), std::string(".TH KVCTL 1 2026-12-18 \"kvd ") + ReleaseVersion() +
                              "\"\n.SH NAME\nkvctl \\- a client\n");
}

TEST_F(ManualPageTest, TextIsNeverARequest) {
  page_.Text("It reads\n.kvd and C:\\\n'quoted'");
  EXPECT_THAT(page_.text(), EndsWith("\nIt reads\n\\&.kvd and C:\\e\n\\(aqquoted\\(aq\n"));
}

TEST_F(ManualPageTest, IndentedLinesKeepTheirPlace) {
  page_.Section("DESCRIPTION");
  page_.Text("One\ntwo.\n\nThree:\n  a  b\n  c  d\nfour.");
  EXPECT_THAT(page_.text(), EndsWith(".SH DESCRIPTION\nOne\ntwo.\n.PP\nThree:\n.PP\n.nf\n  a  b\n"
                                     "  c  d\n.fi\n.PP\nfour.\n"));
}

TEST_F(ManualPageTest, WordsInCapitalsStandForOthers) {
  page_.Item("-e, --endpoints HOST:PORT[,..]", "whom to ask");
  EXPECT_THAT(page_.text(),
              EndsWith(".TP\n\\fB\\-e\\fR, \\fB\\-\\-endpoints\\fR \\fIHOST:PORT\\fR[,..]\n"
                       "whom to ask\n"));
  page_.Typed("put KEY -");
  EXPECT_THAT(page_.text(), EndsWith(".PP\n\\fBput\\fR \\fIKEY\\fR \\fB\\-\\fR\n"));
}

}  // namespace
}  // namespace kvd
