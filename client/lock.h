// A lock that at most one process holds at a time, and that frees itself when its holder dies.
//
//   auto lock = kvd::client::Lock::Acquire(*client, "locks/report", {.wait = 1min});
//   if (!lock.ok()) return Complain(lock.error());
//   if (!*lock) return Busy();
//   while ((*lock)->held() && HasWork()) Work((*lock)->token());
//
// The lock is a key with a TTL, which is put if it is absent. A thread renews it after each third
// of the TTL. The holder counts the lock as lost when 90 % of the TTL have passed since it first
// sent the last successful renewal. The remaining tenth must cover the drift of the nodes' clocks
// and the delay of their heartbeats, by which a key can end early.
//
// A process can be paused between held() and what it does next. The protected resource should
// therefore refuse a token() that is lower than one it has seen.
//
// A lock needs the right to write its key, and to wait for it also the right to read. It shares the
// connections of a Client, which may be destroyed before it. A partition that refuses puts for a
// full disk refuses renewals, too.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "client/client.h"
#include "client/result.h"
#include "common/clock.h"
#include "common/types.h"

namespace kvd::client {

struct LockOptions {
  // How long the lock outlives a holder that dies. It should be several times as long as a
  // failover.
  std::chrono::milliseconds ttl = std::chrono::seconds(10);

  // How long to wait while somebody else holds the lock, or the cluster does not serve it.
  // Duration::max(): without limit. Waiters are not served in order.
  Duration wait{};

  // For people who get the key: its value is this text, a space and a random number. At most 1 KiB.
  std::string holder{};

  // Asked several times a second while Acquire() waits. False ends the wait.
  std::function<bool()> keep_waiting{};

  // Called at most once, on the lock's thread, as soon as the lock is lost, with one line that says
  // why. It must neither release nor destroy the lock.
  std::function<void(const std::string& why)> on_lost{};

  // Called several times a second while Acquire() waits, with the error if the cluster did not
  // serve the latest call. nullopt: somebody else holds the lock.
  std::function<void(const std::optional<Error>& outage)> on_wait{};
};

class LockKeeper;

// Threading: the const methods are thread-safe, also beside one call of Release().
class Lock {
 public:
  // nullopt: somebody else holds the lock. After kOutcomeUnknown the key may stay for its TTL.
  static Result<std::optional<Lock>> Acquire(const Client& client, std::string_view key,
                                             LockOptions options = {});

  Lock(Lock&&) noexcept;
  Lock& operator=(Lock&&) noexcept;

  // Calls Release().
  ~Lock();

  // The fencing token: the version of the put. Every later holder has a higher one.
  [[nodiscard]] Version token() const;

  // Once false, it stays false. Never waits for a node.
  [[nodiscard]] bool held() const;

  // For how long held() stays true without a further renewal; zero if it is false.
  [[nodiscard]] Duration time_left() const;

  // Waits until held() is false, for at most `timeout`. False: the lock is still held.
  [[nodiscard]] bool AwaitLoss(Duration timeout) const;

  // Deletes the key if it is still this holder's. False: the lock was lost or released before.
  // After an error the key stays until its TTL is over.
  Result<bool> Release();

 private:
  explicit Lock(std::unique_ptr<LockKeeper> keeper);

  std::unique_ptr<LockKeeper> keeper_;
};

}  // namespace kvd::client
