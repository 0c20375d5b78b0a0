// A client that asks on and on, and a scanner that comes from everywhere.

#include "server/rpc/transport/refusals.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "server/observability/metrics_page.h"

namespace kvd::rpc {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class RefusalsTest : public ::testing::Test {
 protected:
  struct ManualClock final : Clock {
    [[nodiscard]] Instant Now() const override { return now; }
    Instant now{std::chrono::hours(1)};
  };
  struct Lines final : Logger {
    void Write(const LogLine& line) override { lines.push_back(line); }
    std::vector<LogLine> lines;
  };

  void Tell(const std::string& what) { refusals_.Tell(what, {LogLevel::kWarn, "rpc", what, {}}); }

  ManualClock clock_;
  Lines log_;
  Refusals refusals_{log_, clock_};
};

TEST_F(RefusalsTest, TheSameIsToldAgainAfterAPauseWithWhatWasLeftOut) {
  for (int i = 0; i < 5; ++i) Tell("put");
  Tell("get");
  EXPECT_EQ(log_.lines.size(), 2U);
  clock_.now += Refusals::kPause;
  Tell("put");
  ASSERT_EQ(log_.lines.size(), 3U);
  EXPECT_THAT(log_.lines[2].fields, ElementsAre(LogField("left_out", 4)));
  clock_.now += Refusals::kPause;
  Tell("put");
  EXPECT_THAT(log_.lines.back().fields, IsEmpty());
}

TEST_F(RefusalsTest, NoMoreThanSoManyAreToldInThatTime) {
  for (size_t i = 0; i < 3 * Refusals::kMost; ++i) Tell(std::to_string(i));
  EXPECT_EQ(log_.lines.size(), Refusals::kMost);
  clock_.now += Refusals::kPause;
  Tell("late");
  EXPECT_EQ(log_.lines.back().message, "late");
}

TEST_F(RefusalsTest, StrangersAreCountedByPort) {
  for (int i = 0; i < 3; ++i) {
    refusals_.TellStranger(Refusals::Port::kPeers, "10.0.0.9", "certificate has expired");
  }
  ASSERT_EQ(log_.lines.size(), 1U);
  EXPECT_EQ(log_.lines[0].message, "a stranger was refused: certificate has expired");
  observability::MetricsPage page;
  refusals_.AddTo(page);
  EXPECT_THAT(page.Text(), HasSubstr("kvd_rpc_refused_strangers_total{port=\"peers\"} 3\n"));
  EXPECT_THAT(page.Text(), HasSubstr("kvd_rpc_refused_strangers_total{port=\"clients\"} 0\n"));
}

}  // namespace
}  // namespace kvd::rpc
