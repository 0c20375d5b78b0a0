#include "tests/simulation/event_logs/log_history.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>

#include "tests/simulation/rules/append_rules.h"

namespace kvd::simulation {
namespace {

// Write 1 appends two events, and then write 2 appends one. Both put the key "k".
class LogHistoryTest : public ::testing::Test {
 protected:
  LogHistoryTest() {
    history_.writes[1] = {.number = 1, .appends = {{"log", 2}}, .keys = {"k"}};
    history_.writes[2] = {.number = 2, .appends = {{"log", 1}}, .keys = {"k"}};
    truth_["log"].changes = {{10, "2"}, {20, "3"}};
    truth_[KeyOfEvent("log", 1)].changes = {{10, "1.0"}};
    truth_[KeyOfEvent("log", 2)].changes = {{10, "1.1"}};
    truth_[KeyOfEvent("log", 3)].changes = {{20, "2.0"}};
    truth_["k"].changes = {{5, "1"}, {6, "2"}};
  }

  void ExpectWrong(const std::string& words) const {
    EXPECT_THAT(JudgeLogs(truth_, history_), ::testing::HasSubstr(words));
  }

  testing::TrueKeys truth_;
  LogHistory history_;
};

TEST_F(LogHistoryTest, AcceptsASoundHistory) {
  history_.writes[1].outcome = LogWrite::Outcome::kCommitted;
  history_.writes[1].positions = {{"log", 2}};
  history_.writes[2].seen = {{"k", "1"}};
  history_.writes[3] = {.number = 3, .appends = {{"log", 1}}, .keys = {"k"}};
  history_.deletable = {KeyOfEvent("log", 1)};
  truth_[KeyOfEvent("log", 1)].changes.push_back({15});
  history_.views = {{{"log", "2"}, {"k", "1"}, {KeyOfEvent("log", 1), ""}},
                    {{"k", "2"}, {KeyOfEvent("log", 2), "1.1"}}};
  EXPECT_EQ(JudgeLogs(truth_, history_), "");
}

TEST_F(LogHistoryTest, FindsAGap) {
  truth_.erase(KeyOfEvent("log", 2));
  ExpectWrong("gap at position 2");
}

TEST_F(LogHistoryTest, FindsAnEventBeyondTheCounter) {
  truth_["log"].changes.pop_back();
  ExpectWrong("beyond the counter 2");
}

TEST_F(LogHistoryTest, FindsAnOverwrittenEvent) {
  truth_[KeyOfEvent("log", 1)].changes.push_back({20, "2.0"});
  ExpectWrong("is overwritten");
}

TEST_F(LogHistoryTest, FindsAnUnwantedDeletion) {
  truth_[KeyOfEvent("log", 3)].changes.push_back({30});
  ExpectWrong("nobody asked");
}

TEST_F(LogHistoryTest, FindsAWriteThatIsAppliedTwice) {
  truth_["log"].changes.push_back({30, "4"});
  truth_[KeyOfEvent("log", 4)].changes = {{30, "2.0"}};
  ExpectWrong("write 2 twice");
}

TEST_F(LogHistoryTest, FindsAnEventWithoutItsTransaction) {
  truth_["k"].changes.pop_back();
  ExpectWrong("only a part of write 2");
}

TEST_F(LogHistoryTest, FindsARefusedWriteThatIsApplied) {
  history_.writes[2].outcome = LogWrite::Outcome::kRefused;
  ExpectWrong("answered otherwise");
}

TEST_F(LogHistoryTest, FindsAWrongPosition) {
  history_.writes[1].positions = {{"log", 1}};
  ExpectWrong("wrong positions");
}

TEST_F(LogHistoryTest, FindsEventsAgainstTheOrderOfWrites) {
  truth_["k"].changes = {{5, "2"}, {6, "1"}};
  ExpectWrong("in the other order");
}

TEST_F(LogHistoryTest, FindsAnEventBehindThatOfAWriteWhichItHasNotSeen) {
  history_.writes[2].seen = {{"k", ""}};
  ExpectWrong("before the first wrote it");
}

TEST_F(LogHistoryTest, FindsAnEventBeforeThatOfAWriteWhichItHasSeen) {
  history_.writes[1].seen = {{"k", "2"}};
  ExpectWrong("after the second wrote it");
}

TEST_F(LogHistoryTest, FindsEventsAgainstRealTime) {
  history_.writes[1].began = std::chrono::seconds(2);
  history_.writes[2].ended = std::chrono::seconds(1);
  history_.writes[2].outcome = LogWrite::Outcome::kCommitted;
  ExpectWrong("acknowledged before");
}

TEST_F(LogHistoryTest, FindsAViewWithAnEventButNotItsKey) {
  history_.views = {{{KeyOfEvent("log", 3), "2.0"}, {"k", "1"}}};
  ExpectWrong("finds write 2");
}

TEST_F(LogHistoryTest, FindsAViewWithAKeyButNotItsEvent) {
  history_.views = {{{KeyOfEvent("log", 3), ""}, {"k", "2"}}};
  ExpectWrong("finds write 2");
}

}  // namespace
}  // namespace kvd::simulation
