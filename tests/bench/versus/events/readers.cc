#include "tests/bench/versus/events/readers.h"

#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

#include "client/event_log.h"
#include "client/scan.h"
#include "client/watch.h"
#include "common/check.h"
#include "tests/bench/versus/figure.h"
#include "tests/bench/versus/load/routes.h"
#include "tests/bench/versus/load/stamp.h"

namespace kvd::bench {
namespace {

// The first writes are not counted, because the reader may still be connecting.
constexpr int kWarmUpWrites = 5;

// The pause before each write, in which the reader begins to wait again.
constexpr std::chrono::milliseconds kPauseBeforeWrite(2);

template <typename T>
T ValueOrAbort(client::Result<T> result) {
  KVD_CHECK(result.ok(), result.error().message);
  return std::move(*result);
}

using WriteValue = std::function<void(const client::Client& writer, const std::string& value)>;
using AwaitValue = std::function<std::string()>;

// Returns a reader of the values that are written from now on.
using OpenReader = std::function<AwaitValue(const client::Client& reader)>;

double TimeOneDelivery(const client::Client& writer, const WriteValue& write,
                       const AwaitValue& await, std::string value) {
  auto delivery = std::async(std::launch::async, [&] {
    std::string delivered = await();
    return std::pair(1000 * SecondsSince(StampOf(delivered)), std::move(delivered));
  });
  std::this_thread::sleep_for(kPauseBeforeWrite);
  SetStamp(value, std::chrono::steady_clock::now());
  write(writer, value);
  const auto [latency_ms, delivered] = delivery.get();
  KVD_CHECK(delivered == value, "the reader got another value than the one that was written");
  return latency_ms;
}

LoadResult MeasureLatency(const client::Options& access, const std::string& key, double seconds,
                          const WriteValue& write, const OpenReader& open) {
  const auto client_at = [&](const std::string& endpoint) {
    return ValueOrAbort(client::Client::Open({.endpoints = {endpoint}, .timeout = access.timeout}));
  };
  const auto& endpoints = access.endpoints;
  const client::Client writer = client_at(endpoints[Routes::ToOwners(endpoints).Of(key)]);
  Random random(1);
  std::vector<double> latencies_ms;
  for (const std::string& endpoint : endpoints) {
    const client::Client reader = client_at(endpoint);
    const AwaitValue await = open(reader);
    const auto deliver = [&] {
      return TimeOneDelivery(writer, write, await, std::string(RandomValue(random)));
    };
    for (int i = 0; i < kWarmUpWrites; ++i) deliver();
    const auto began = std::chrono::steady_clock::now();
    while (SecondsSince(began) < seconds / static_cast<double>(endpoints.size()))
      latencies_ms.push_back(deliver());
  }
  return Summarise(std::move(latencies_ms), seconds);
}

LoadResult RateSince(std::chrono::steady_clock::time_point began, uint64_t count) {
  const auto operations = static_cast<double>(count);
  return {.operations = operations, .per_second = operations / SecondsSince(began)};
}

}  // namespace

LoadResult MeasureFollowerLatency(const client::Options& access, const std::string& log,
                                  double seconds) {
  const auto write = [&](const client::Client& writer, const std::string& value) {
    ValueOrAbort(writer.Append(log, value));
  };
  return MeasureLatency(access, log, seconds, write, [&](const client::Client& reader) {
    const auto counter = ValueOrAbort(reader.Get(log)).entry;
    const uint64_t last = counter ? std::stoull(counter->value) : 0;
    return [follower = std::make_shared<client::EventFollower>(
                reader, log, client::FollowOptions{.after = last})] {
      return ValueOrAbort(follower->Next()).value;
    };
  });
}

LoadResult MeasureWatchLatency(const client::Options& access, const std::string& key,
                               double seconds) {
  const auto write = [&](const client::Client& writer, const std::string& value) {
    ValueOrAbort(writer.Put(key, value));
  };
  return MeasureLatency(access, key, seconds, write, [&](const client::Client& reader) {
    const auto watcher = std::make_shared<client::Watcher>(reader, client::WatchedKeys{.key = key});
    for (bool caught_up = false; !caught_up;) caught_up = ValueOrAbort(watcher->Next()).caught_up;
    return [watcher] {
      client::WatchUpdate update;
      while (update.events.empty()) update = ValueOrAbort(watcher->Next());
      return std::move(update.events.back().value);
    };
  });
}

LoadResult MeasureCatchUp(const client::Client& client, const std::string& log, uint64_t after,
                          uint64_t events) {
  const auto began = std::chrono::steady_clock::now();
  client::EventFollower follower(client, log, {.after = after});
  for (uint64_t position = after + 1; position <= after + events; ++position)
    KVD_CHECK_OP(==, ValueOrAbort(follower.Next()).position, position);
  return RateSince(began, events);
}

LoadResult MeasureScan(const client::Client& client, const std::string& prefix, uint64_t keys) {
  const auto began = std::chrono::steady_clock::now();
  client::ScanIterator scan(client, {.prefix = prefix});
  uint64_t found = 0;
  while (ValueOrAbort(scan.Next())) ++found;
  KVD_CHECK_OP(==, found, keys);
  return RateSince(began, keys);
}

}  // namespace kvd::bench
