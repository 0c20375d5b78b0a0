#include "client/kvctl/transfer/backup_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <thread>
#include <utility>

#include "common/bytes.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

using std::chrono::steady_clock;

// Many small pages delay other clients less than a few large ones.
constexpr uint64_t kBackupPagesPerSecond = 256;
constexpr uint64_t kMinBackupPage = 16 * config::kKiB;
constexpr uint64_t kMaxBackupPage = config::kMiB;

// For --rate, each key counts as this many extra bytes. A value that is not sent counts as its size
// divided by kUnsentValueDivisor, because the node must still read it.
constexpr uint64_t kCostOfKey = 64;
constexpr uint64_t kUnsentValueDivisor = 16;

constexpr Duration kBackupPageTimeout = std::chrono::seconds(10);
constexpr Duration kBackupTick = std::chrono::milliseconds(100);
// The longest pause between two pages. A node drops a snapshot that is unused for a minute.
constexpr Duration kMaxSnapshotIdle = std::chrono::seconds(20);

// Without --timeout, a backup gives up if a partition is unavailable for this long, or if the
// snapshot from which the partition is read was lost more than this many times.
constexpr Duration kMaxOutage = std::chrono::minutes(5);
constexpr uint32_t kMaxLostSnapshots = 50;

}  // namespace

BackupSource::BackupSource(Session& session, const backup::Manifest& head, uint64_t rate)
    : session_(session),
      prefix_(head.series.prefix),
      partition_count_(head.partition_count),
      rate_(rate),
      progress_(session, "backing up") {}

void BackupSource::Begin(uint32_t partition, Index known) {
  if (std::exchange(partition_, partition) != partition) lost_snapshots_ = 0;
  AwaitTurn(next_page_at_);
  const uint64_t page = rate_ == 0 ? kMaxBackupPage : rate_ / kBackupPagesPerSecond;
  const client::PartitionReadOptions options{
      .prefix = prefix_,
      .known = known,
      .max_bytes = static_cast<uint32_t>(std::clamp(page, kMinBackupPage, kMaxBackupPage)),
      .timeout = std::min(session_.TimeLeft().value_or(kBackupPageTimeout), kBackupPageTimeout)};
  reader_.emplace(session_.cluster(), PartitionId{partition}, options);
}

StatusOr<std::optional<client::PartitionPage>> BackupSource::NextPage() {
  AwaitTurn(std::min(next_page_at_, steady_clock::now() + kMaxSnapshotIdle));
  KVD_RETURN_IF_ERROR(CheckTimeLeft(session_));
  const Time asked_at = steady_clock::now();
  for (bool is_first = true;; is_first = false) {
    auto page = reader_->NextPage();
    if (page.ok()) {
      if (*page) Count(**page, asked_at);
      return *std::move(page);
    }
    const client::Error& error = page.error();
    const bool is_lost = client::IsSnapshotLost(error);
    if (!is_lost && (!IsTransient(error) || error.reason == Reason::kKeyTooLarge))
      return GiveUp(error);
    if (is_lost) ++lost_snapshots_;
    SleepUntil(steady_clock::now() + kBackupTick);
    const bool is_hopeless =
        lost_snapshots_ > kMaxLostSnapshots || steady_clock::now() - asked_at > kMaxOutage;
    if (session_.settings().timeout_given ? session_.IsOutOfTime() : is_hopeless)
      return GiveUp(error);
    if (is_lost) return MakeStatus(StatusCode::kAborted, error.message);
    if (!is_first) continue;
    progress_.Erase();
    session_.Note(fmt::format("waiting for partition {}: {}", partition_, error.message));
  }
}

void BackupSource::Count(const client::PartitionPage& page, Time asked_at) {
  uint64_t cost = 0;
  for (const client::PartitionEntry& entry : page.entries) {
    bytes_ += entry.key.size() + entry.value_bytes;
    cost +=
        kCostOfKey + entry.key.size() + entry.value_bytes / (entry.value ? 1 : kUnsentValueDivisor);
  }
  keys_ += page.entries.size();
  if (rate_ == 0) return;
  // Do not catch up after a delay, because that would send a burst of requests.
  next_page_at_ = std::max(next_page_at_, asked_at) + Duration(cost * std::nano::den / rate_);
}

void BackupSource::AwaitTurn(Time turn) {
  constexpr Duration kNoteAfter = std::chrono::seconds(2);
  const bool has_noted = held_back_ >= kNoteAfter;
  if (const Time now = steady_clock::now(); turn > now) held_back_ += turn - now;
  if (!has_noted && held_back_ >= kNoteAfter) {
    progress_.Erase();
    session_.Note(
        fmt::format("--rate holds the backup back to {} per second, to spare the nodes; "
                    "--rate 0 is as fast as they are",
                    FormatBytes(rate_)));
  }
  SleepUntil(turn);
}

void BackupSource::SleepUntil(Time end) {
  do {
    progress_.Show(keys_, partition_, partition_count_, bytes_);
    std::this_thread::sleep_until(std::min(end, steady_clock::now() + kBackupTick));
  } while (steady_clock::now() < end && !session_.IsOutOfTime());
}

Status BackupSource::GiveUp(const client::Error& error) {
  failure_ = BulkFailure(session_, error);
  return MakeStatus(StatusCode::kUnknown, failure_->message);
}

}  // namespace kvd::kvctl
