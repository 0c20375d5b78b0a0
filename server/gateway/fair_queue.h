// Counts what each client has in flight. While FairLimit sets a limit, work beyond it waits here,
// in a queue per client, and not in the node's queues, which all clients share.
//
// Work waits and is not refused, because a refusal costs gRPC as much as an answer, and clients
// repeat it. A client whose calls wait soon stops sending.
//
// Threading: thread-safe. Never calls out under its lock. While there is no limit, a client's first
// request of an interval takes the lock, and opens a fast path without it for the further ones.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/functional/any_invocable.h"
#include "absl/synchronization/mutex.h"
#include "common/clock.h"
#include "server/gateway/fair_limit.h"

namespace kvd::observability {
class MetricsPage;
}  // namespace kvd::observability

namespace kvd::gateway {

class FairQueue {
 private:
  struct Account;

 public:
  static constexpr Duration kLongestWait = std::chrono::seconds(1);

  // Work in flight. It may be split into copies whose costs add up to its own.
  struct Turn {
    Account* account = nullptr;
    uint64_t cost = 0;
    Instant since{};
    bool writes = false;  // For its holder to set.
  };

  // Called on any thread, perhaps within Wait(). It must only pass the work on.
  using Start = absl::AnyInvocable<void(Turn)>;

  FairQueue(uint64_t max_inflight_bytes, uint32_t shards) : limit_(shards) {
    SetMaxInflightBytes(max_inflight_bytes);
  }
  void SetMaxInflightBytes(uint64_t bytes) ABSL_LOCKS_EXCLUDED(mu_);

  // nullopt if `cost` does not fit the client's limit now. REQUIRES: cost > 0.
  [[nodiscard]] std::optional<Turn> TryEnter(uint64_t client, uint64_t cost, Instant now)
      ABSL_LOCKS_EXCLUDED(mu_);

  // Calls `start` as soon as `cost` fits, or the client has nothing in flight.
  void Wait(uint64_t client, uint64_t cost, Instant now, Start start) ABSL_LOCKS_EXCLUDED(mu_);

  // Whether more work of the client should be refused: its queue is older than kLongestWait, or has
  // its share of the memory for all queues.
  [[nodiscard]] bool IsFull(uint64_t client, Instant now) ABSL_LOCKS_EXCLUDED(mu_);

  // REQUIRES: once for each turn.
  void Leave(std::span<const Turn> turns, Instant now) ABSL_LOCKS_EXCLUDED(mu_);

  // For operations of other nodes' clients. They never wait, and their clients are not known here.
  // But a trickle of them counts as a light client.
  void CountForwarded(uint64_t operations) { forwarded_ += operations; }

  // Lets time pass while no work comes or goes.
  void Tick(Instant now) { Leave({}, now); }

  // Starts all waiting work, and limits no client from now on.
  void Drain(Instant now) ABSL_LOCKS_EXCLUDED(mu_);

  void AddTo(observability::MetricsPage& page) ABSL_LOCKS_EXCLUDED(mu_);

 private:
  struct Waiter {
    Turn turn;
    Start start;
  };
  using Waiters = std::list<Waiter>;

  // The fast path uses only the atomic members. All others need the lock.
  struct Account {
    // No limit could go below a single turn, however large that is.
    [[nodiscard]] bool IsAbove(uint64_t floor) const {
      return running > floor && running > last_turn;
    }

    // Of two threads at once the lower value may win, which is close enough.
    void RaisePeak(uint64_t cost) {
      if (cost > peak) peak.store(cost, std::memory_order_relaxed);
    }

    std::atomic<uint64_t> client = 0;
    std::atomic<bool> has_fast_path = false;
    std::atomic<uint64_t> running = 0;  // Costs, as are the next three.
    uint64_t waiting = 0;
    std::atomic<uint64_t> peak = 0;  // Of their sum. It decays.
    uint64_t last_turn = 0;
    int intervals_until_heavy = 0;  // Above 0 once FairLimit has heard of a light request.
    Instant used_at{};
    Waiters waiters;
  };

  [[nodiscard]] std::optional<Turn> TryEnterLocked(uint64_t client, uint64_t cost, Instant now)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  [[nodiscard]] Account& OpenAccountLocked(uint64_t client) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void CloseIdleAccountsLocked(Instant now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void OnLightRequestLocked(Account& sender, Instant now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void ForgetGrownClientsLocked(Instant now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  [[nodiscard]] bool FitsLocked(const Account& account, uint64_t cost) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void ReleaseLocked(Account& account, Instant now, Waiters& released)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void AdvanceLocked(Instant now, Waiters& released) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void JudgeForwardedLocked(Instant now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  static void StartAll(Waiters& released);

  // Where the fast path finds an account, by the client's id. Clients may displace each other.
  std::array<std::atomic<Account*>, 4096> slots_{};
  std::atomic<uint64_t> forwarded_ = 0;  // In this interval.
  absl::Mutex mu_;
  FairLimit limit_ ABSL_GUARDED_BY(mu_);
  absl::flat_hash_map<uint64_t, std::unique_ptr<Account>> accounts_ ABSL_GUARDED_BY(mu_);
  // Accounts are reused and never freed, because the fast path may have found one just before it
  // was closed. At worst, that one turn counts for another client.
  std::vector<std::unique_ptr<Account>> closed_ ABSL_GUARDED_BY(mu_);
  uint64_t light_requests_ ABSL_GUARDED_BY(mu_) = 0;  // In this interval.
  Instant interval_ends_at_ ABSL_GUARDED_BY(mu_){};
  uint64_t answered_ ABSL_GUARDED_BY(mu_) = 0;  // Turns, in this interval.
  Instant trickle_at_ ABSL_GUARDED_BY(mu_){};
  Instant trickle_counts_until_ ABSL_GUARDED_BY(mu_){};
  uint64_t highest_peak_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t max_waiting_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t waiting_clients_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t delayed_ ABSL_GUARDED_BY(mu_) = 0;
  Duration delay_ ABSL_GUARDED_BY(mu_){};
  bool is_draining_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace kvd::gateway
