#include "server/partition/event_batch.h"

#include <gtest/gtest.h>

#include <string>
#include <tuple>
#include <vector>

namespace kvd::partition {
namespace {

using namespace std::string_view_literals;

auto Fields(const EventView& event) {
  return std::tuple(event.kind, event.version, event.key, event.value, event.expires_at);
}

EventBatch Pack(const std::vector<EventView>& events) {
  EventBatch::Builder builder;
  for (const EventView& event : events) builder.Add(event);
  return builder.Build();
}

TEST(EventBatchTest, ReturnsItsEventsInOrder) {
  const std::vector<EventView> events = {
      {.version = 7, .key = "a\0b"sv, .value = "\xff\0"sv, .expires_at = 1'800'000'000'000},
      {.version = 7, .key = "empty"},
      {.kind = WatchEvent::Kind::kDeleted, .version = 8, .key = "a"},
      {.kind = WatchEvent::Kind::kExpired, .version = Version{1} << 40U, .key = "b"}};
  const EventBatch batch = Pack(events);

  EventBatch::Reader reader(batch);
  for (const EventView& expected : events) {
    EXPECT_EQ(Fields(reader.Next().value_or(EventView())), Fields(expected));
  }
  EXPECT_FALSE(reader.Next());
}

TEST(EventBatchTest, WithoutEventsItIsEmpty) {
  const EventBatch batch = Pack({});
  EXPECT_TRUE(batch.empty());
  EXPECT_FALSE(EventBatch::Reader(batch).Next());
}

// A watcher that does not read holds its values. They must not hold the batches that they were in.
TEST(EventBatchTest, SharesAValueOnlyIfItIsMostOfTheBatch) {
  const std::string large(1000, 'x');
  const EventBatch batch = Pack({{.key = "a", .value = "small"}, {.key = "b", .value = large}});
  EventBatch::Reader reader(batch);
  const EventView first = reader.Next().value_or(EventView());
  const EventView second = reader.Next().value_or(EventView());

  const SharedBytes copied = batch.ValueOf(first);
  EXPECT_EQ(copied.view(), "small");
  EXPECT_NE(copied.view().data(), first.value.data());
  const SharedBytes shared = batch.ValueOf(second);
  EXPECT_EQ(shared.view(), large);
  EXPECT_EQ(shared.view().data(), second.value.data());
}

}  // namespace
}  // namespace kvd::partition
