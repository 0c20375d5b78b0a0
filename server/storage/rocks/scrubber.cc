#include "server/storage/rocks/scrubber.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "common/hash.h"
#include "server/storage/keys.h"

namespace kvd::storage {
namespace {

constexpr int64_t kScrubbedPerSecond = int64_t{32} << 20U;
constexpr size_t kMaxRuns = 16;

rocksdb::RateLimiter* NewScrubPace() {
  return rocksdb::NewGenericRateLimiter(kScrubbedPerSecond, /*refill_period_us=*/100'000,
                                        /*fairness=*/10, rocksdb::RateLimiter::Mode::kReadsOnly);
}

UnixMillis WallTime() {
  return absl::ToUnixMillis(absl::Now());
}

}  // namespace

Scrubber::Scrubber(const Database& db, Duration period)
    : db_(db), period_(period), pace_(NewScrubPace()), thread_([this] { Run(); }) {}

Scrubber::~Scrubber() {
  stop_.Notify();
  pace_->SetBytesPerSecond(1000 * kScrubbedPerSecond);
  thread_.join();
}

void Scrubber::Run() {
  if (db_.was_damaged()) {
    for (const Database::File& file : db_.Files()) Verify(file, pace_);
    if (!stop_.HasBeenNotified() && db_.damage().ok()) db_.ForgetEarlierDamage();
  }
  if (period_ == Duration::zero()) return;
  const Duration pause = std::min<Duration>(period_ / 8, std::chrono::minutes(1));
  UnixMillis last = WallTime();
  while (!stop_.WaitForNotificationWithTimeout(absl::FromChrono(pause))) {
    const UnixMillis now = WallTime();
    VerifyDue(std::exchange(last, now), now);
  }
}

void Scrubber::VerifyDue(UnixMillis after, UnixMillis through) {
  const auto period = static_cast<uint64_t>(Milliseconds(period_));
  std::vector<Database::File> due = db_.Files();
  std::erase_if(due, [&](const Database::File& file) {
    const uint64_t phase = Hash64(file.path) % period;
    return (through + phase) / period <= (after + phase) / period;
  });
  for (const Database::File& file : due) due_bytes_ += file.bytes;
  for (const Database::File& file : due) {
    Verify(file, pace_);
    due_bytes_ -= file.bytes;
  }
}

// Once there is damage, further damage would tell nothing new.
void Scrubber::Verify(const Database::File& file,
                      const std::shared_ptr<rocksdb::RateLimiter>& pace) {
  if (stop_.HasBeenNotified() || !db_.damage().ok()) return;
  if (db_.Verify(file, pace)) verified_bytes_ += file.bytes;
}

Status Scrubber::VerifyFiles(PartitionId partition, uint64_t run, const IsCancelled& is_cancelled) {
  const absl::MutexLock lock(&mu_);
  if (runs_.size() == kMaxRuns && !runs_.contains(run)) runs_.clear();
  for (const Database::File& file : db_.Files()) {
    if (is_cancelled()) return MakeStatus(StatusCode::kCancelled, "the node stops");
    const bool holds_partition =
        file.first_key < EndOfPartition(partition) && file.last_key >= AppliedKey(partition);
    const bool holds_index = file.last_key >= KeyIndexBound("");
    if ((holds_partition || holds_index) && runs_[run].insert(file.path).second) {
      Verify(file, /*pace=*/nullptr);
    }
  }
  // The caller reads the partition next, and must not be content with cached blocks.
  if (!db_.damage().ok()) db_.EmptyCache();
  return db_.damage();
}

void Scrubber::AddTo(RocksFigures& figures) const {
  figures.scrubbed_bytes = verified_bytes_;
  figures.scrub_backlog_bytes = due_bytes_;
}

}  // namespace kvd::storage
