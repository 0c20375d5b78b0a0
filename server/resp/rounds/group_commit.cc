#include "server/resp/rounds/group_commit.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "server/node/core/transaction.h"

namespace kvd::resp {

// Keys with a tag may need no transaction at all.
size_t GroupCommit::CountKeys(std::span<Task* const> tasks) {
  constexpr size_t kMinKeys = 8;
  constexpr size_t kMaxWordBytes = 1024;
  const auto is_small = [](const std::string& word) { return word.size() <= kMaxWordBytes; };
  size_t keys = 0;
  for (const Task* task : tasks) {
    const bool is_plain = task->kind == Task::Kind::kCall && task->flags == kOverwrites &&
                          !task->runs_alone && !task->keys.empty() &&
                          task->keys.front().find('{') == std::string_view::npos;
    if (!is_plain || !std::ranges::all_of(task->calls.front().words, is_small)) return 0;
    keys += task->keys.size();
  }
  return keys >= kMinKeys && keys < kManyKeys / 2 ? keys : 0;
}

void GroupCommit::OnArrived(size_t keys, size_t partitions, Instant now) {
  waiting_ += keys;
  unanswered_ += keys;
  const bool saves =
      partitions < node::kMaxItems && unanswered_ >= std::max(kManyKeys, 2 * partitions);
  if (saves) on_until_ = now + kSlowRound;
}

// A partition that refuses writes would fail every shared round, but only few pipelines. A slow
// round has probably met those of other nodes, and large transactions often abort each other.
void GroupCommit::OnRoundEnded(Instant begun, bool is_refused, Instant now) {
  running_since_.erase(running_since_.find(begun));
  if (is_refused) paused_until_ = now + std::chrono::minutes(1);
  if (now - begun > kSlowRound) paused_until_ = std::max(paused_until_, now + 20 * (now - begun));
}

bool GroupCommit::IsOn(Instant now) const {
  const bool is_stuck = !running_since_.empty() && now - *running_since_.begin() > kSlowRound;
  return paused_until_ <= now && now < on_until_ && !is_stuck;
}

bool GroupCommit::MustWait(Instant now) const {
  return !running_since_.empty() && now < *running_since_.rbegin() + kMaxWait &&
         waiting_ < node::kMaxItems;
}

}  // namespace kvd::resp
