// A cluster in memory, for sessions. Nothing is answered before Step() or Settle().
//
// Threading: confined to the test.
#pragma once

#include <chrono>
#include <ctime>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/random.h"
#include "server/resp/scripts/sandbox.h"
#include "server/resp/session/backend.h"

namespace kvd::resp {

class FakeBackend final : public Backend {
 public:
  static constexpr UnixMillis kStartTime = 1'800'000'000'000;
  static constexpr uint32_t kPartitions = 4;

  // Carries out what has been asked so far. If that is nothing, time passes to the next timer.
  // Returns false if there is neither.
  bool Step();

  // As another node would.
  void Put(const std::string& key, const std::string& value) { keys[key] = {value, ++version_}; }
  void Pass(Duration time) { now_ += time; }

  std::optional<Refusal> Authorize(const gateway::Caller& caller,
                                   const security::AccessRequest& access) override;
  void Ask(const gateway::Caller& caller, node::Operation operation, Answered answered) override;
  void After(Duration pause, absl::AnyInvocable<void()> then) override {
    timers_.emplace(now_ + pause, std::move(then));
  }
  Instant Now() override { return now_; }
  uint64_t Draw() override { return random_.Next(); }
  Workspace::Surroundings Surroundings() override;
  const Settings& settings() override { return in_effect; }
  ClusterFacts cluster() override { return {kPartitions, 3, false, has_reservations}; }

  Settings in_effect{.resp = {}, .limits = {}, .uri_prefix = "kvd://test/"};
  bool has_reservations = true;
  std::vector<config::AuthRule> rules;
  std::map<std::string, node::Found> keys;
  std::vector<std::string> served;  // The kind of each operation so far: "get", "transact".

  // Sees each operation before it is carried out, and may refuse it.
  std::function<std::optional<Refusal>(const node::Operation&)> before;

 private:
  [[nodiscard]] UnixMillis time() const {
    return kStartTime + Milliseconds(now_.time_since_epoch());
  }
  [[nodiscard]] node::Result Serve(const node::Operation& operation);
  [[nodiscard]] node::Found Find(const std::string& key, bool omits_value = false) const;
  [[nodiscard]] node::Result Write(const node::KeyWrite& write);
  [[nodiscard]] node::ScanPage Page(const node::Scan& scan) const;

  Instant now_;
  Version version_ = 0;
  Random random_{1};
  Sandbox sandbox_{
      [] { return Duration(std::clock() * (1'000'000'000 / CLOCKS_PER_SEC)); },
      []() -> Duration { return std::chrono::steady_clock::now().time_since_epoch(); }};
  std::deque<std::pair<node::Operation, Answered>> asked_;
  std::multimap<Instant, absl::AnyInvocable<void()>> timers_;
};

}  // namespace kvd::resp
