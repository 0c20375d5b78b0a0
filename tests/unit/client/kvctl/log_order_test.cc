#include "client/kvctl/replicate/log_order.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "common/event_log.h"

namespace kvd::kvctl {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Key;

constexpr const char* kOrdersLog = "{o}/log";

std::string OrdersEvent(uint64_t position) {
  return EventKey(kOrdersLog, position);
}

std::vector<std::string> KeysInOrder(const WriteOrder::Changes& changes) {
  std::vector<std::string> keys;
  for (const auto* change : changes) keys.push_back(change->first);
  return keys;
}

TEST(LogOrderTest, ATrimComesFirstAndTheCounterLast) {
  const KeyChanges changes = {{kOrdersLog, {"10"}},
                              {OrdersEvent(1), {}},
                              {OrdersEvent(2), {}},
                              {OrdersEvent(9), {"v"}},
                              {OrdersEvent(10), {"v"}}};
  const WriteOrder order = OrderOfWrites(changes);
  EXPECT_THAT(order.unordered, IsEmpty());
  EXPECT_THAT(
      KeysInOrder(order.logs.at(kOrdersLog)),
      ElementsAre(OrdersEvent(1), OrdersEvent(2), OrdersEvent(9), OrdersEvent(10), kOrdersLog));
}

TEST(LogOrderTest, ALogThatHasGoneBackLosesItsNewestEventsAfterItsCounter) {
  const KeyChanges changes = {
      {kOrdersLog, {"1"}}, {OrdersEvent(1), {"v"}}, {OrdersEvent(2), {}}, {OrdersEvent(3), {}}};
  EXPECT_THAT(KeysInOrder(OrderOfWrites(changes).logs.at(kOrdersLog)),
              ElementsAre(OrdersEvent(1), kOrdersLog, OrdersEvent(3), OrdersEvent(2)));
}

TEST(LogOrderTest, ADeletedLogLosesItsCounterLast) {
  const KeyChanges changes = {{kOrdersLog, {}}, {OrdersEvent(1), {}}, {OrdersEvent(2), {}}};
  EXPECT_THAT(KeysInOrder(OrderOfWrites(changes).logs.at(kOrdersLog)),
              ElementsAre(OrdersEvent(1), OrdersEvent(2), kOrdersLog));
}

TEST(LogOrderTest, OtherKeysHaveNoOrder) {
  const KeyChanges changes = {{EventKey("untagged", 1), {"v"}},
                              {"{o}/large", {.has_parts = true}},
                              {"{o}/log/7", {"v"}},
                              {"{o}/total", {"12"}}};
  const WriteOrder order = OrderOfWrites(changes);
  EXPECT_THAT(order.logs, IsEmpty());
  EXPECT_THAT(KeysInOrder(order.unordered),
              ElementsAre(EventKey("untagged", 1), "{o}/log/7", "{o}/total"));
}

void DelayCounters(std::vector<KeyChanges>& pieces) {
  CounterDelay delay;
  for (const KeyChanges& piece : pieces) delay.Survey(piece);
  for (KeyChanges& piece : pieces) delay.Rearrange(piece);
}

TEST(LogOrderTest, TheLatestCounterMovesToTheLastPieceWithEvents) {
  std::vector<KeyChanges> pieces = {{{kOrdersLog, {"1"}}, {"{o}/total", {"1"}}},
                                    {{kOrdersLog, {"2"}}, {OrdersEvent(1), {"v"}}},
                                    {{OrdersEvent(2), {"v"}}},
                                    {{"other", {"v"}}}};
  DelayCounters(pieces);
  EXPECT_THAT(pieces, ElementsAre(ElementsAre(Key("{o}/total")), ElementsAre(Key(OrdersEvent(1))),
                                  ElementsAre(Key(kOrdersLog), Key(OrdersEvent(2))),
                                  ElementsAre(Key("other"))));
  EXPECT_EQ(pieces[2][kOrdersLog].value, "2");
}

TEST(LogOrderTest, ADelayedCounterDoesNotReplaceALaterOne) {
  std::vector<KeyChanges> pieces = {{{kOrdersLog, {"1"}}, {OrdersEvent(1), {"v"}}},
                                    {{kOrdersLog, {"2"}}, {OrdersEvent(2), {"v"}}}};
  DelayCounters(pieces);
  EXPECT_THAT(pieces[0], ElementsAre(Key(OrdersEvent(1))));
  EXPECT_EQ(pieces[1][kOrdersLog].value, "2");
}

}  // namespace
}  // namespace kvd::kvctl
