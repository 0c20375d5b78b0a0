#include "client/kvctl/cli/ttl.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "client/expiry.h"

namespace kvd::kvctl {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

TEST(TtlTest, UnitsReachFromMillisecondsToYearsAndAddUp) {
  EXPECT_EQ(*ParseTtl("1ms"), 1ms);
  EXPECT_EQ(*ParseTtl("0.8s"), 800ms);
  EXPECT_EQ(*ParseTtl("4m02s"), 242s);
  EXPECT_EQ(*ParseTtl("3d 4h"), 76h);
  EXPECT_EQ(*ParseTtl("2w"), 336h);
  EXPECT_EQ(*ParseTtl("100y"), client::kMaxTtl);
}

TEST(TtlTest, ARefusalNamesTheRangeOrTheUnits) {
  for (const char* text : {"0", "0s", "-5s", "0.5ms", "100y1ms", "99999999999999999999999d"}) {
    EXPECT_THAT(Message(ParseTtl(text).status()), HasSubstr("1ms to 100y")) << text;
  }
  for (const char* text : {"", "30", "s", "1M", "1min", "1e3s", "infs", "1h-5m", "1,5s"}) {
    EXPECT_THAT(Message(ParseTtl(text).status()), HasSubstr("with a unit")) << text;
  }
}

TEST(TtlTest, ATimeIsARealDateWithAZone) {
  EXPECT_EQ(*ParseTimestamp("2030-01-31T12:00:00Z"), 1'896'091'200'000U);
  EXPECT_EQ(*ParseTimestamp("2030-01-31T13:00:00+01:00"), 1'896'091'200'000U);
  EXPECT_EQ(FormatTimestamp(1'896'091'200'999), "2030-01-31T12:00:00Z");
  for (const char* text :
       {"", "1896091200", "2030-01-31T12:00:00", "2030-02-30T12:00:00Z", "30-01-31T12:00:00Z",
        "2100-02-29T12:00:00Z", "2030-01-31T24:00:00Z", "12030-01-31T12:00:00Z",
        "1970-01-01T00:00:00Z", "infinite-future", "infinite-past"}) {
    EXPECT_FALSE(ParseTimestamp(text).ok()) << text;
  }
}

TEST(TtlTest, ATimeMayBeCopiedFromALog) {
  for (const char* text : {"2030-01-31T12:00:00.250Z", "2030-01-31T13:00:00,250999999+01:00",
                           "2030-01-31 07:00:00.25 -0500", "2030-01-31 12:00:00.25 UTC"}) {
    EXPECT_EQ(ParseTimestamp(text).value_or(UnixMillis{0}), 1'896'091'200'250U) << text;
  }
  for (const char* text : {"2030-01-31T12:00:00.250", "2030-01-31T12:00:00.Z",
                           "2030-01-31 12:00:00 CET", "2030-01-31 12:00:00+01:00 UTC"}) {
    EXPECT_FALSE(ParseTimestamp(text).ok()) << text;
  }
}

}  // namespace
}  // namespace kvd::kvctl
