// The blocking commands of this node that have found nothing, in a line for each key. A round that
// may write a key claims its line, and serves those that it can. A waiter is due for a key that was
// written since its last attempt, and then a round is asked for. For a waiter with kNeedsItsKeys,
// a deletion counts as a write.
//
// A claimed waiter may be in a commit, so neither its timeout nor anything else ends it meanwhile.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "common/lookup_map.h"
#include "server/resp/tasks/task.h"
#include "server/resp/waiting/key_watches.h"

namespace kvd::resp {

class Waiters {
 public:
  struct Line {
    std::string_view key;
    std::vector<Task*> tasks = {};  // Oldest first.
    bool is_due = false;
    bool needs_key = false;   // One of the tasks has kNeedsItsKeys.
    bool is_drained = false;  // The round sets this if the key was absent.
  };

  struct Claim {
    std::vector<Line> lines = {};  // In the order of their keys.
    std::vector<uint64_t> tickets = {};
    Instant at = {};
  };

  // `wake` asks for a round that has `key`. Call OnWoken() when that has ended.
  Waiters(Backend& backend, std::function<void(const std::string& key)> wake);

  // Calls `ended`, never within this call or Interrupt(). If the task has no reply then, it is
  // abandoned, or is to be run again. REQUIRES: the task must park.
  void Park(Task& task, absl::AnyInvocable<void()> ended);

  // Ends the wait with `reply`, unless a round serves it first. A no-op if it has ended.
  void Interrupt(const Task& task, std::optional<Reply> reply);

  // Also claims the lines to which these waiters move elements, if `occupy` gets the round their
  // key. `keys` is not used once `occupy` is called.
  [[nodiscard]] Claim ClaimLines(std::span<const std::string> keys,
                                 absl::FunctionRef<bool(std::string_view)> occupy);

  // The waiters of a refused round run again by themselves, so each gets an error of its own.
  void Release(const Claim& claim, bool was_refused);
  void OnWoken(const std::string& key);

  [[nodiscard]] bool IsAwaited(std::string_view key) const {
    return !lines_.empty() && lines_.contains(std::string(key));
  }
  [[nodiscard]] size_t size() const { return waiters_.size(); }

 private:
  struct Waiter {
    [[nodiscard]] Blocking& blocking() const { return *task->blocking; }

    Task* task = nullptr;
    absl::AnyInvocable<void()> ended = nullptr;
    uint64_t claim = 0;  // Its number; 0: none.
    bool is_interrupted = false;
    std::optional<Reply> last_reply = {};  // Of the interruption.
  };

  [[nodiscard]] bool IsDue(const Waiter& waiter, const std::string& key) const;
  [[nodiscard]] bool MayClaim(const Waiter& waiter, const std::string& key) const;
  void ClaimLine(const std::string& key, Claim& claim);
  void Wake(const std::string& key);
  void WakeIfAnyIsDue(const std::string& key);
  void WakeIfDue(const Waiter& waiter);
  [[nodiscard]] Waiter Take(uint64_t ticket);
  void EndSoon(Waiter waiter);
  static void End(Waiter waiter);
  void SetTimer();
  void OnTimer(Instant at);

  Backend& backend_;
  const std::function<void(const std::string&)> wake_;
  KeyWatches watches_;
  LookupMap<uint64_t, Waiter> waiters_;                        // By ticket.
  LookupMap<std::string, std::map<uint64_t, Waiter*>> lines_;  // None is empty.
  absl::flat_hash_set<std::string> waking_;
  std::set<std::pair<Instant, uint64_t>> deadlines_;
  std::set<Instant> timers_;  // They cannot be canceled, so as few as possible are set.
  uint64_t last_ticket_ = 0;
  uint64_t last_claim_ = 0;
};

}  // namespace kvd::resp
