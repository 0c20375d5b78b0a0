// A shard and a log writer that answer when the test lets them.

#include "server/daemon/process/watchdog.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/support/notify_socket.h"

namespace kvd::daemon {
namespace {

class WatchdogTest : public ::testing::Test {
 protected:
  using Message = ServiceManager::Message;

  Watchdog::Part PartOf(std::string name, std::vector<Watchdog::Answer>& asked) {
    return {std::move(name),
            [&asked](Watchdog::Answer answer) { asked.push_back(std::move(answer)); }};
  }

  std::vector<Watchdog::Answer> shard_;
  std::vector<Watchdog::Answer> writer_;
  Watchdog watchdog_{{PartOf("the shard", shard_), PartOf("the writer", writer_)}};
};

TEST_F(WatchdogTest, NotifiesOnceForEachTimeThatAllPartsAnswered) {
  shard_.at(0)("");
  EXPECT_EQ(watchdog_.Next(), (Message{{"STATUS", "no answer from the writer"}}));
  EXPECT_EQ(watchdog_.Next(), Message()) << "it is known";
  writer_.at(0)("");
  EXPECT_EQ(watchdog_.Next(), (Message{{"WATCHDOG", "1"}, {"STATUS", "serving"}}));
  EXPECT_EQ(watchdog_.Next(), (Message{{"STATUS", "no answer from the shard, the writer"}}));
  shard_.at(1)("");
  writer_.at(1)("");
  EXPECT_EQ(watchdog_.Next().front().first, "WATCHDOG");
}

TEST_F(WatchdogTest, WhoHasNotAnsweredIsNotAskedAgain) {
  shard_.at(0)("");
  for (int i = 0; i < 3; ++i) (void)watchdog_.Next();
  EXPECT_EQ(shard_.size() + writer_.size(), 2U);
}

TEST_F(WatchdogTest, ANodeThatWaitsForOthersLivesAndSaysForWhom) {
  writer_.at(0)("");
  shard_.at(0)("waiting for n2");
  EXPECT_EQ(watchdog_.Next(), (Message{{"WATCHDOG", "1"}, {"STATUS", "waiting for n2"}}));
  writer_.at(1)("");
  shard_.at(1)("");
  EXPECT_EQ(watchdog_.Next(), (Message{{"WATCHDOG", "1"}, {"STATUS", "serving"}}));
}

// The second watchdog has the address of the first, so a dangling pointer would reach it.
TEST_F(WatchdogTest, AnAnswerToADestroyedWatchdogHasNoEffect) {
  std::vector<Watchdog::Answer> asked;
  const std::vector<Watchdog::Part> parts = {PartOf("the shard", asked)};
  std::optional<Watchdog> watchdog(std::in_place, parts);
  watchdog.emplace(parts);
  asked.at(0)("waiting for n2");
  EXPECT_EQ(watchdog->Next(), (Message{{"STATUS", "no answer from the shard"}}));
  asked.at(1)("");
  EXPECT_EQ(watchdog->Next(), (Message{{"WATCHDOG", "1"}, {"STATUS", "serving"}}));
}

TEST(WatchdogAloneTest, StartedItNotifiesByItself) {
  const kvd::testing::NotifySocket socket;
  const ServiceManager manager(socket.name(), std::chrono::milliseconds(30));
  Watchdog watchdog({{"the shard", [](const Watchdog::Answer& answer) { answer(""); }}});
  watchdog.Start(manager);
  EXPECT_EQ(socket.Next(), "WATCHDOG=1\nSTATUS=serving\n");
  EXPECT_EQ(socket.Next(), "WATCHDOG=1\n");
  EXPECT_EQ(socket.Next(), "WATCHDOG=1\n");
}

}  // namespace
}  // namespace kvd::daemon
