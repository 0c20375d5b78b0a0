#include "server/storage/recent_changes.h"

#include <algorithm>
#include <utility>

namespace kvd::storage {
namespace {

size_t MemoryOfRemoved(const RemovedKey& removed) {
  return sizeof(removed) + removed.key.size();
}

}  // namespace

// A reader may have read an earlier replica of the partition that was further ahead. The removals
// of that replica are forgotten, so the list is complete only after its last entry.
void RecentChanges::Open(Index index, UnixMillis time) {
  const absl::MutexLock lock(&mu_);
  complete_after_ = std::max(committed_.load(), index);
  committed_ = complete_after_;
  last_removal_ = complete_after_;
  times_.fill({index, time});
}

void RecentChanges::Close() {
  const absl::MutexLock lock(&mu_);
  complete_after_ = kClosed;
  last_removal_ = kClosed;
  removed_.clear();
  removed_bytes_ = 0;
}

void RecentChanges::Note(Index index, UnixMillis time, std::vector<RemovedKey> removed) {
  const absl::MutexLock lock(&mu_);
  if (time != times_[newest_time_].time) {
    newest_time_ = (newest_time_ + 1) % kMaxTimes;
    times_[newest_time_] = {index, time};
  }
  if (!removed.empty()) last_removal_ = std::max(last_removal_.load(), removed.back().index);
  for (RemovedKey& one : removed) {
    removed_bytes_ += MemoryOfRemoved(one);
    removed_.push_back(std::move(one));
  }
  for (; removed_bytes_ > kMaxRemovedBytes; removed_.pop_front()) {
    complete_after_ = std::max(complete_after_, removed_.front().index);
    removed_bytes_ -= MemoryOfRemoved(removed_.front());
  }
  if (index > committed_) committed_ = index;
}

std::optional<Index> RecentChanges::committed() const {
  if (last_removal_ == kClosed) return std::nullopt;
  return committed_.load();
}

bool RecentChanges::MayHaveRemoved(Index index,
                                   absl::FunctionRef<bool(std::string_view)> matches) const {
  const Index last_removal = last_removal_;
  if (last_removal == kClosed) return true;
  if (last_removal <= index) return false;
  const absl::MutexLock lock(&mu_);
  if (complete_after_ > index) return true;
  for (auto one = removed_.rbegin(); one != removed_.rend() && one->index > index; ++one) {
    if (matches(one->key)) return true;
  }
  return false;
}

UnixMillis RecentChanges::TimeAt(Index index) const {
  const absl::MutexLock lock(&mu_);
  UnixMillis latest = 0;
  for (const TimeAtIndex& known : times_) {
    if (known.index <= index) latest = std::max(latest, known.time);
  }
  return latest;
}

}  // namespace kvd::storage
