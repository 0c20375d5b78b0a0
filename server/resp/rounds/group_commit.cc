#include "server/resp/rounds/group_commit.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "server/node/core/transaction.h"

namespace kvd::resp {
namespace {

// The work of other commands is not known in advance. A pop is left out because the round of a pop
// outlasts an outage, and would hold up all who share it.
bool IsOrdinaryWrite(const Call& call) {
  return (call.flags & kWrites) != 0 && (call.flags & (kOpenEnded | kWalks | kPops)) == 0;
}

// Keys with a tag may need no transaction at all.
bool MayShareARound(const Task& task) {
  const bool is_exec = task.kind == Task::Kind::kExec && task.watched->empty();
  return (task.kind == Task::Kind::kCall || is_exec) && !task.runs_alone &&
         !task.has_left_shared_round && task.undoes == nullptr && !task.keys.empty() &&
         task.keys.front().find('{') == std::string_view::npos &&
         std::ranges::all_of(task.calls, IsOrdinaryWrite);
}

}  // namespace

// A pipeline with few distinct keys commits in few partitions, and a large one fills a round
// itself.
size_t GroupCommit::CountKeys(std::span<Task* const> tasks) {
  constexpr size_t kMinKeys = 8;
  constexpr size_t kMaxKeys = node::kMaxItems / 4;
  constexpr size_t kMaxBytesPerKey = 1200;
  std::vector<std::string_view> keys;
  size_t bytes = 0;
  for (const Task* task : tasks) {
    if (!MayShareARound(*task) || keys.size() + task->keys.size() > kMaxKeys) return 0;
    keys.insert(keys.end(), task->keys.begin(), task->keys.end());
    for (const Call& call : task->calls) {
      for (const std::string& word : call.words) bytes += word.size();
    }
  }
  const size_t count = keys.size();
  if (count < kMinKeys || bytes > count * kMaxBytesPerKey) return 0;
  SortUnique(keys);
  return keys.size() >= kMinKeys ? count : 0;
}

void GroupCommit::OnArrived(size_t keys, size_t partitions) {
  partitions_ = partitions;
  waiting_keys_ += keys;
  unanswered_keys_ += keys;
  if (expected_pipelines_ > 0) --expected_pipelines_;
}

void GroupCommit::OnEnded(size_t keys, Instant now) {
  if (HasManyKeys()) had_many_keys_until_ = now + kSlowRound;
  unanswered_keys_ -= keys;
}

// Pipelines wait for a round of the usual length, but only briefly for one that is stuck.
Duration GroupCommit::OnSharedRoundBegun(Instant now) {
  constexpr Duration kShortestWait = std::chrono::milliseconds(50);
  const Duration wait = std::clamp(2 * shared_time_, kShortestWait, kSlowRound);
  running_since_.insert(now);
  waits_for_round_until_ = now + wait;
  return wait;
}

// A rare conflict costs only a short pause. If conflicts go on, the pauses grow until the failed
// rounds take a negligible share of the time.
Duration GroupCommit::OnSharedRoundEnded(Instant begun, size_t pipelines, Outcome outcome,
                                         Instant now) {
  constexpr int kMaxPauseFactor = 64;
  constexpr Duration kLongestExpectation = std::chrono::milliseconds(20);
  const Duration took = now - begun;
  running_since_.erase(running_since_.find(begun));
  if (outcome != Outcome::kDone) {
    const Duration pause = outcome == Outcome::kRefused
                               ? kLongestPause
                               : std::min(pause_factor_ * took, kLongestPause);
    failure_pause_until_ = std::max(failure_pause_until_, now + pause);
    pause_factor_ = std::min(2 * pause_factor_, kMaxPauseFactor);
    return Duration::zero();
  }
  pause_factor_ = std::max(pause_factor_ / 2, 1);
  JudgeSpeed(took, now);
  expected_pipelines_ = pipelines + (now < expects_until_ ? expected_pipelines_ : 0);
  expects_until_ = now + std::min(took / 2, kLongestExpectation);
  return expects_until_ - now;
}

// After a fast round, the time of unshared rounds is of a slower past.
void GroupCommit::JudgeSpeed(Duration took, Instant now) {
  constexpr int kPauseInRounds = 20;
  shared_time_ = took;
  if (took <= kSlowRound) unshared_time_ = {};
  slow_rounds_ = IsSlow(took) ? std::min(slow_rounds_ + 1, kSlowRoundsInARow) : 0;
  if (slow_rounds_ == kSlowRoundsInARow) {
    slow_pause_until_ = now + std::min(kPauseInRounds * took, kLongestPause);
  }
}

// If single pipelines are about as slow, sharing was not the cause, and its pause ends at once.
void GroupCommit::OnUnsharedRoundEnded(Instant begun, Instant now) {
  constexpr int kRoundsInAverage = 8;
  unshared_time_ += (now - begun - unshared_time_) / kRoundsInAverage;
  if (IsSlow(shared_time_)) return;
  slow_pause_until_ = Instant::min();
  slow_rounds_ = 0;
}

bool GroupCommit::IsSlow(Duration took) const {
  return took > std::max(kSlowRound, 2 * unshared_time_);
}

// Among more partitions than a round has keys, few keys fall into the same one.
bool GroupCommit::HasManyKeys() const {
  return partitions_ < node::kMaxItems && unanswered_keys_ >= std::max(kManyKeys, partitions_ / 2);
}

bool GroupCommit::IsOn(Instant now) const {
  const bool is_paused = now < failure_pause_until_ || now < slow_pause_until_;
  const bool is_stuck = !running_since_.empty() && IsSlow(now - *running_since_.begin());
  return (HasManyKeys() || now < had_many_keys_until_) && !is_paused && !is_stuck;
}

bool GroupCommit::MustWait(Instant now) const {
  const bool waits_for_round = !running_since_.empty() && now < waits_for_round_until_;
  const bool expects_more = expected_pipelines_ > 0 && now < expects_until_;
  return (waits_for_round || expects_more) && waiting_keys_ < node::kMaxItems && IsOn(now);
}

}  // namespace kvd::resp
