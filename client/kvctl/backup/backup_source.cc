#include "client/kvctl/backup/backup_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <thread>
#include <utility>

#include "client/kvctl/backup/backup_plan.h"
#include "client/kvctl/backup/render_backup.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/parts.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

using std::chrono::steady_clock;

// Many small pages delay other clients less than a few large ones.
constexpr uint64_t kBackupPagesPerSecond = 256;
constexpr uint64_t kMinBackupPage = 16 * config::kKiB;
constexpr uint64_t kMaxBackupPage = config::kMiB;

constexpr Duration kBackupPageTimeout = std::chrono::seconds(10);
constexpr Duration kBackupTick = std::chrono::milliseconds(100);
// The longest pause between two pages. A node drops a snapshot that is unused for a minute.
constexpr Duration kMaxSnapshotIdle = std::chrono::seconds(20);

// Without --timeout, a backup gives up if a partition is unavailable for this long, or if the
// snapshot from which the partition is read was lost more than this many times, or its cut.
constexpr Duration kMaxOutage = std::chrono::minutes(5);
constexpr uint32_t kMaxLostSnapshots = 50;
constexpr uint32_t kMaxLostCuts = 10;

constexpr std::string_view kNoCutAdvice =
    ". To back up each partition at its own moment instead, add --no-cut";

}  // namespace

void BackupSource::Begin(uint32_t partition, Index known) {
  if (current_.partition != partition) lost_snapshots_ = 0;
  current_ = {partition, known};
  AwaitTurn(next_page_at_);
  reader_.reset();
  if (ahead_ && ahead_->begins != current_) ahead_.reset();
}

// The pages of all streams share one connection.
RetryPolicy BackupSource::Policy() const {
  return {.call_timeout = kBackupPageTimeout * streams_,
          .pause = kBackupTick,
          .give_up_after = kMaxOutage};
}

uint32_t BackupSource::PageBytes() const {
  const uint64_t page = run_.rate() == 0 ? kMaxBackupPage : run_.rate() / kBackupPagesPerSecond;
  return static_cast<uint32_t>(std::clamp(page, kMinBackupPage, kMaxBackupPage));
}

client::PartitionReader BackupSource::NewReader(Start start) const {
  return {session_.cluster(),
          PartitionId{start.partition},
          {.prefix = run_.head().series.prefix,
           .known = start.known,
           .max_bytes = PageBytes(),
           .timeout = CallTimeout(session_, Policy()),
           .stop = stop_,
           .cut = cut_ ? cut_->token(start.partition) : "",
           .accepts_parts = true}};
}

client::Result<BackupRun::SharedCut> BackupSource::JoinCut() {
  auto cut = run_.AcquireCut(kBackupPageTimeout);
  if (cut.ok() && cut_ != *cut) {
    ahead_.reset();
    cut_ = *cut;
  }
  return cut;
}

BackupSource::Page BackupSource::ReadPage() {
  if (!reader_) {
    if (const auto cut = JoinCut(); !cut.ok()) return cut.error();
    reader_ = NewReader(current_);
  }
  if (!ahead_ || reader_->is_finished()) return reader_->NextPage();
  auto [reader, page] = std::exchange(ahead_, std::nullopt)->read.get();
  reader_ = std::move(reader);
  return std::move(page);
}

void BackupSource::ReadAhead() {
  const bool is_finished = reader_->is_finished();
  if (run_.rate() != 0 || (is_finished && !next_)) return;
  auto read = [reader = is_finished ? NewReader(*next_) : *reader_]() mutable {
    Page page = reader.NextPage();
    return std::pair(std::move(reader), std::move(page));
  };
  ahead_ = {std::async(std::launch::async, std::move(read)), is_finished ? next_ : std::nullopt};
}

bool BackupSource::ShouldGiveUp(bool is_hopeless) const {
  return session_.settings().timeout_given ? session_.IsOutOfTime() : is_hopeless;
}

Status BackupSource::CheckNotStopped() const {
  if (!stop_.stop_requested()) return OkStatus();
  return MakeStatus(StatusCode::kCancelled, "another stream of the backup has failed");
}

Status BackupSource::OnLost(const client::Error& error) {
  if (cut_ == nullptr) {
    if (ShouldGiveUp(++lost_snapshots_ > kMaxLostSnapshots)) {
      return run_.GiveUp(BulkFailure(session_, error));
    }
    return MakeStatus(StatusCode::kAborted, error.message);
  }
  const std::string what =
      fmt::format("the moment of the backup is lost in partition {}", current_.partition);
  Status lost =
      MakeStatus(backup::kStartOver, fmt::format("{}; run it again{}", what, kNoCutAdvice));
  if (!ShouldGiveUp(run_.OnCutLost(cut_, what) > kMaxLostCuts)) return lost;
  return run_.GiveUp(BackupFailure(lost));
}

Retrier BackupSource::NewRetrier() {
  const auto on_error = [this, is_first = true](const client::Error& error) mutable {
    if (!std::exchange(is_first, false) || stop_.stop_requested()) return Ok();
    const std::string what = reader_ ? fmt::format("partition {}", current_.partition) : "a cut";
    run_.Note(fmt::format("waiting for {}: {}", what, error.message));
    return Ok();
  };
  const auto on_wait = [this](std::string_view /*cause*/, Duration /*waited*/) {
    run_.ShowProgress();
    return FromLocal(CheckNotStopped());
  };
  return {session_, Policy(), {.on_error = on_error, .on_wait = on_wait}};
}

Status BackupSource::OnFailure(const client::Error& error) {
  KVD_RETURN_IF_ERROR(CheckNotStopped());
  if (client::IsSnapshotLost(error)) {
    SleepUntil(steady_clock::now() + kBackupTick);
    return OnLost(error);
  }
  // These reasons keep a cluster from holding one state, but not from being read.
  const bool lacks_only_cut =
      !reader_ && (error.reason == Reason::kNodeTooOld || error.reason == Reason::kDiskFull ||
                   error.reason == Reason::kOverloaded);
  return run_.GiveUp(WithSuffix(BulkFailure(session_, error), lacks_only_cut ? kNoCutAdvice : ""));
}

template <typename Answer, typename Read>
StatusOr<Answer> BackupSource::Fetch(const Read& read) {
  AwaitTurn(std::min(next_page_at_, steady_clock::now() + kMaxSnapshotIdle));
  KVD_RETURN_IF_ERROR(CheckTimeLeft(session_));
  asked_at_ = steady_clock::now();
  KVD_RETURN_IF_ERROR(CheckNotStopped());
  client::Error last_error;
  Result<Answer> answer = NewRetrier().Run([&] {
    client::Result<Answer> got = read();
    if (!got.ok()) last_error = got.error();
    return got;
  });
  if (!answer.ok()) return OnFailure(last_error);
  return *std::move(answer);
}

StatusOr<client::PartitionState> BackupSource::StateOf(uint32_t partition) {
  reader_.reset();
  const auto join = [&] { return JoinCut(); };
  KVD_ASSIGN_OR_RETURN(const auto cut, Fetch<BackupRun::SharedCut>(join));
  return cut ? cut->state(partition) : client::PartitionState();
}

void BackupSource::OnSkipped(const backup::PartitionRecord& record) {
  (void)run_.Count({.partitions = 1, .keys = record.keys, .bytes = record.bytes}, asked_at_);
}

StatusOr<std::optional<client::PartitionPage>> BackupSource::NextPage() {
  const auto read = [&] { return ReadPage(); };
  KVD_ASSIGN_OR_RETURN(auto page, Fetch<std::optional<client::PartitionPage>>(read));
  if (!page) return std::nullopt;
  index_ = page->index;
  Count(*page);
  // The next page may end the snapshot, from which the parts have yet to be read.
  if (std::ranges::none_of(page->entries, &client::PartitionEntry::has_parts)) ReadAhead();
  return page;
}

Status BackupSource::ReadParts(const client::PartitionEntry& entry, const backup::PartSink& take) {
  client::PartsReader reader(session_.cluster(), entry.key,
                             {.index = index_,
                              .cut = cut_ ? cut_->token(current_.partition) : "",
                              .max_bytes = PageBytes(),
                              .timeout = CallTimeout(session_, Policy())});
  const auto read = [&] { return reader.NextPage(); };
  while (true) {
    KVD_ASSIGN_OR_RETURN(client::PartsPage page, Fetch<client::PartsPage>(read));
    if (page.root.version != entry.version || page.root.parts == 0) {
      return run_.GiveUp(BulkFailure(
          session_, {.message = fmt::format("the parts of key {} are not of the snapshot that has "
                                            "listed it; run it again",
                                            ShowKey(entry.key))}));
    }
    for (Part& part : page.parts) {
      const uint64_t bytes = part.value->size();
      next_page_at_ = run_.Count({.bytes = bytes, .cost = kCostOfKey + bytes}, asked_at_);
      KVD_RETURN_IF_ERROR(take(part.number, *std::move(part.value)));
    }
    if (page.is_last) return OkStatus();
  }
}

void BackupSource::Count(const client::PartitionPage& page) {
  BackupRun::Amount read{.partitions = reader_->is_finished() ? 1U : 0U,
                         .keys = page.entries.size()};
  for (const client::PartitionEntry& entry : page.entries) {
    read.bytes += entry.key.size() + entry.value_bytes;
    read.cost +=
        kCostOfKey + entry.key.size() + entry.value_bytes / (entry.value ? 1 : kUnsentValueDivisor);
  }
  next_page_at_ = run_.Count(read, asked_at_);
}

void BackupSource::AwaitTurn(Time turn) {
  if (const Time now = steady_clock::now(); turn > now) run_.OnHeldBack((turn - now) / streams_);
  SleepUntil(turn);
}

void BackupSource::SleepUntil(Time end) {
  do {
    run_.ShowProgress();
    std::this_thread::sleep_until(std::min(end, steady_clock::now() + kBackupTick));
  } while (steady_clock::now() < end && !session_.IsOutOfTime() && !stop_.stop_requested());
}

}  // namespace kvd::kvctl
