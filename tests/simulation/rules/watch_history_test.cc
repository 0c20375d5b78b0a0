// The judge of watches notices each broken rule, and accepts what the rules allow.

#include "tests/support/watch_history.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace kvd::testing {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;

constexpr PartitionId kOnly{0};

// `a` is written at 1, 3 and 5, and deleted at 6. `b` is written at 2 and, with `a`, at 3.
std::string Judged(const std::vector<SeenUpdate>& updates) {
  const TrueKeys truth = {{"a", {kOnly, {{1, "1"}, {3, "3"}, {5, "5"}, {6}}}},
                          {"b", {kOnly, {{2, "2"}, {3, "3"}}}}};
  return JudgeWatch(truth, updates);
}

SeenEvent Live(const std::string& key, Version version) {
  return {SeenEvent::Kind::kPut, kOnly, key, version, std::to_string(version)};
}

SeenEvent Stored(const std::string& key, Version version) {
  SeenEvent event = Live(key, version);
  event.catching_up = true;
  return event;
}

TEST(WatchHistoryTest, EveryChangeOrTheStateAndThenEveryChangeIsRight) {
  const SeenEvent deleted{SeenEvent::Kind::kDeleted, kOnly, "a", 6};
  EXPECT_EQ(Judged({{{Live("a", 1), Live("b", 2)}}, {{Live("a", 3), Live("b", 3), Live("a", 5)}}}),
            "");
  EXPECT_EQ(Judged({{{Stored("a", 5), Stored("b", 3)}}, {{deleted}, {{kOnly, 6}}}}), "");
}

TEST(WatchHistoryTest, ARestartMayRepeatAKey) {
  const SeenEvent restart{SeenEvent::Kind::kRestart, kOnly, ""};
  EXPECT_EQ(Judged({{{Stored("b", 3)}}, {{restart, Stored("b", 3)}}}), "");
  EXPECT_THAT(Judged({{{Stored("b", 3)}}, {{Stored("b", 3)}}}), EndsWith("is not unique"));
}

TEST(WatchHistoryTest, EachBrokenRuleIsNamed) {
  EXPECT_THAT(Judged({{{Live("a", 2)}}}), EndsWith("is not real"));
  EXPECT_THAT(Judged({{{Live("b", 2), Live("a", 1)}}}), EndsWith("is not ordered"));
  EXPECT_THAT(Judged({{{Live("a", 1), Live("a", 5)}}}), EndsWith("is not complete"));
  EXPECT_THAT(Judged({{{Live("a", 1), Live("b", 2), Live("a", 3)}}, {{Live("b", 3)}}}),
              EndsWith("is not atomic"));
  EXPECT_THAT(Judged({{{Live("a", 1), Live("b", 2)}, {{kOnly, 3}}}}), HasSubstr("is not current"));
}

TEST(WatchHistoryTest, AWatcherKnowsWhatWasMadeBeforeItsAsOf) {
  const TrueKeys truth = {{"a", {kOnly, {{1, "1", false, 100}, {2, "2", false, 200}}}}};
  EXPECT_EQ(JudgeWatch(truth, {{.events = {Live("a", 1)}, .as_of = 200}}), "");
  EXPECT_THAT(JudgeWatch(truth, {{.events = {Live("a", 1)}, .as_of = 201}}),
              HasSubstr("is not current"));
}

TEST(WatchHistoryTest, ARemovalHasItsVersionAndKindUnlessAnEntryIsDoubtful) {
  TrueKeys truth = {{"a", {kOnly, {{1, "1"}, {2}, {3, "3"}, {4}}}}};
  const auto judged = [&](SeenEvent::Kind kind, Version version) {
    return JudgeWatch(truth, {{{{kind, kOnly, "a", version, "", true}}, {{kOnly, 5}}}});
  };
  EXPECT_EQ(judged(SeenEvent::Kind::kDeleted, 4), "");
  EXPECT_THAT(judged(SeenEvent::Kind::kExpired, 4), EndsWith("is not its removal"));
  EXPECT_THAT(judged(SeenEvent::Kind::kDeleted, 5), EndsWith("is not its removal"));
  truth.at("a").last_doubtful = 5;
  EXPECT_EQ(judged(SeenEvent::Kind::kDeleted, 5), "");
  EXPECT_THAT(judged(SeenEvent::Kind::kDeleted, 2), EndsWith("is not its removal"));
}

}  // namespace
}  // namespace kvd::testing
