// A cluster in memory, for sessions. Nothing is answered before Step(). Several Commons on it
// are several nodes.
//
// Threading: confined to the test.
#pragma once

#include <chrono>
#include <ctime>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "common/random.h"
#include "server/resp/scripts/sandbox.h"
#include "server/resp/tasks/backend.h"

namespace kvd::resp {

class FakeBackend final : public Backend {
 public:
  using Parts = std::map<PartNumber, std::string>;

  static constexpr UnixMillis kStartTime = 1'800'000'000'000;
  static constexpr uint32_t kPartitions = 4;

  FakeBackend() {
    in_effect.resp.allow_unfixed_lua = true;
    page_cache_.SetCapacity(size_t{64} << 20U);
  }

  // Carries out what has been asked so far. If that is nothing, time passes to the next timer,
  // unless that is more than `wait` away. Returns false if nothing was done.
  bool Step(Duration wait = Duration::max());

  // As another node would.
  void Put(const std::string& key, const std::string& value);

  // As when the asking process dies: what it waits for never comes.
  void ForgetCallbacks() {
    asked_.clear();
    timers_.clear();
    watches_.clear();
  }

  void EndWatches(Reason reason);
  void RestartWatches();
  [[nodiscard]] size_t open_watches() const { return watches_.size(); }

  // From now on operations, answers and events take random times, and so overtake each other.
  void Shuffle(uint64_t seed);
  void Pass(Duration time) { now_ += time; }

  std::optional<Refusal> Authorize(const gateway::Caller& caller,
                                   const security::AccessRequest& access) override;
  void Ask(const gateway::Caller& caller, node::Operation operation, Answered answered) override;
  void After(Duration pause, absl::AnyInvocable<void()> then) override {
    timers_.emplace(now_ + pause, std::move(then));
  }
  node::WatchId Watch(node::WatchRequest request, Updated updated) override;
  void Acknowledge(node::WatchId id) override;
  void Unwatch(node::WatchId id) override { watches_.erase(id); }
  void Offload(Job job, absl::AnyInvocable<void(Sandbox&)> work,
               absl::AnyInvocable<void()> then) override;
  void Log(const std::string& /*same*/, LogLine line) override {
    logged.push_back(std::move(line));
  }
  Instant Now() override { return now_; }
  uint64_t Draw() override { return random_.Next(); }
  UnixMillis ClusterTime() override { return time(); }
  Sandbox& sandbox() override { return sandbox_; }
  PageCache& page_cache() override { return page_cache_; }
  std::shared_ptr<const security::Rules> access_rules() override {
    security::FileAccess file{.uri_prefix = in_effect.uri_prefix};
    file.auth.rules = rules;
    return std::make_shared<const security::Rules>(file, config::AccessPolicy(), access_revision,
                                                   security::ClientDefault::kAllKeys);
  }
  const Settings& settings() override { return in_effect; }
  ClusterFacts cluster() override {
    if (!knows_cluster) return {};
    return {.partitions = kPartitions,
            .replicas = replicas,
            .has_key_tags = has_key_tags,
            .was_founded_with_databases = true,
            .allows_parts = allows_parts,
            .allows_notes_with_ranges = allows_notes_with_ranges};
  }

  Settings in_effect{.resp = {}, .limits = {}, .uri_prefix = "kvd://test/"};
  bool knows_cluster = true;
  bool has_key_tags = false;
  bool allows_parts = true;
  bool allows_notes_with_ranges = true;
  bool has_atomic_pages = true;                    // False, as below feature level 11.
  uint32_t max_atomic_keys = node::kMaxScanLimit;  // An atomic page ends early at so many.
  uint32_t replicas = 3;
  std::map<PartitionId, int64_t> lagging;  // How many of its replicas lack the last write.
  bool holds_updates = false;              // Watches report nothing meanwhile.
  int answers_to_lose = 0;  // So many writes are carried out, and get OUTCOME_UNKNOWN.
  uint32_t access_revision = 0;
  Duration worker_delay = {};  // How long offloaded work waits for its turn.
  std::vector<LogLine> logged;
  uint64_t sent_bytes = 0;  // Of the values that reads have returned.
  std::vector<config::AuthRule> rules;
  std::map<std::string, node::Found> keys;
  std::map<std::string, Parts> parts;
  std::map<Version, Parts> drafts;

  // What lookups of parts read, by the version at which each was opened.
  struct Snapshot {
    std::map<std::string, node::Found> keys;
    std::map<std::string, Parts> parts;
  };
  std::map<Index, Snapshot> snapshots;
  std::map<uint64_t, std::map<std::string, node::Found>> range_snapshots;  // By their ids.
  std::vector<std::string> served;  // The kind of each operation so far: "get", "transact".

  // Sees each operation before it is carried out, and may refuse it.
  std::function<std::optional<Refusal>(const node::Operation&)> before;

 private:
  struct OpenWatch {
    node::WatchQuery query;
    Updated updated;
    std::vector<node::WatchEvent> events = {};
    bool is_new = true;
    bool is_acknowledged = true;
  };

  [[nodiscard]] Duration Delay();
  [[nodiscard]] bool SendUpdates();
  void AddState(OpenWatch& watch) const;
  void Report(const std::string& key);
  [[nodiscard]] node::WatchEvent EventOf(const std::string& key) const;
  [[nodiscard]] node::Result Read(const node::AtomicRead& read);
  [[nodiscard]] node::Result CommitOnce(const node::Command& command);
  [[nodiscard]] node::Result Commit(const node::Command& command);
  [[nodiscard]] bool HasChanged(const node::RangeCheck& check) const;
  [[nodiscard]] UnixMillis time() const {
    return kStartTime + Milliseconds(now_.time_since_epoch());
  }
  [[nodiscard]] node::Result Serve(const node::Operation& operation);
  [[nodiscard]] node::Found Find(const std::string& key, bool omits_value = false,
                                 Version cached = 0) const;
  [[nodiscard]] node::Result Write(const node::KeyWrite& write);
  void Edit(const node::KeyWrite& write, UnixMillis end);
  [[nodiscard]] node::FoundParts ReadParts(const node::GetParts& read);
  [[nodiscard]] node::ScanPage Page(const node::Scan& scan) const;
  [[nodiscard]] node::Result PageOfSnapshot(const node::Scan& scan, uint64_t id);
  [[nodiscard]] node::RangesRead TakeOrRelease(const node::RangeRead& read);
  [[nodiscard]] node::Result LookUp(const node::ScanQuery& query);

  Instant now_;
  Version version_ = 0;
  Random random_{1};
  PageCache page_cache_;
  Sandbox sandbox_{
      [] { return Duration(std::clock() * (1'000'000'000 / CLOCKS_PER_SEC)); },
      []() -> Duration { return std::chrono::steady_clock::now().time_since_epoch(); }};
  std::deque<std::pair<node::Operation, Answered>> asked_;
  std::multimap<Instant, absl::AnyInvocable<void()>> timers_;
  std::map<node::WatchId, OpenWatch> watches_;
  // The digest and the result of each request, by client and sequence.
  std::map<std::pair<uint64_t, uint64_t>, std::pair<uint32_t, node::Result>> decided_;
  uint64_t last_watch_ = 0;
  uint64_t last_range_snapshot_ = 0;
  bool shuffles_ = false;
};

}  // namespace kvd::resp
