// The load for C++. ../README.md has the protocol that it speaks.
//
//   width_load kvd ENDPOINTS

#include <absl/synchronization/mutex.h>
#include <fmt/core.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <functional>
#include <future>
#include <iostream>
#include <map>
#include <optional>
#include <random>
#include <sstream>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "client/client.h"
#include "client/lock.h"
#include "client/mirror.h"
#include "client/scan.h"
#include "client/session.h"
#include "client/snapshot.h"
#include "client/transaction.h"
#include "client/watch.h"

namespace kvd::client {
namespace {

constexpr size_t kKeys = 10'000;
constexpr size_t kManyKeys = 100;
constexpr size_t kWatchedKeys = 2000;
constexpr size_t kValueBytes = 100;
constexpr size_t kLargeBytes = 100'000;

// The argument is the number of the call, from 0.
using Call = std::function<void(size_t)>;
using Calls = std::map<std::string, Call>;

[[noreturn]] void Fail(std::string_view message) {
  std::cerr << "width_load: " << message << "\n";
  std::_Exit(1);
}

template <typename T>
T Must(Result<T> result) {
  if (!result.ok()) Fail(result.error().message);
  return *std::move(result);
}

void Expect(size_t got, size_t want) {
  if (got != want) Fail(fmt::format("a call has returned {} in place of {}", got, want));
}

size_t SizeOf(const std::optional<Entry>& entry) {
  return entry ? entry->value.size() : 0;
}

size_t Below(size_t limit) {
  thread_local std::minstd_rand random(std::random_device{}());
  return random() % limit;
}

std::string_view Value(size_t size = kValueBytes) {
  static const std::string letters = [] {
    std::string all(3 * kLargeBytes, ' ');
    for (char& letter : all) letter = static_cast<char>('a' + Below(26));
    return all;
  }();
  return std::string_view(letters).substr(Below(2 * kLargeBytes), size);
}

std::string Key(size_t number) {
  return fmt::format("k/{:05}", number);
}
std::string AnyKey() {
  return Key(Below(kKeys));
}
std::string LargeKey(size_t number) {
  return fmt::format("big/{}", number % 10);
}
std::string PrefixOfTen() {
  return fmt::format("k/{:04}", Below(kKeys / 10));
}
std::string PrefixOfHundred() {
  return fmt::format("k/{:03}", Below(kKeys / 100));
}

std::vector<std::string> AnyKeys() {
  std::vector<std::string> keys;
  const size_t first = Below(kKeys - kManyKeys);
  for (size_t i = 0; i < kManyKeys; ++i) keys.push_back(Key(first + i));
  return keys;
}

// Returns keys of one partition.
std::vector<std::string> TaggedKeys(size_t number) {
  std::vector<std::string> keys;
  for (size_t i = 0; i < kManyKeys; ++i) keys.push_back(fmt::format("{{b{}}}/{}", number % 20, i));
  return keys;
}

std::vector<BatchItem> Puts(std::vector<std::string> keys) {
  std::vector<BatchItem> items;
  for (std::string& key : keys) {
    items.push_back({.key = std::move(key), .value = std::string(Value())});
  }
  return items;
}

void GetMany(const Client& client, ReadOptions options) {
  size_t bytes = 0;
  for (auto& each : client.GetMany(AnyKeys(), options)) {
    bytes += SizeOf(Must(std::move(each)).entry);
  }
  Expect(bytes, kManyKeys * kValueBytes);
}

void Read(const Client& client) {
  size_t bytes = 0;
  for (const GetAnswer& each : Must(client.Read(AnyKeys()))) bytes += SizeOf(each.entry);
  Expect(bytes, kManyKeys * kValueBytes);
}

void Transfer(const Client& client) {
  const std::vector<std::string> keys = {Key(Below(kKeys / 2)), Key(kKeys / 2 + Below(kKeys / 2))};
  Must(client.Transact([&](Transaction& transaction) {
    const auto values = transaction.GetMany(keys);
    if (!values.ok()) return;  // Transact() runs the function again, or returns the error.
    if (!(*values)[0] || !(*values)[1]) Fail("a transaction has not found its keys");
    transaction.Put(keys[0], *(*values)[1]);
    transaction.Put(keys[1], *(*values)[0]);
  }));
}

size_t Scan(const Client& client, std::string prefix) {
  size_t found = 0;
  for (ScanIterator entries(client, {.prefix = std::move(prefix)}); Must(entries.Next());) ++found;
  return found;
}

void ReadSnapshot(const Client& client) {
  const Snapshot snapshot = Must(client.Snapshot({{.prefix = PrefixOfHundred()}}));
  Expect(Must(snapshot.List({}, 100)).entries.size(), 100);
}

// `last` is the rest of the prefix's last key.
void OpenMirror(const Client& client, const std::string& prefix, const char* last) {
  Expect(SizeOf(Must(Mirror::Open(client, prefix)).Get(prefix + last)), kValueBytes);
}

void TakeLock(const Client& client, size_t number) {
  std::optional<Lock> lock = Must(Lock::Acquire(client, fmt::format("lock/{}", number)));
  if (!lock || !Must(lock->Release())) Fail("a free lock was not acquired and released");
}

void UseSession(const Client& client, size_t number) {
  Session session = Must(Session::Open(client));
  Must(session.Put(fmt::format("session/{}", number), Value()));
  Must(session.Close());
}

// Returns when the watch is open. A thread then counts its events.
std::future<size_t> OpenWatch(const Client& client) {
  Watcher watcher(client, {.prefix = "w/"}, {.from_now = true});
  while (!Must(watcher.Next()).caught_up) {
  }
  return std::async(std::launch::async, [opened = std::move(watcher)]() mutable {
    size_t events = 0;
    while (events < kWatchedKeys) events += Must(opened.Next()).events.size();
    return events;
  });
}

Calls CallsOf(const Client& client, std::future<size_t>& watched) {
  return {
      {"get", [&](size_t) { Expect(SizeOf(Must(client.Get(AnyKey())).entry), kValueBytes); }},
      {"put", [&](size_t) { Must(client.Put(AnyKey(), Value())); }},
      {"get_100k",
       [&](size_t i) { Expect(SizeOf(Must(client.Get(LargeKey(i))).entry), kLargeBytes); }},
      {"put_100k", [&](size_t i) { Must(client.Put(LargeKey(i), Value(kLargeBytes))); }},
      {"get_many", [&](size_t) { GetMany(client, {}); }},
      {"get_each", [&](size_t) { GetMany(client, {.atomic = false}); }},
      {"read", [&](size_t) { Read(client); }},
      {"batch", [&](size_t i) { Must(client.Batch(Puts(TaggedKeys(i)))); }},
      {"commit", [&](size_t) { Must(client.Transact(Puts(AnyKeys()))); }},
      {"transfer", [&](size_t) { Transfer(client); }},
      {"scan_10", [&](size_t) { Expect(Scan(client, PrefixOfTen()), 10); }},
      {"scan_all", [&](size_t) { Expect(Scan(client, "k/"), kKeys); }},
      {"count", [&](size_t) { Expect(Must(client.Count({.prefix = "k/"})), kKeys); }},
      {"count_10", [&](size_t) { Expect(Must(client.Count({.prefix = PrefixOfTen()})), 10); }},
      {"snapshot", [&](size_t) { ReadSnapshot(client); }},
      {"mirror", [&](size_t) { OpenMirror(client, "k/", "09999"); }},
      {"mirror_10", [&](size_t) { OpenMirror(client, PrefixOfTen(), "9"); }},
      {"lock", [&](size_t i) { TakeLock(client, i); }},
      {"session", [&](size_t i) { UseSession(client, i); }},
      {"open_watch", [&](size_t) { watched = OpenWatch(client); }},
      {"watch", [&](size_t) { Expect(watched.get(), kWatchedKeys); }},
      {"del_prefix", [&](size_t) { Expect(Must(client.DeletePrefix("w/")), kWatchedKeys); }},
  };
}

void Repeat(const Call& call, size_t count, size_t callers) {
  std::atomic<size_t> next = 0;
  std::vector<std::jthread> threads;
  while (threads.size() < callers) {
    threads.emplace_back([&] {
      for (size_t number = next++; number < count; number = next++) call(number);
    });
  }
}

void Serve(const std::string& endpoints) {
  Options options{.endpoints = {}, .timeout = std::chrono::seconds(60)};
  std::istringstream list(endpoints);
  for (std::string each; std::getline(list, each, ',');) options.endpoints.push_back(each);
  const Client client = Must(Client::Open(options));
  std::future<size_t> watched;
  const Calls calls = CallsOf(client, watched);
  for (const auto& [name, call] : calls) std::cout << name << ' ';
  std::cout << std::endl;

  std::string name;
  for (size_t count = 0, callers = 0; std::cin >> name >> count >> callers;) {
    const auto call = calls.find(name);
    if (call == calls.end()) Fail("there is no operation " + name);
    Repeat(call->second, count, callers);
    std::cout << "done" << std::endl;
  }
}

}  // namespace
}  // namespace kvd::client

int main(int argc, char** argv) {
  if (argc != 3) kvd::client::Fail("usage: width_load kvd ENDPOINTS");
  // Debian builds Abseil with deadlock detection, which slows down every lock.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  kvd::client::Serve(argv[2]);
}
