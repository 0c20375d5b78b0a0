// A lock that at most one process holds at a time, and that frees itself when its holder dies.
//
//   auto lock = kvd::client::Lock::Acquire(*client, "locks/report", {.wait = 1min});
//   if (!lock.ok()) return Complain(lock.error());
//   if (!*lock) return Busy();
//   while ((*lock)->held() && HasWork()) Work((*lock)->token());
//
// The lock is a key with a TTL, created by a put-if-absent. A thread renews it after each third of
// the TTL. The holder treats the lock as lost when 90 % of the TTL has passed since it first sent
// the last successful renewal. The remaining 10 % must cover the drift of the nodes' clocks and the
// delay of their heartbeats, which can make a key expire early.
//
// A process can be paused between held() and its next action. The protected resource should
// therefore reject a token() that is lower than one it has seen. For writes to kvd, use guard().
//
// A lock needs write permission for its key, and waiting for it, by a watch, also needs read
// permission. It shares the connections of a Client, and may outlive that Client. A partition that
// refuses puts because of a full disk also refuses renewals.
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
  // How long the lock outlives a dead holder. Should be several times the duration of a failover.
  std::chrono::milliseconds ttl = std::chrono::seconds(10);

  // How long Acquire() waits while another process holds the lock or the cluster is unavailable.
  // Duration::max(): no limit. Only the waiters of one Client are served in order.
  Duration wait{};

  // A description of the holder, at most 1 KiB. Client::LockHolder() returns it. The lock's key
  // stores this text, followed by a space and a random number.
  std::string holder{};

  // Called several times a second while Acquire() waits. Return false to stop waiting.
  std::function<bool()> keep_waiting{};

  // Called at most once, on the renewal thread, as soon as the lock is lost. `why` is one line. The
  // callback must neither release nor destroy the lock.
  std::function<void(const std::string& why)> on_lost{};

  // Called several times a second while Acquire() waits. `outage` is the error of the latest
  // attempt, or nullopt if another process holds the lock. Without this callback, a client that has
  // never reached a node says so once on stderr.
  std::function<void(const std::optional<Error>& outage)> on_wait{};
};

class LockKeeper;

// Threading: the const methods are thread-safe, and may run concurrently with one Release().
// No method may be called in a signal handler.
class Lock {
 public:
  // Acquires the lock, or returns nullopt if another process holds it. After a kOutcomeUnknown
  // error, the lock's key may have been created and then blocks others for up to one TTL.
  static Result<std::optional<Lock>> Acquire(const Client& client, std::string_view key,
                                             LockOptions options = {});

  Lock(Lock&&) noexcept;
  Lock& operator=(Lock&&) noexcept;

  // Calls Release().
  ~Lock();

  // The fencing token: the version of the put that took the lock. Later holders have higher ones.
  [[nodiscard]] Version token() const;

  // An item that makes a batch or transaction depend on this lock. Its condition holds through
  // renewals, until the key is released, expires or is overwritten. Needs read permission.
  [[nodiscard]] BatchItem guard() const;

  // Whether the lock is still held. Never waits for a node. Once it is false, it stays false.
  [[nodiscard]] bool held() const;

  // How long held() stays true without another renewal. Zero if the lock is not held.
  [[nodiscard]] Duration time_left() const;

  // Waits up to `timeout` for held() to become false. Returns false if the lock is still held.
  [[nodiscard]] bool AwaitLoss(Duration timeout) const;

  // Deletes the key if this holder still owns it. Returns false if the lock was already lost or
  // released. After an error the key remains until its TTL expires.
  Result<bool> Release();

 private:
  explicit Lock(std::unique_ptr<LockKeeper> keeper);

  std::unique_ptr<LockKeeper> keeper_;
};

}  // namespace kvd::client
