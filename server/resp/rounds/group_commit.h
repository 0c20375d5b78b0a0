// Decides when pipelines of small writes share a transaction although they share no key.
//
// A transaction costs two log entries in each of its partitions. Sharing one saves entries if many
// keys fall into the same partitions, so it begins when the unanswered keys are at least half as
// many as the partitions. The pipelines that arrive during a shared round wait for it, and briefly
// for the next pipelines of the connections that it has answered. Together they are the next round.
//
// Sharing pauses when it does harm: after a shared round has failed, and while shared rounds are
// much slower than those of single pipelines. The port cannot see that a commit waits for the locks
// of other nodes. But a large round meets far more locks than a small one, whereas a slow disk or a
// busy machine delays both.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <set>
#include <span>

#include "common/clock.h"
#include "server/resp/tasks/task.h"

namespace kvd::resp {

class GroupCommit {
 public:
  // Sharing begins with at least so many unanswered keys, however few partitions there are.
  static constexpr size_t kManyKeys = 128;

  // A round that takes no longer than this never counts as slow.
  static constexpr Duration kSlowRound = std::chrono::milliseconds(200);

  // So many shared rounds in a row have to be slow before sharing pauses.
  static constexpr int kSlowRoundsInARow = 3;

  static constexpr Duration kLongestPause = std::chrono::minutes(1);

  enum class Outcome : uint8_t {
    kDone,
    kConflict,  // It has met other writers or an overload, or was too large. The next may succeed.
    kRefused,   // The cause is likely to last, such as a partition without a majority.
  };

  // The number of keys of a pipeline that may share a round, or 0 if it may not.
  [[nodiscard]] static size_t CountKeys(std::span<Task* const> tasks);

  // Call these with that number when the pipeline arrives, begins and ends.
  void OnArrived(size_t keys, size_t partitions);
  void OnBegun(size_t keys) { waiting_keys_ -= keys; }
  void OnEnded(size_t keys, Instant now);

  // Both return the time after which the scheduler has to ask MustWait() again.
  [[nodiscard]] Duration OnSharedRoundBegun(Instant now);
  [[nodiscard]] Duration OnSharedRoundEnded(Instant begun, size_t pipelines, Outcome outcome,
                                            Instant now);

  // Call this for a round of a pipeline that could have shared one, but has not.
  void OnUnsharedRoundEnded(Instant begun, Instant now);

  [[nodiscard]] bool IsOn(Instant now) const;

  // Whether the waiting pipelines should wait for more, instead of beginning a shared round.
  [[nodiscard]] bool MustWait(Instant now) const;

 private:
  [[nodiscard]] bool HasManyKeys() const;
  [[nodiscard]] bool IsSlow(Duration took) const;
  void JudgeSpeed(Duration took, Instant now);

  size_t partitions_ = 0;
  size_t waiting_keys_ = 0;
  size_t unanswered_keys_ = 0;
  Instant had_many_keys_until_ = Instant::min();  // It bridges the gap between two rounds.
  std::multiset<Instant> running_since_;          // When each running shared round began.
  Instant waits_for_round_until_ = Instant::min();

  // How many pipelines were just answered and have no successor yet, and until when the next shared
  // round waits for those.
  size_t expected_pipelines_ = 0;
  Instant expects_until_ = Instant::min();

  Instant failure_pause_until_ = Instant::min();
  int pause_factor_ = 1;  // The next pause after a conflict, in durations of the failed round.

  Instant slow_pause_until_ = Instant::min();
  int slow_rounds_ = 0;          // How many of the latest shared rounds were slow.
  Duration shared_time_ = {};    // How long the latest shared round took.
  Duration unshared_time_ = {};  // A moving average of the rounds that were not shared.
};

}  // namespace kvd::resp
