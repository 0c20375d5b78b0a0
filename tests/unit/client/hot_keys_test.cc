// The memory of hot keys, with a clock that the test sets.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "client/core/hot_keys.h"

namespace kvd::client {
namespace {

using namespace std::chrono_literals;

TEST(HotKeysTest, AKeyCoolsTenSecondsAfterItWasLastAdded) {
  HotKeys hot;
  hot.Add({"a", "b"}, Deadline(0s));
  hot.Add({"a"}, Deadline(5s));
  EXPECT_TRUE(hot.HasAny({"b", "a"}, Deadline(10s)));
  EXPECT_FALSE(hot.HasAny({"b"}, Deadline(10s)));
}

TEST(HotKeysTest, TheOldestKeyMakesRoom) {
  HotKeys hot;
  for (size_t i = 0; i <= HotKeys::kMaxKeys; ++i) hot.Add({std::to_string(i)}, Deadline());
  EXPECT_FALSE(hot.HasAny({"0"}, Deadline()));
  EXPECT_TRUE(hot.HasAny({"1"}, Deadline()));
}

}  // namespace
}  // namespace kvd::client
