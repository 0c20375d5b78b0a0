// An audit log in virtual time, whose lines are kept as text.

#include "server/gateway/audit.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <thread>
#include <vector>

#include "server/gateway/recorder.h"
#include "server/observability/line_logger.h"

namespace kvd::gateway {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

class AuditLogTest : public ::testing::Test, public Logger {
 protected:
  void Write(const LogLine& line) override {
    lines_.push_back(observability::FormatLine(line, observability::LineFormat::kText, "n1", "",
                                               observability::StoredKeys::kPlain));
  }
  void Delete(std::string_view host, int keys) {
    for (int i = 0; i < keys; ++i)
      audit_.CountDeletion({.host = host}, "a/" + std::to_string(i), now_);
  }

  Instant now_{};
  AuditLog audit_{*this};
  std::vector<std::string> lines_;
};

TEST_F(AuditLogTest, ManyDeletionsOfOneClientGetOneLineSoonAfterTheirEnd) {
  Delete("many", 100);
  Delete("few", 99);
  audit_.Tick(now_ + 3s);
  EXPECT_THAT(lines_,
              ElementsAre(HasSubstr(R"(from=many action="delete many keys" keys=100 prefix=a/ )")));
  audit_.Flush();
  EXPECT_EQ(lines_.size(), 1U);
}

TEST_F(AuditLogTest, ATrimCountsAsTheDeletionsOfItsEvents) {
  ActivitySampler activity(now_);
  Recorder recorder(activity, audit_);
  const auto notes = recorder.Begin({.host = "many"}, node::EventLogTrim{"{t}", 500}, now_);
  recorder.OnResult(*notes, node::EventLogTrimmed{.deleted = 300}, now_);
  audit_.Flush();
  EXPECT_THAT(lines_, ElementsAre(HasSubstr("keys=300 prefix={t}/")));
}

TEST_F(AuditLogTest, TheDeletionsOfAllThreadsAddUp) {
  std::thread first([this] { Delete("many", 99); });
  std::thread second([this] { audit_.CountDeletion({.host = "many"}, "ab", now_ + 1s); });
  audit_.Tick(now_);
  first.join();
  second.join();
  audit_.Flush();
  EXPECT_THAT(lines_, ElementsAre(HasSubstr("keys=100 prefix=a took_ms=1000")));
}

TEST_F(AuditLogTest, SteadyDeletionsGetALineEachMinute) {
  for (int second = 0; second < 120; ++second) {
    Delete("steady", 2);
    audit_.Tick(now_ += 1s);
  }
  EXPECT_THAT(lines_, ElementsAre(HasSubstr("keys=120"), HasSubstr("keys=120")));
}

TEST_F(AuditLogTest, DeniedRequestsCannotFloodTheLog) {
  for (int i = 0; i < 100; ++i) audit_.WriteSparingly(AuditLine({}, "rebalance"), "DENIED");
  audit_.Write(AuditLine({}, "rebalance"), "OK");
  EXPECT_EQ(lines_.size(), 11U);
}

TEST_F(AuditLogTest, ChangesAreAuditedAndTheirPlansAreNot) {
  const node::Change change = node::ReplaceNode{"n1", "n4"};
  EXPECT_EQ(AuditedActionOf(node::Administer{node::StartChange{change}}), "replace n1 by n4");
  EXPECT_EQ(AuditedActionOf(node::Administer{node::PlanChange{change}}), std::nullopt);
}

}  // namespace
}  // namespace kvd::gateway
