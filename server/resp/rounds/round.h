// Runs a batch of Redis commands as one optimistic transaction: it reads their keys, runs a Pass,
// and commits if no version has changed. A retry reserves its keys. README.md explains why an
// attempt may need several passes.
//
// When it has ended, a task has its reply, must park, or has not taken effect and is to be run
// again: because the round was large enough, has found a key that another round uses, or was
// refused for what may be another task's fault, because a shared round was dissolved, or because a
// range that the task has listed has changed.
//
// Pure. Threading: confined to the port's thread. It keeps itself alive until it has ended.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "server/resp/notes/pop_notes.h"
#include "server/resp/rounds/attempt.h"
#include "server/resp/rounds/changed_pages.h"
#include "server/resp/rounds/key_reader.h"
#include "server/resp/rounds/page_reader.h"
#include "server/resp/rounds/pass.h"
#include "server/resp/rounds/phase.h"
#include "server/resp/rounds/pop_credit.h"
#include "server/resp/rounds/recent_commits.h"
#include "server/resp/rounds/recurring_keys.h"
#include "server/resp/rounds/reservation.h"
#include "server/resp/rounds/settler.h"
#include "server/resp/rounds/staging.h"
#include "server/resp/tasks/backend.h"
#include "server/resp/tasks/task.h"

namespace kvd::resp {

class Broker;

class Round : public std::enable_shared_from_this<Round> {
 public:
  // How long a batch is retried before its commands get TRYAGAIN. A large write gets more.
  static constexpr Duration kRetryTimeout = std::chrono::seconds(10);

  // A script that needs longer is run again on the worker thread.
  static constexpr Duration kTimeOnPort = std::chrono::milliseconds(10);

  struct Counts {
    uint64_t conflicts = 0;       // Commits that found a key or a listed range changed.
    uint64_t undone_scripts = 0;  // Scripts that failed after a write.
    uint64_t slow_passes = 0;     // Passes on the worker thread.

    // Commits that were applied without the range check that their listings needed, by the reason.
    uint64_t unchecked_for_size = 0;
    uint64_t unchecked_for_conflicts = 0;
  };

  // What all rounds of a node share.
  struct Context {
    // Whether the unread replies of all clients leave room for one that is made of `page_bytes`.
    [[nodiscard]] bool HasRoomForReply(uint64_t page_bytes) const;

    Backend& backend;
    MemoryPool& memory;
    Broker& broker;
    PopNotes& notes;
    Settler& settler;
    ValueCache cache{backend};
    RecentCommits recent{backend};
    PageReader pages{backend};
    RecurringKeys recurring = {};
    PopCredit credit = {};
    Counts counts = {};
    uint64_t last_micros = 0;                     // The latest time that TIME may have told.
    std::map<uint64_t, uint32_t> offloaded = {};  // The passes at workers, by user and script.
    uint64_t held_by_clients = 0;                 // Their requests and unread replies, in bytes.
  };

  struct Report {
    bool is_contended = false;  // Other writers wanted its keys, so the next round should reserve.
    bool is_refused = false;
    bool is_dissolved =
        false;                // It was shared, and has ended without replies or a lasting refusal.
    bool is_delayed = false;  // A commit had to be repeated.
    std::vector<std::string_view> unswept = {};  // The keys that it has left with trimmed pages.
  };

  // What it points to must live until `ended` is called, which is never within Start().
  struct Plan {
    [[nodiscard]] Flags flags() const;  // Of all tasks and waiters.

    std::vector<Task*> tasks;
    std::span<Waiters::Line> lines = {};
    bool is_hot = false;  // The first read reserves already.
    // Its tasks are unrelated, so none may fail or wait for the sake of another. Where another
    // round would refuse, retry, reserve or run only some of them, this one ends without replies.
    bool is_shared = false;
    // Gets further keys. Returns false if another round of this node uses one of them.
    absl::AnyInvocable<bool(std::span<const std::string_view>)> on_found = nullptr;
    absl::AnyInvocable<void(const Report&)> ended;
  };

  static void Start(Context& context, Plan plan);

  Round(Context& context, Plan plan);

 private:
  // Enters `phase`. Returns the callback that leaves it, and goes on with `step`.
  template <typename... Arguments>
  [[nodiscard]] auto Await(RoundPhase phase, void (Round::*step)(Arguments...)) {
    Enter(phase);
    return [self = shared_from_this(), phase, step](Arguments... arguments) {
      self->Leave(phase);
      (*self.*step)(std::forward<Arguments>(arguments)...);
    };
  }

  // round.cc. MayGoOn(), Hold() and MayWrite() return false if the attempt has ended instead.
  void Enter(RoundPhase phase);
  void Leave(RoundPhase phase);
  void AllowTimeFor(uint64_t bytes);
  void MakeFirm();
  [[nodiscard]] bool WaitForLargeWrite(Duration pause);
  [[nodiscard]] bool WaitForUnreadReplies();
  [[nodiscard]] Refusal TimedOut(std::string_view why) const;
  void OnConflict(std::string_view key);
  void Dissolve();
  [[nodiscard]] bool MayGoOn();
  [[nodiscard]] bool Hold(uint64_t bytes);
  void OnMemoryGranted();
  [[nodiscard]] bool TryAgainAfter(Duration pause);
  void DropAttempt();
  void OnRefused(const Refusal& refusal);
  void Deliver();
  void End();

  // round_execute.cc
  void BeginAttempt();
  [[nodiscard]] bool MaySpeculate() const;
  void ReadOn();
  void OnRead(node::Result result);
  void RunPass();
  void Offload(Pass::Input input);
  void OnWorkerDone();
  void OnPassed(bool had_all_time);
  void ReadNotedKeys();
  void ReadPages();
  void OnPagesRead(const PageReader::Outcome& outcome);
  void ReleaseEarly();
  [[nodiscard]] bool MustYieldFor(std::span<const std::string_view> found);
  void Yield();
  [[nodiscard]] bool DropAbandoned();
  [[nodiscard]] bool HasEffects() const;
  void Conclude();
  void Validate();

  // round_listings.cc. MayRelyOnListings() returns false if the pass does not count after all.
  [[nodiscard]] bool MayRelyOnListings();
  [[nodiscard]] std::optional<RangeChecking> RangeCheckingFor(Task& task);
  void CheckRangesAndDeliver();
  void OnRangesChecked(node::Result result);
  void OnRangeConflict(bool writes);

  // round_commit.cc
  [[nodiscard]] bool MayWrite();
  void Write(node::Command&& command, Backend::Answered then);
  void OnAdded(node::Result result);
  void Commit();
  [[nodiscard]] uint64_t KeepKeys(std::string_view first_key);
  void SendOrStage(std::vector<node::KeyWrite> items);
  void OnStaged(Staging::Outcome outcome);
  void Send(std::vector<node::KeyWrite> items);
  [[nodiscard]] Stakes TakeStakes();
  void OnCommitted(node::Result result);
  void UpdateCaches(Version version);

  Context& context_;
  Backend& backend_;
  Plan plan_;
  const Instant began_;
  Instant give_up_at_;
  Duration extra_time_ = {};  // What `give_up_at_` includes for a large write.
  KeyTable table_;
  Reservation reservation_{backend_};
  KeyReader reader_{table_, context_.cache, reservation_};
  Staging staging_{backend_, table_, reader_, reservation_};
  ChangedPages changed_pages_;  // Only if the round does not write.
  MemoryPool::Share share_;
  size_t most_tasks_;        // That a pass runs.
  uint64_t page_bytes_ = 0;  // The most of any attempt, which stands for the size of replies.
  uint32_t passes_ = 0;
  uint32_t page_reads_ = 0;
  uint32_t conflicts_ = 0;
  uint32_t early_releases_ = 0;
  bool is_slow_ = false;
  bool has_met_large_write_ = false;  // Whose commit may then lock the keys for long.
  // The disk is full, and the credit of pops has paid for this round's writes.
  bool uses_reserve_ = false;
  Report report_;
  std::vector<std::string_view> reads_;  // A retry also reads the keys that were found so far.
  RoundPhase phase_ = RoundPhase::kExecuting;
  std::optional<Attempt> attempt_;
};

// What the commands of a pass on the port's thread may know. `now_micros` is left to the caller.
[[nodiscard]] Workspace::Surroundings SurroundingsIn(Round::Context& context,
                                                     const security::Rules* rules);

}  // namespace kvd::resp
