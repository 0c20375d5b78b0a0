// Estimates which keys and clients keep this node busy, from a random sample of the last seconds.
//
// The unit is an access: one key of an operation, or an operation without keys. The first accesses
// of each second are all sampled, and later ones ever more rarely, with a greater weight. So light
// load is counted exactly, and the sample grows only with the logarithm of heavy load.
//
// Threading: thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "common/random.h"
#include "server/gateway/origin.h"

namespace kvd::observability {
class MetricsPage;
}  // namespace kvd::observability

namespace kvd::gateway {

struct SampledAccess {
  SampledAccess(const Origin& origin, std::string_view its_key, uint64_t its_weight);

  std::string client;
  std::string host;
  std::string key;     // Empty: it has none.
  uint64_t weight;     // The accesses that it stands for.
  uint64_t bytes = 0;  // Of its request and its answer.
  bool writes = false;
  bool is_refused = false;
};

// See kvd.v1.GetActivityResponse.
struct ActivityReport {
  struct Rates {
    [[nodiscard]] double accesses() const { return reads + writes; }

    double reads = 0;
    double writes = 0;
    double bytes = 0;
    double refused = 0;
  };
  struct Row {
    std::string name;
    Rates rates;
    std::string source;
    double source_accesses = 0;
  };

  Rates total;
  std::vector<Row> keys;  // Most accesses first.
  std::vector<Row> clients;
};

class ActivitySampler {
 public:
  // A report has this many rows with the most accesses, and as many others with the most bytes.
  static constexpr size_t kRows = 100;

  explicit ActivitySampler(Instant now) { Tick(now); }

  // Call it for each access. Returns the weight with which to Add() it, or 0.
  [[nodiscard]] uint64_t Draw() {
    constexpr uint64_t kExactPerSecond = 128;
    const uint64_t number = accesses_.fetch_add(1, std::memory_order_relaxed);
    const uint64_t weight = 1 + static_cast<uint32_t>(number) / kExactPerSecond;
    return Random(number).Next() % weight == 0 ? weight : 0;
  }

  void Add(SampledAccess access) ABSL_LOCKS_EXCLUDED(mu_);

  // Call it once a second.
  void Tick(Instant now) ABSL_LOCKS_EXCLUDED(mu_);

  [[nodiscard]] ActivityReport Report(Instant now) ABSL_LOCKS_EXCLUDED(mu_);
  void AddTo(observability::MetricsPage& page, Instant now) ABSL_LOCKS_EXCLUDED(mu_);

 private:
  struct Second {
    Instant began;
    std::vector<SampledAccess> accesses;
  };

  // The low half counts the accesses of this second. The high half makes each second's draws new.
  std::atomic<uint64_t> accesses_ = 0;
  absl::Mutex mu_;
  std::deque<Second> seconds_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::gateway
