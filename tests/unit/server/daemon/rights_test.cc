// What a node finds in its data directory that another user left there.

#include "server/daemon/setup/rights.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include "server/daemon/recover/survivor.h"
#include "tests/support/files.h"

namespace kvd::daemon {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

TEST(RightsTest, OfAnothersFileItIsSaidWhoseItIsAndWhatToDo) {
  if (const std::string why = testing::WhyOneUser(); !why.empty()) GTEST_SKIP() << why;
  constexpr uid_t kSelf = 4711;
  const testing::TempFolder folder;
  const std::string data_dir = folder.path();
  std::filesystem::create_directory(folder.path() / "log");
  for (const char* of_the_disk : {"lost+found", ".snapshot/daily"}) {
    std::filesystem::create_directories(folder.path() / of_the_disk);
  }
  for (const char* own : {"", "log"}) {
    ASSERT_EQ(chown((folder.path() / own).c_str(), kSelf, kSelf), 0);
  }
  const auto found = [&] {
    EXPECT_EQ(seteuid(kSelf), 0);
    auto why = WhatIsAnothers(data_dir);
    EXPECT_EQ(seteuid(0), 0);
    return why;
  };
  testing::WriteWholeFile(folder.path() / "read_only", "x");
  ASSERT_EQ(chmod((folder.path() / "read_only").c_str(), 0400), 0);
  ASSERT_EQ(chown((folder.path() / "read_only").c_str(), kSelf, kSelf), 0);
  EXPECT_EQ(found(), std::nullopt);
  testing::WriteWholeFile(folder.path() / "log/segment", "x");
  ASSERT_EQ(chmod((folder.path() / "log/segment").c_str(), 0600), 0);
  EXPECT_THAT(found().value_or(""),
              AllOf(HasSubstr(data_dir + "/log/segment belongs to user root"),
                    HasSubstr("runs as user 4711"), HasSubstr("chown -R 4711 " + data_dir)));
}

// Root may, who leaves what he writes to the owner.
TEST(RightsTest, TheDirectoryOfAnotherUserIsNotRecovered) {
  const uid_t self = geteuid();
  if (self == 0) {
    ASSERT_EQ(seteuid(4711), 0);
  }
  const auto opened = Survivor::Open("/", /*rescues=*/false);
  ASSERT_EQ(seteuid(self), 0);
  const auto* refused = std::get_if<ExitError>(&opened);
  ASSERT_NE(refused, nullptr);
  EXPECT_EQ(refused->code, kNoPermission);
  EXPECT_THAT(refused->message, HasSubstr("/ belongs to user "));
}

}  // namespace
}  // namespace kvd::daemon
