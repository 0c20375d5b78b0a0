#include "client/codec/lock_value.h"

#include <gtest/gtest.h>

namespace kvd::client {
namespace {

TEST(LockValueTest, TheHolderIsTheNameThatWasGiven) {
  for (const char* holder : {"", "host a", "ends in a space ", "has 0123456789abcdef"}) {
    EXPECT_EQ(HolderOfLockValue(LockValue(holder, 7)), holder);
  }
}

TEST(LockValueTest, AValueOfAnotherFormIsReturnedWhole) {
  for (const char* value : {"", "host a", "0123456789abcdef", "a-0123456789abcdef",
                            "a 0123456789abcde", "a 0123456789abcdef0", "a 0123456789abcdeg"}) {
    EXPECT_EQ(HolderOfLockValue(value), value);
  }
}

}  // namespace
}  // namespace kvd::client
