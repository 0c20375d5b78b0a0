#include "client/kvctl/backup/backup_run.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "client/partition_reader.h"
#include "common/bytes.h"

namespace kvd::kvctl {

// The lock is held during the call, because no stream can read before it has the cut.
client::Result<BackupRun::SharedCut> BackupRun::AcquireCut(Duration timeout) {
  const absl::MutexLock lock(&mu_);
  if (cut_ != nullptr || policy_ < Cut::kIfAllowed) return cut_;
  timeout = std::min(session_.TimeLeft().value_or(timeout), timeout);
  auto taken = client::PartitionReader::TakeStampedCut(session_.cluster(), {timeout});
  done_ = {};
  if (taken.ok() && taken->tokens.size() != head_.partition_count) {
    return client::Error{.message = "the cut is of a cluster with other partitions"};
  }
  if (taken.ok()) {
    cut_ = std::make_shared<BackupCut>(session_.cluster(), *std::move(taken));
    return cut_;
  }
  if (policy_ == Cut::kAlways || taken.error().reason != Reason::kPermissionDenied) {
    return taken.error();
  }
  policy_ = Cut::kNever;
  progress_.Erase();
  session_.Warn("PERMISSION_DENIED",
                "the backup may have parts of transactions, because a backup of one moment needs "
                "the right to read all keys; grant that, or add --no-cut");
  return cut_;
}

uint32_t BackupRun::OnCutLost(const SharedCut& cut, std::string_view note) {
  const absl::MutexLock lock(&mu_);
  if (cut != cut_) return lost_cuts_;
  cut_.reset();
  NoteLocked(note);
  return ++lost_cuts_;
}

bool BackupRun::OnTransactions() {
  const absl::MutexLock lock(&mu_);
  if (policy_ != Cut::kIfNeeded) return false;
  policy_ = Cut::kIfAllowed;
  return true;
}

BackupRun::Time BackupRun::Count(const Amount& read, Time asked_at) {
  const absl::MutexLock lock(&mu_);
  done_.partitions += read.partitions;
  done_.keys += read.keys;
  done_.bytes += read.bytes;
  if (rate_ == 0) return asked_at;
  // Do not catch up after a delay, because that would send a burst of requests.
  next_page_at_ = std::max(next_page_at_, asked_at) + Duration(read.cost * std::nano::den / rate_);
  return next_page_at_;
}

void BackupRun::OnHeldBack(Duration delay) {
  constexpr Duration kNoteAfter = std::chrono::seconds(2);
  const absl::MutexLock lock(&mu_);
  if (held_back_ >= kNoteAfter) return;
  held_back_ += delay;
  if (held_back_ < kNoteAfter) return;
  NoteLocked(
      fmt::format("--rate holds the backup back to {} per second, to spare the nodes; "
                  "--rate 0 is as fast as they are",
                  FormatBytes(rate_)));
}

void BackupRun::ShowProgress() {
  const absl::MutexLock lock(&mu_);
  progress_.Show(done_.keys, done_.partitions, head_.partition_count, done_.bytes);
}

void BackupRun::Note(std::string_view text) {
  const absl::MutexLock lock(&mu_);
  NoteLocked(text);
}

void BackupRun::NoteLocked(std::string_view text) {
  progress_.Erase();
  session_.Note(text);
}

Status BackupRun::GiveUp(const client::Error& error) {
  const absl::MutexLock lock(&mu_);
  if (!failure_) failure_ = BulkFailure(session_, error);
  return MakeStatus(StatusCode::kUnknown, failure_->message);
}

std::optional<Failure> BackupRun::FailureOf(const Status& status) const {
  const absl::MutexLock lock(&mu_);
  return status.code() == StatusCode::kUnknown ? failure_ : std::nullopt;
}

}  // namespace kvd::kvctl
