#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/kvctl/cli/grammar.h"
#include "client/kvctl/cli/help.h"

namespace kvd::kvctl {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

TEST(ManualTest, EveryCommandAndEveryExitCodeIsThere) {
  const std::string manual = Manual("2026-12-18");
  EXPECT_THAT(manual, StartsWith(".TH KVCTL 1 2026-12-18 "));
  for (const CommandSpec& command : Commands()) {
    EXPECT_THAT(manual, HasSubstr("\n.SS " + std::string(command.name) + "\n"));
  }
  EXPECT_THAT(manual,
              HasSubstr("\n\\fB\\-e\\fR, \\fB\\-\\-endpoints\\fR \\fIHOST:PORT\\fR[,..]\n"));
  for (int code = 0; code <= 12; ++code) {
    EXPECT_THAT(manual, HasSubstr("\n.TP\n\\fB" + std::to_string(code) + "\\fR\n"));
  }
}

}  // namespace
}  // namespace kvd::kvctl
