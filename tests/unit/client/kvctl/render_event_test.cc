#include "client/kvctl/watch/render_event.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace kvd::kvctl {
namespace {

using ::testing::IsSupersetOf;
using KindOfEvent = client::WatchEvent::Kind;

TEST(RenderEventTest, NoKeyOrValueBreaksItsLine) {
  const client::WatchEvent put{.key = "a\tb", .value = "\x1b[2J\n"};
  EXPECT_EQ(EventLine(put, {}), "put\ta\\x09b\t\\x1b[2J\\x0a\n");
  EXPECT_EQ(EventLine(put, {.keys_only = true}), "put\ta\\x09b\n");
  EXPECT_EQ(EventLine({.kind = KindOfEvent::kExpired, .key = "k"}, {}), "expired\tk\n");
}

TEST(RenderEventTest, JsonHasExactBytesAndAValueOnlyForAPut) {
  EXPECT_EQ(EventLine({.key = "k", .value = "\xff", .version = 7, .expires_at_ms = 9},
                      {.format = Format::kJson}),
            R"({"event":"put","key":"aw==","value":"/w==","encoding":"base64","version":7,)"
            R"("expires_at_ms":9,"catching_up":false,"partition":0})"
            "\n");
  EXPECT_EQ(EventLine({.kind = KindOfEvent::kDeleted, .key = "k", .version = 8},
                      {.format = Format::kJson}),
            R"({"event":"deleted","key":"k","encoding":"utf-8","version":8,"catching_up":false,)"
            R"("partition":0})"
            "\n");
}

TEST(RenderEventTest, ARestartNamesItsPartitionAndItsRange) {
  const client::WatchEvent restart{
      .kind = KindOfEvent::kRestart, .key = "a", .partition = PartitionId{3}, .end = "b"};
  EXPECT_EQ(EventLine(restart, {}), "restart\t3\ta\tb\n");
  EXPECT_EQ(EventLine(restart, {.format = Format::kJson}),
            R"({"event":"restart","from":"a","to":"b","encoding":"utf-8","partition":3})"
            "\n");
}

TEST(RenderEventTest, OnlyAKeyWithANulByteReachesACommandInHex) {
  EXPECT_THAT(EventVariables({.key = "a\n\xff"}),
              IsSupersetOf({"KVCTL_WATCH_KEY=a\n\xff", "KVCTL_WATCH_ENCODING="}));
  EXPECT_THAT(EventVariables({.key = std::string("a\0b", 3)}),
              IsSupersetOf({"KVCTL_WATCH_KEY=610062", "KVCTL_WATCH_ENCODING=hex"}));
}

}  // namespace
}  // namespace kvd::kvctl
