#include "client/kvctl/backup/backup_run.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "client/kvctl/bulk/between_updates.h"
#include "client/partition_reader.h"
#include "common/bytes.h"
#include "common/features.h"

namespace kvd::kvctl {

// The lock is held during the call, because no stream can read before it has the cut.
client::Result<BackupRun::SharedCut> BackupRun::AcquireCut(Duration timeout) {
  const absl::MutexLock lock(&mu_);
  if (cut_ != nullptr || !options_.is_one_state) return cut_;
  auto taken = TakeWholeCut(std::min(session_.TimeLeft().value_or(timeout), timeout));
  done_ = {};
  if (taken.ok()) cut_ = *taken;
  return taken;
}

client::Result<BackupRun::SharedCut> BackupRun::TakeWholeCut(Duration timeout) {
  if (failure_) return client::Error{.message = failure_->message};
  const auto status = session_.cluster().GetStatus({timeout});
  if (!status.ok()) return status.error();
  const std::vector<Standby> standbys = StandbysIn({.prefix = head_.series.prefix}, *status);
  SharedCut cut;
  const auto take = [&]() -> std::optional<client::Error> {
    auto taken = TakeCut(timeout);
    if (!taken.ok()) return taken.error();
    cut = *std::move(taken);
    return std::nullopt;
  };
  const auto refusal = TakeBetweenUpdates(session_, standbys, "--no-cut", take);
  if (!refusal.ok()) return refusal.error();
  failure_ = *refusal;
  if (failure_) return client::Error{.message = failure_->message};
  return cut;
}

// A cut is preferred, because it survives a failover and lasts for a day. But it needs the right to
// read all keys, so a client that may read only the backup's prefix takes a snapshot of that.
client::Result<BackupRun::SharedCut> BackupRun::TakeCut(Duration timeout) const {
  const client::Client& cluster = session_.cluster();
  auto cut = client::PartitionReader::TakeStampedCut(cluster, {timeout});
  if (cut.ok() && cut->tokens.size() != head_.partition_count) {
    return client::Error{.message = "the cut is of a cluster with other partitions"};
  }
  if (cut.ok()) return std::make_shared<const BackupCut>(cluster, *std::move(cut));
  const std::string& prefix = head_.series.prefix;
  if (prefix.empty() || cut.error().reason != Reason::kPermissionDenied) return cut.error();
  const auto ping = cluster.Ping({timeout});
  if (!ping.ok()) return ping.error();
  if (!Includes(ping->feature_level, Feature::kPrefixBackups)) {
    return client::Error{
        .kind = client::ErrorKind::kRefused,
        .reason = Reason::kNodeTooOld,
        .message =
            "below feature level 11, a backup of one state needs the right to read all "
            "keys; finish the upgrade, or grant that right"};
  }
  auto snapshot = cluster.Snapshot({{.prefix = prefix}}, {timeout});
  if (!snapshot.ok()) return snapshot.error();
  return std::make_shared<const BackupCut>(cluster, *std::move(snapshot));
}

uint32_t BackupRun::OnCutLost(const SharedCut& cut, std::string_view note) {
  const absl::MutexLock lock(&mu_);
  if (cut != cut_) return lost_cuts_;
  cut_.reset();
  NoteLocked(note);
  return ++lost_cuts_;
}

BackupRun::Time BackupRun::Count(const Amount& read, Time asked_at) {
  const absl::MutexLock lock(&mu_);
  done_.partitions += read.partitions;
  done_.keys += read.keys;
  done_.bytes += read.bytes;
  if (rate() == 0) return asked_at;
  // Do not catch up after a delay, because that would send a burst of requests.
  next_page_at_ = std::max(next_page_at_, asked_at) + Duration(read.cost * std::nano::den / rate());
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
                  FormatBytes(rate())));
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

Status BackupRun::GiveUp(Failure failure) {
  const absl::MutexLock lock(&mu_);
  if (!failure_) failure_ = std::move(failure);
  return MakeStatus(StatusCode::kUnknown, failure_->message);
}

std::optional<Failure> BackupRun::FailureOf(const Status& status) const {
  const absl::MutexLock lock(&mu_);
  return status.code() == StatusCode::kUnknown ? failure_ : std::nullopt;
}

}  // namespace kvd::kvctl
