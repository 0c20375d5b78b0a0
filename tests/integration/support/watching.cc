#include "tests/integration/support/watching.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <limits>
#include <optional>
#include <stop_token>
#include <utility>

#include "client/scan.h"
#include "tests/support/binaries.h"
#include "tests/support/eventually.h"

namespace kvd::testing {

client::Client ClientOfAll(const Cluster& cluster, int first) {
  client::Options options{.endpoints = {}, .timeout = kTimeout, .tls = cluster.tls()};
  for (int i = 0; i < cluster.size(); ++i) {
    options.endpoints.push_back(cluster.address((first - 1 + i) % cluster.size() + 1));
  }
  return *client::Client::Open(options);
}

std::map<std::string, std::string> ValuesBelow(const client::Client& client,
                                               const std::string& prefix) {
  std::map<std::string, std::string> values;
  client::ScanIterator scan(client, {.prefix = prefix});
  for (auto entry = scan.Next(); !entry.ok() || *entry; entry = scan.Next()) {
    if (!entry.ok()) return {{"the scan failed", entry.error().message}};
    values[(*entry)->key] = (*entry)->value;
  }
  return values;
}

bool EqualsAScan(const client::Mirror& mirror, const client::Client& client) {
  return Eventually([&] {
    std::map<std::string, std::string> values;
    for (const auto& [key, entry] : mirror.All()) values[key] = entry.value;
    return values == ValuesBelow(client, "w/");
  });
}

SecondCluster::SecondCluster(std::string endpoints) : source_(std::move(endpoints)) {
  SetUp();
}

void SecondCluster::SetUp() {
  const std::string state = target_.folder() / "copy.json";
  process_.reset();
  std::filesystem::remove(state);
  process_ = std::make_unique<Process>(Process::Options{
      .command = {KvctlBinary(), "--insecure", "-e", source_, "replicate", "w/", "--to",
                  target_.endpoints(), "--state", state, "--yes", "--standby"}});
  EXPECT_TRUE(Eventually([&] { return process_->err().find("following") != std::string::npos; }))
      << process_->err();
}

bool SecondCluster::EqualsAScan(const client::Client& source) const {
  const client::Client target = target_.ClientOf(1);
  return Eventually([&] { return ValuesBelow(source, "w/") == ValuesBelow(target, "w/"); });
}

KnownWrites::KnownWrites(client::Client client)
    : client_(std::move(client)), thread_([this](const std::stop_token& stop) {
        while (!stop.stop_requested()) WriteOne();
      }) {}

// One to three keys of one tag are put or deleted. The batch is repeated until it is answered.
void KnownWrites::WriteOne() {
  const uint64_t tag = random_.Below(12);
  std::vector<client::BatchItem> items;
  for (uint64_t key = random_.Below(3); key < 3; ++key) {
    items.push_back({fmt::format("w/{{{}}}{}", tag, key)});
    if (random_.Below(4) != 0) items.back().value = fmt::format("{:0500}", done_.load());
  }
  auto batch = client_.Batch(items);
  client::RepeatOptions again;
  while (!batch.ok()) {
    const auto id = batch.error().metadata.find("request_id");
    if (id != batch.error().metadata.end()) again.request_id = client::RequestId::Parse(id->second);
    ASSERT_TRUE(client::IsOutage(batch.error())) << batch.error().message;
    batch = client_.Batch(items, again);
  }
  for (const client::BatchItem& item : items) {
    TrueKey& key = truth_.try_emplace(item.key, TrueKey{batch->served.partition}).first->second;
    key.changes.push_back({batch->version, item.value});
  }
  ++done_;
}

void KnownWrites::Await(int writes) const {
  const int goal = done_ + writes;
  EXPECT_TRUE(Eventually([&] { return done_ >= goal; })) << "the writer is stuck";
}

const TrueKeys& KnownWrites::Stop() {
  thread_ = {};
  return truth_;
}

KeptWatch::KeptWatch(const client::Client& client, bool from_now)
    : from_now_(from_now),
      watcher_(client, {.prefix = "w/"}, {.from_now = from_now, .restarts = true}),
      thread_([this](const std::stop_token& stop) {
        while (!stop.stop_requested()) {
          const auto update = watcher_.NextWithin(std::chrono::milliseconds(20));
          ASSERT_TRUE(update.ok()) << update.error().message;
          if (*update) Keep(**update);
        }
      }) {}

void KeptWatch::Keep(const client::WatchUpdate& update) {
  seen_.emplace_back();
  for (const client::WatchEvent& event : update.events) {
    const auto kind = static_cast<SeenEvent::Kind>(event.kind);
    seen_.back().events.push_back({kind, event.partition, event.key, event.version,
                                   kind == SeenEvent::Kind::kRestart ? event.end : event.value,
                                   event.catching_up});
  }
  token_ = update.token;
  caught_up_ = update.caught_up;
}

void KeptWatch::AwaitCaughtUp() const {
  EXPECT_TRUE(Eventually([this] { return caught_up_.load(); })) << "a watcher does not catch up";
}

void KeptWatch::Stop() {
  thread_ = {};
}

size_t KeptWatch::Count(SeenEvent::Kind kind, bool catching_up) const {
  size_t count = 0;
  for (const SeenUpdate& update : seen_) {
    count += std::ranges::count_if(update.events, [&](const SeenEvent& event) {
      return event.kind == kind && event.catching_up == catching_up;
    });
  }
  return count;
}

std::string KeptWatch::Judge(const client::Client& client, const TrueKeys& truth) {
  Stop();
  watcher_ = client::Watcher(client, {.prefix = "w/"}, {.resume = token_, .restarts = true});
  do {
    const auto update = watcher_.Next();
    if (!update.ok()) return update.error().message;
    Keep(*update);
  } while (!caught_up_);
  for (const auto& [key, history] : truth) {
    seen_.back().must_know[history.partition] = std::numeric_limits<Index>::max();
  }
  return JudgeWatch(truth, seen_, from_now_);
}

}  // namespace kvd::testing
