#include "client/watch/event_merger.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace kvd::client {
namespace {

using ::testing::ElementsAre;

class EventMergerTest : public ::testing::Test {
 protected:
  static constexpr size_t kOneMebibyte = size_t{1} << 20U;

  void Receive(WatchEvent event) {
    event.version = ++last_version_;
    events_.push_back(std::move(event));
    merger_.MergeIfLarge(events_);
  }

  // The key and the value have `bytes` together.
  void ReceivePut(const std::string& key, size_t bytes) {
    Receive({.key = key, .value = std::string(bytes - key.size(), 'v'), .renewal = true});
  }

  [[nodiscard]] std::vector<Version> Versions() const {
    std::vector<Version> versions;
    versions.reserve(events_.size());
    for (const WatchEvent& event : events_) versions.push_back(event.version);
    return versions;
  }

  EventMerger merger_;
  std::vector<WatchEvent> events_;
  Version last_version_ = 0;
};

TEST_F(EventMergerTest, AnUpdateKeepsEveryEventUpToFourMebibytes) {
  for (int i = 0; i < 4; ++i) ReceivePut("a", kOneMebibyte);
  EXPECT_THAT(Versions(), ElementsAre(1U, 2U, 3U, 4U));
  ReceivePut("a", 1);
  EXPECT_THAT(Versions(), ElementsAre(5U));
}

TEST_F(EventMergerTest, RestartsAndTheLastEventOfEachKeyStayInTheirOrder) {
  ReceivePut("a", 1);
  ReceivePut("b", 1);
  Receive({.kind = WatchEvent::Kind::kRestart, .key = "a"});
  ReceivePut("c", 1);
  Receive({.kind = WatchEvent::Kind::kRestart, .key = "a"});
  Receive({.kind = WatchEvent::Kind::kDeleted, .key = "b"});
  ReceivePut("a", 4 * kOneMebibyte);
  EXPECT_THAT(Versions(), ElementsAre(3U, 4U, 5U, 6U, 7U));
}

TEST_F(EventMergerTest, OnlyAnEventThatHasReplacedOthersSaysThatChangesAreLeftOut) {
  ReceivePut("twice", 10);
  ReceivePut("once", 10);
  ReceivePut("twice", 4 * kOneMebibyte);
  ASSERT_THAT(Versions(), ElementsAre(2U, 3U));
  EXPECT_TRUE(!events_[0].catching_up && events_[0].renewal);
  EXPECT_TRUE(events_[1].catching_up && !events_[1].renewal);
}

TEST_F(EventMergerTest, TheNextMergeWaitsUntilTheSizeHasDoubled) {
  ReceivePut("a", 5 * kOneMebibyte);
  ReceivePut("a", 5 * kOneMebibyte);
  EXPECT_THAT(Versions(), ElementsAre(1U, 2U));
  ReceivePut("b", 1);
  EXPECT_THAT(Versions(), ElementsAre(2U, 3U));
}

}  // namespace
}  // namespace kvd::client
