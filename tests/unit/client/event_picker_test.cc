#include "client/events/event_picker.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "common/event_log.h"

namespace kvd::client {
namespace {

class EventPickerTest : public ::testing::Test {
 protected:
  static constexpr char kLog[] = "{t}/log";

  static WatchEvent Counter(std::string value) { return {.key = kLog, .value = std::move(value)}; }
  static WatchEvent At(uint64_t position) {
    return {.key = EventKey(kLog, position), .value = "e" + std::to_string(position)};
  }

  // Returns the values of the picked events, and "read" if pages are needed.
  std::string Pick(std::vector<WatchEvent> events, bool caught_up = true) {
    const auto picked =
        picker_.Pick({.events = std::move(events), .caught_up = caught_up}, position_);
    std::string steps;
    for (const Event& event : picked.events) {
      EXPECT_EQ(event.position, ++position_);
      steps += event.value + " ";
    }
    return steps + (picked.needs_pages ? "read" : "wait");
  }

  EventPicker picker_{kLog};
  uint64_t position_ = 5;
};

TEST_F(EventPickerTest, EventsThatContinueThePositionNeedNoRead) {
  EXPECT_EQ(Pick({Counter("5")}), "wait");
  EXPECT_EQ(Pick({}), "wait");
  EXPECT_EQ(Pick({Counter("7"), At(7), At(6), At(8), Counter("8")}), "e6 e7 e8 wait");
}

TEST_F(EventPickerTest, AGapOrAMissingEventNeedsARead) {
  EXPECT_EQ(Pick({Counter("8"), At(6), At(8)}), "e6 read");
  EXPECT_EQ(Pick({Counter("9")}), "read");
}

TEST_F(EventPickerTest, AKeyBeyondTheCounterIsNoEvent) {
  EXPECT_EQ(Pick({Counter("6"), At(6), At(7)}), "e6 wait");
  EXPECT_EQ(Pick({At(7)}), "wait");
}

TEST_F(EventPickerTest, OnlyThePutOfAWholeValueIsAnEvent) {
  WatchEvent large = At(6);
  large.has_parts = true;
  EXPECT_EQ(Pick({Counter("6"), large}), "read");
  EXPECT_EQ(Pick({Counter("6"), {WatchEvent::Kind::kDeleted, EventKey(kLog, 6)}}), "read");
}

TEST_F(EventPickerTest, UpdatesThatThePagesHaveOvertakenAreSkipped) {
  EXPECT_EQ(Pick({Counter("6")}), "read");
  position_ = 8;
  EXPECT_EQ(Pick({Counter("7"), At(7)}), "wait");
  EXPECT_EQ(Pick({Counter("9"), At(8), At(9)}), "e9 wait");
}

TEST_F(EventPickerTest, ACounterThatGoesBackOrIsNoNumberNeedsARead) {
  EXPECT_EQ(Pick({Counter("4")}), "read");
  EXPECT_EQ(Pick({Counter("text"), At(6)}), "read");
  EXPECT_EQ(Pick({Counter("5")}), "wait");
  EXPECT_EQ(Pick({{WatchEvent::Kind::kDeleted, kLog}}), "read");
}

TEST_F(EventPickerTest, AMergedCounterBelowThePositionNeedsARead) {
  EXPECT_EQ(Pick({Counter("5")}), "wait");
  position_ = 8;
  WatchEvent merged = Counter("7");
  merged.catching_up = true;
  EXPECT_EQ(Pick({merged}), "read");
}

TEST_F(EventPickerTest, ARestartNeedsARead) {
  EXPECT_EQ(Pick({Counter("5")}), "wait");
  EXPECT_EQ(Pick({{WatchEvent::Kind::kRestart, kLog}, Counter("5")}), "read");
  EXPECT_EQ(Pick({{WatchEvent::Kind::kRestart, kLog}}), "read");
}

TEST_F(EventPickerTest, AFirstStateWithoutTheCounterNeedsAReadUnlessTheLogIsNew) {
  EXPECT_EQ(Pick({}, /*caught_up=*/false), "wait");
  EXPECT_EQ(Pick({}), "read");

  picker_ = EventPicker(kLog);
  position_ = 0;
  EXPECT_EQ(Pick({}), "wait");
  EXPECT_EQ(Pick({Counter("1"), At(1)}), "e1 wait");
}

}  // namespace
}  // namespace kvd::client
