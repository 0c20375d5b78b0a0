// Commands against a node below the lowest feature level.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <string>
#include <vector>

#include "common/features.h"
#include "tests/support/files.h"
#include "tests/unit/client/fake_kvd.h"
#include "tests/unit/client/kvctl/run_world.h"

namespace kvd::kvctl {
namespace {

using ::testing::HasSubstr;

class RunOldNodeTest : public RunWorld {
 protected:
  // The timeout is longer than a test may take, so a command that retries the refusal fails.
  void ExpectRefused(std::vector<std::string> words) {
    SCOPED_TRACE(::testing::PrintToString(words));
    words.insert(words.begin() + 1, {"--timeout", "1h"});
    EXPECT_THAT(Err(ExitCode::kRefused, words),
                ::testing::AllOf(HasSubstr(old_.address()), HasSubstr("upgrade")));
  }

  const client::FakeKvd old_{{.feature_level = kLowestLevel - 1, .cluster_id = 7}};
  const testing::TempFolder folder_;
  const std::string file_ = folder_.path() / "file";
};

TEST_F(RunOldNodeTest, ACommandEndsAtOnceWithOneMessage) {
  endpoints_ = old_.address();
  const std::vector<std::vector<std::string>> commands = {{"get", "k"},
                                                          {"put", "k", "v"},
                                                          {"del", "--prefix", "k", "--yes"},
                                                          {"scan"},
                                                          {"count"},
                                                          {"watch"},
                                                          {"wait", "--key", "k"},
                                                          {"wait", "--ready"},
                                                          {"wait", "--job", "1"},
                                                          {"lock", "k", "--wait", "--", "true"},
                                                          {"session", "k=v"},
                                                          {"status"},
                                                          {"status", "--watch"},
                                                          {"doctor"},
                                                          {"top"},
                                                          {"ring"},
                                                          {"ping"},
                                                          {"version", "--server"},
                                                          {"verify"},
                                                          {"export", file_},
                                                          {"backup", "create", file_},
                                                          {"promote", "k", "--yes"}};
  for (const std::vector<std::string>& words : commands) ExpectRefused(words);
  EXPECT_TRUE(old_.ids().empty());
  EXPECT_FALSE(std::filesystem::exists(file_));
}

TEST_F(RunOldNodeTest, ACopyRefusesItAsSourceAndAsTarget) {
  ExpectRefused({"replicate", "k", "--to", old_.address(), "--state", file_, "--yes"});
  EXPECT_THAT(console_.err, HasSubstr("the target: "));
  endpoints_ = old_.address();
  ExpectRefused({"replicate", "k", "--to", node_.address(), "--state", file_, "--yes"});
  EXPECT_THAT(console_.err, HasSubstr("the source: "));
}

TEST_F(RunOldNodeTest, ARestoreAndItsPlanRefuseIt) {
  Out({"put", "k", "v"});
  Out({"backup", "create", file_});
  endpoints_ = old_.address();
  ExpectRefused({"restore", file_, "-q"});
  ExpectRefused({"restore", file_, "--plan"});
  EXPECT_THAT(console_.out, HasSubstr("cluster.first_index: "));
}

}  // namespace
}  // namespace kvd::kvctl
