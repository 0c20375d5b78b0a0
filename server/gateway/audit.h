// Writes the audit lines of the log: who has changed the cluster or its access, or has deleted many
// keys, and from where.
//
// Threading: thread-safe. Threads count deletions under separate locks, and Tick() adds them up.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "common/log.h"
#include "server/gateway/origin.h"
#include "server/node/core/operation.h"

namespace kvd::gateway {

// What an audit line calls `operation`; nullopt if it needs none.
[[nodiscard]] std::optional<std::string> AuditedActionOf(const node::Operation& operation);

// A line that lacks only its outcome.
[[nodiscard]] LogLine AuditLine(const Origin& origin, std::string action);

class AuditLog {
 public:
  // So many deletions of one client within a minute get a line.
  static constexpr uint64_t kManyDeletions = 100;

  explicit AuditLog(Logger& logger) : logger_(logger) {}

  // `outcome` is "OK", or the reason of a refusal.
  void Write(LogLine line, std::string_view outcome);

  // For what any client can cause. Only a few such lines are written between two ticks, so that
  // they cannot push others out of the log.
  void WriteSparingly(LogLine line, std::string_view outcome);

  // If there are several keys, `key` is their common prefix.
  void CountDeletion(const Origin& origin, std::string_view key, Instant now, uint64_t keys = 1);

  // Writes the lines of deletions that have ended or have lasted a minute. Call it once a second.
  void Tick(Instant now) ABSL_LOCKS_EXCLUDED(mu_);
  void Flush() { Tick(Instant::max()); }

 private:
  struct Deletions {
    void Add(const Deletions& others);
    void NarrowPrefix(std::string_view key);

    LogLine line;
    std::string prefix;  // That all keys have.
    uint64_t keys = 0;
    Instant first_at{};
    Instant last_at{};
  };
  using DeletionsByClient = absl::flat_hash_map<uint64_t, Deletions>;  // By identity and host.

  struct Stripe {
    absl::Mutex mu;
    DeletionsByClient deletions ABSL_GUARDED_BY(mu);  // Since the last tick.
  };

  void Collect(Stripe& stripe) ABSL_LOCKS_EXCLUDED(mu_);

  Logger& logger_;
  std::array<Stripe, 16> stripes_;
  std::atomic<uint64_t> sparing_lines_ = 0;
  absl::Mutex mu_;
  DeletionsByClient deletions_ ABSL_GUARDED_BY(mu_);
};

}  // namespace kvd::gateway
