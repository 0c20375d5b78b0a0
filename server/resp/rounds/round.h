// Makes tasks take effect at one moment, in their order. It reads their keys, runs a Pass, and
// commits the changes on the condition that nothing that it used has changed. Otherwise it makes
// another attempt, and reserves the keys as it reads them. README.md explains why an attempt may
// need several passes.
//
// When it has ended, a task has its reply, must park, or has not taken effect and is to be run
// again: because the round was large enough, has found a key that another round uses, or was
// refused for what may be another task's fault.
//
// Pure. Threading: confined to the port's thread. It keeps itself alive until it has ended.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "server/resp/rounds/drafts.h"
#include "server/resp/rounds/key_reader.h"
#include "server/resp/rounds/page_reader.h"
#include "server/resp/rounds/pass.h"
#include "server/resp/rounds/recurring_keys.h"
#include "server/resp/tasks/backend.h"
#include "server/resp/tasks/task.h"

namespace kvd::resp {

class Broker;

class Round : public std::enable_shared_from_this<Round> {
 public:
  // For how long it goes on after conflicts, unread keys, and while the node is overloaded.
  static constexpr Duration kPatience = std::chrono::seconds(10);

  // A script that needs longer is run again on the worker thread.
  static constexpr Duration kTimeOnPort = std::chrono::milliseconds(10);

  struct Counts {
    uint64_t conflicts = 0;       // Commits that found a key changed.
    uint64_t undone_scripts = 0;  // Scripts that failed after a write.
    uint64_t slow_passes = 0;     // Passes on the worker thread.
    uint64_t put_back = 0;        // Pops that were undone, because their client had left.
  };

  // What all rounds of a node share.
  struct Context {
    Backend& backend;
    MemoryPool& memory;
    Broker& broker;
    ValueCache cache{backend};
    PageReader pages{backend};
    RecurringKeys recurring = {};
    Counts counts = {};
    uint64_t last_micros = 0;  // The latest time that TIME may have told.
  };

  struct Report {
    bool is_contended = false;  // Other writers wanted its keys, so the next round should reserve.
    bool is_refused = false;
    std::vector<std::string_view> unswept = {};  // The keys that it has left with trimmed pages.
  };

  // What it points to must live until `ended` is called, which is never within Start().
  struct Plan {
    std::vector<Task*> tasks;
    std::span<Waiters::Line> lines = {};
    bool is_hot = false;     // The first read reserves already.
    bool is_shared = false;  // Its tasks are unrelated, so a refusal is the reply of none.
    // Gets further keys. Returns false if another round of this node uses one of them.
    absl::AnyInvocable<bool(std::span<const std::string_view>)> on_found = nullptr;
    absl::AnyInvocable<void(const Report&)> ended;
  };

  static void Start(Context& context, Plan plan);

  Round(Context& context, Plan plan);

 private:
  using Step = void (Round::*)(node::Result);

  [[nodiscard]] Backend::Answered Then(Step step);
  void AskAndForget(std::optional<node::AtomicRead> read);
  void OnAdded(node::Result result);
  void Write(node::Command&& command, Backend::Answered then);

  void BeginAttempt();
  void ReadOn();
  void OnRead(node::Result result);

  void RunPass();
  void Offload(Pass::Input input);
  void KeepReservation(uint32_t during_pass);
  void OnPassed(bool had_all_time);
  void ReadNotedKeys();
  void ReadPages();
  void OnPagesRead(const PageReader::Outcome& outcome);
  void RenewIfDue();
  [[nodiscard]] bool MayYield() const;
  void Yield();
  [[nodiscard]] bool DropAbandoned();

  void Conclude();
  void Validate();
  void Commit();
  [[nodiscard]] uint64_t KeepWritten(std::string_view first_key);
  void BeginDrafts(std::vector<node::KeyWrite> items);
  void WriteDraft();
  void OnDraftWritten(node::Result result);
  void Send(std::vector<node::KeyWrite> items);
  void OnCommitted(node::Result result);
  void OnConflict(std::string_view key);

  // These return false if the attempt has ended instead.
  [[nodiscard]] bool MayGoOn();
  [[nodiscard]] bool MayWrite();
  [[nodiscard]] bool Hold(uint64_t bytes);

  [[nodiscard]] bool TryAgainAfter(Duration pause);
  void DropAttempt();
  void OnRefused(const Refusal& refusal);
  void Deliver();
  void End();

  Context& context_;
  Backend& backend_;
  Plan plan_;
  const Instant give_up_at_;
  KeyTable table_;
  KeyReader reader_;
  MemoryPool::Share share_;
  size_t most_tasks_;  // That a pass runs.
  uint32_t passes_ = 0;
  uint32_t page_reads_ = 0;
  uint32_t conflicts_ = 0;
  uint32_t drafted_attempts_ = 0;
  Instant renewed_at_;
  bool is_slow_ = false;
  bool is_offloaded_ = false;  // The worker thread has `table_` and `pass_`.
  Report report_;

  // Of the present attempt.
  Instant attempt_began_;
  std::vector<std::string_view> reads_;
  std::optional<Workspace::Surroundings> around_;
  std::shared_ptr<const security::Rules> rules_;
  uint32_t access_revision_ = 0;  // The oldest by which a task was judged.
  std::optional<Pass> pass_;
  size_t committed_reads_ = 0;
  std::vector<std::pair<std::string_view, Value>> written_;  // For the cache.
  std::vector<KeyTable::Tree> trees_;
  std::unique_ptr<Drafts> drafts_;
};

}  // namespace kvd::resp
