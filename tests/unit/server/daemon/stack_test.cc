#include "server/daemon/process/stack.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>

#include "common/check.h"

namespace kvd::daemon {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

TEST(StackTest, BrokenInvariantSaysWhereItIs) {
  const auto break_one = [] {
    ShowStackOfFailure("/proc/self/exe");
    KVD_CHECK(false, "must hold");
  };
  EXPECT_EXIT(break_one(), ::testing::KilledBySignal(SIGABRT),
              AllOf(HasSubstr("broken invariant: false: must hold"), HasSubstr("SIGABRT received"),
                    HasSubstr("kvd::internal::CheckFailed()"),
                    HasSubstr("StackTest_BrokenInvariantSaysWhereItIs_Test")));
}

}  // namespace
}  // namespace kvd::daemon
