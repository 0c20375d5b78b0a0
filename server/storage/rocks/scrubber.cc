#include "server/storage/rocks/scrubber.h"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "common/hash.h"
#include "server/storage/keys.h"

namespace kvd::storage {
namespace {

constexpr int64_t kScrubbedPerSecond = int64_t{32} << 20U;
constexpr size_t kMaxRuns = 16;
constexpr const char* kStartupFiles = "startup files";  // Takes the place of a path.

rocksdb::RateLimiter* NewScrubPace() {
  return rocksdb::NewGenericRateLimiter(kScrubbedPerSecond, /*refill_period_us=*/100'000,
                                        /*fairness=*/10, rocksdb::RateLimiter::Mode::kReadsOnly);
}

UnixMillis WallTime() {
  return absl::ToUnixMillis(absl::Now());
}

}  // namespace

Scrubber::Scrubber(const Database& db, Duration period, VerifyOthers verify_others)
    : db_(db),
      period_(period),
      verify_others_(std::move(verify_others)),
      pace_(NewScrubPace()),
      thread_([this] { Run(); }) {}

Scrubber::~Scrubber() {
  stop_.Notify();
  pace_->SetBytesPerSecond(1000 * kScrubbedPerSecond);
  thread_.join();
}

void Scrubber::Run() {
  if (db_.was_damaged()) {
    // The node counts as damaged until a check is complete.
    while (!VerifyAll().ok()) {
      if (stop_.WaitForNotificationWithTimeout(absl::Seconds(10))) return;
    }
    if (db_.damage().ok()) db_.ForgetEarlierDamage();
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
  const auto is_due = [&](std::string_view name) {
    const uint64_t phase = Hash64(name) % period;
    return (through + phase) / period > (after + phase) / period;
  };
  if (is_due(kStartupFiles)) VerifyStartupFilesSlowly().IgnoreError();
  std::vector<Database::File> due = db_.Files();
  std::erase_if(due, [&](const Database::File& file) { return !is_due(file.path); });
  for (const Database::File& file : due) due_bytes_ += file.bytes;
  for (const Database::File& file : due) {
    Verify(file, pace_).IgnoreError();
    due_bytes_ -= file.bytes;
  }
}

Status Scrubber::VerifyAll() {
  for (const Database::File& file : db_.Files()) KVD_RETURN_IF_ERROR(Verify(file, pace_));
  return VerifyStartupFilesSlowly();
}

// Once there is damage, further damage would tell nothing new.
Status Scrubber::Verify(const Database::File& file,
                        const std::shared_ptr<rocksdb::RateLimiter>& pace) {
  if (stop_.HasBeenNotified()) return MakeStatus(StatusCode::kCancelled, "the node stops");
  if (!db_.damage().ok()) return OkStatus();
  const Status verified = db_.Verify(file, pace);
  if (verified.ok()) verified_bytes_ += file.bytes;
  return Record(verified);
}

Status Scrubber::VerifyStartupFiles(const IsCancelled& is_cancelled) const {
  if (!db_.damage().ok()) return OkStatus();
  KVD_RETURN_IF_ERROR(Record(db_.VerifyManifest()));
  return verify_others_ ? Record(verify_others_(is_cancelled)) : OkStatus();
}

// A file of the log has 4 MiB, so this pause before each file keeps to kScrubbedPerSecond.
Status Scrubber::VerifyStartupFilesSlowly() const {
  return VerifyStartupFiles(
      [this] { return stop_.WaitForNotificationWithTimeout(absl::Milliseconds(125)); });
}

Status Scrubber::Record(const Status& verified) const {
  const StatusCode code = verified.code();
  if (code == StatusCode::kUnavailable || code == StatusCode::kCancelled) return verified;
  if (!verified.ok()) db_.NoteDamage(verified);
  return OkStatus();
}

Status Scrubber::VerifyFiles(PartitionId partition, uint64_t run, const IsCancelled& is_cancelled) {
  const absl::MutexLock lock(&mu_);
  if (runs_.size() == kMaxRuns && !runs_.contains(run)) runs_.clear();
  std::set<std::string>& verified = runs_[run];
  if (!verified.contains(kStartupFiles)) KVD_RETURN_IF_ERROR(VerifyStartupFiles(is_cancelled));
  verified.insert(kStartupFiles);
  for (const Database::File& file : db_.Files()) {
    if (is_cancelled()) return MakeStatus(StatusCode::kCancelled, "the node stops");
    const bool holds_partition =
        file.first_key < EndOfPartition(partition) && file.last_key >= AppliedKey(partition);
    const bool holds_index = file.last_key >= KeyIndexBound("");
    if ((holds_partition || holds_index) && !verified.contains(file.path)) {
      KVD_RETURN_IF_ERROR(Verify(file, /*pace=*/nullptr));
      verified.insert(file.path);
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
