// Copies between clusters of real nodes find out whether they form a loop.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <csignal>
#include <memory>
#include <string>

#include "tests/support/binaries.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"

namespace kvd::testing {
namespace {

using ::testing::HasSubstr;

class CopyLoopTest : public ::testing::Test {
 protected:
  static Process::Options CopyOf(const Cluster& from, const Cluster& to,
                                 const std::string& prefix) {
    return {.command = {KvctlBinary(), "-e", from.address(1), "replicate", "--to", to.endpoints(),
                        "--writable", "--yes", "--state", from.folder() / ("copy-" + prefix),
                        prefix}};
  }

  static Finished CopyOnce(const Cluster& from, const Cluster& to, const std::string& prefix) {
    Process::Options options = CopyOf(from, to, prefix);
    options.command.emplace_back("--once");
    return RunToEnd(options);
  }

  static std::unique_ptr<Process> Follow(const Cluster& from, const Cluster& to,
                                         const std::string& prefix) {
    auto copy = std::make_unique<Process>(CopyOf(from, to, prefix));
    EXPECT_TRUE(Eventually([&] { return copy->err().find("following") != std::string::npos; }))
        << copy->err();
    return copy;
  }

  Cluster a_{{.nodes = 1, .partitions = 16}};
  Cluster b_{{.nodes = 1, .partitions = 16}};
};

TEST_F(CopyLoopTest, TheWayBackIsRefusedUntilTheOtherCopyHasEnded) {
  auto there = Follow(a_, b_, "app");
  ASSERT_TRUE(b_.ClientOf(1).Put("apple", "of b").ok());
  const Finished back = CopyOnce(b_, a_, "appl");
  EXPECT_EQ(back.code, 10) << back;
  EXPECT_THAT(back.err, HasSubstr("copy-app\", brings the keys of \"appl\" from the target"));
  EXPECT_FALSE(a_.ClientOf(1).Get("apple")->entry.has_value());
  EXPECT_EQ(CopyOnce(b_, a_, "other").code, 0);
  ASSERT_TRUE(a_.ClientOf(1).Put("app1", "of a").ok());
  EXPECT_TRUE(Eventually([&] { return b_.Kvctl({"get", "app1"}).code == 0; })) << there->err();

  there.reset();  // kill -9 leaves the claim, which the next start takes over.
  there = Follow(a_, b_, "app");
  there->Signal(SIGTERM);
  EXPECT_EQ(there->Wait(std::chrono::seconds(30)), 128 + SIGTERM);
  EXPECT_THAT(there->err(), HasSubstr("run it again to go on"));
  EXPECT_EQ(CopyOnce(b_, a_, "appl").code, 0);
  EXPECT_EQ(CopyOnce(a_, b_, "app").code, 0) << "--once has released its claim";
}

TEST_F(CopyLoopTest, ARingOfThreeIsRefusedAndAChainIsNot) {
  const Cluster c({.nodes = 1, .partitions = 16});
  const auto first = Follow(a_, b_, "app");
  const auto second = Follow(b_, c, "a");
  const Finished closing = CopyOnce(c, a_, "ap");
  EXPECT_EQ(closing.code, 10) << closing;
  EXPECT_THAT(closing.err, HasSubstr("which gets them from the target"));
  EXPECT_EQ(CopyOnce(c, a_, "ab").code, 0) << "these keys do not come from a";
  EXPECT_EQ(CopyOnce(a_, c, "appx").code, 0) << "two copies into one target";
  ASSERT_TRUE(a_.ClientOf(1).Put("app1", "v").ok());
  EXPECT_TRUE(Eventually([&] { return c.Kvctl({"get", "app1"}).code == 0; }));
}

}  // namespace
}  // namespace kvd::testing
