#include "client/kvctl/transfer/backup_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <thread>
#include <utility>

#include "client/kvctl/cli/render_entry.h"
#include "client/parts.h"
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
// snapshot from which the partition is read was lost more than this many times, or its cut.
constexpr Duration kMaxOutage = std::chrono::minutes(5);
constexpr uint32_t kMaxLostSnapshots = 50;
constexpr uint32_t kMaxLostCuts = 10;

}  // namespace

BackupSource::BackupSource(Session& session, const backup::Manifest& head, uint64_t rate, Cut cut)
    : session_(session),
      prefix_(head.series.prefix),
      partition_count_(head.partition_count),
      rate_(rate),
      progress_(session, "backing up"),
      cut_(cut) {}

void BackupSource::Begin(uint32_t partition, Index known) {
  if (std::exchange(partition_, partition) != partition) lost_snapshots_ = 0;
  if (tokens_.empty()) AwaitTurn(next_page_at_);  // A cut must not be left idle for so long.
  known_ = known;
  reader_.reset();
  if (ahead_ && ahead_->begins != std::pair(partition, known)) ahead_.reset();
}

Duration BackupSource::CallTimeout() const {
  return std::min(session_.TimeLeft().value_or(kBackupPageTimeout), kBackupPageTimeout);
}

std::optional<client::Error> BackupSource::TakeCut() {
  auto tokens = client::PartitionReader::TakeCut(session_.cluster(), {CallTimeout()});
  if (tokens.ok() && tokens->size() != partition_count_) {
    return client::Error{.message = "the cut is of a cluster with other partitions"};
  }
  if (tokens.ok()) {
    tokens_ = *std::move(tokens);
    return std::nullopt;
  }
  if (cut_ == Cut::kAlways || tokens.error().reason != Reason::kPermissionDenied)
    return tokens.error();
  cut_ = Cut::kNever;
  progress_.Erase();
  session_.Warn("PERMISSION_DENIED",
                "the backup may have parts of transactions, because a backup of one moment needs "
                "the right to read all keys; grant that, or add --no-cut");
  return std::nullopt;
}

uint32_t BackupSource::PageBytes() const {
  const uint64_t page = rate_ == 0 ? kMaxBackupPage : rate_ / kBackupPagesPerSecond;
  return static_cast<uint32_t>(std::clamp(page, kMinBackupPage, kMaxBackupPage));
}

client::PartitionReader BackupSource::NewReader(uint32_t partition, Index known) const {
  return {session_.cluster(),
          PartitionId{partition},
          {.prefix = prefix_,
           .known = known,
           .max_bytes = PageBytes(),
           .timeout = CallTimeout(),
           .cut = tokens_.empty() ? "" : tokens_[partition],
           .accepts_parts = true}};
}

BackupSource::Page BackupSource::ReadPage() {
  if (cut_ >= Cut::kIfAllowed && tokens_.empty()) {
    ahead_.reset();
    if (auto error = TakeCut()) return *std::move(error);
  }
  if (!reader_) reader_ = NewReader(partition_, known_);
  if (!ahead_ || reader_->is_finished()) return reader_->NextPage();
  auto [reader, page] = std::exchange(ahead_, std::nullopt)->read.get();
  reader_ = std::move(reader);
  return std::move(page);
}

void BackupSource::ReadAhead() {
  const bool is_finished = reader_->is_finished();
  if (rate_ != 0 || (is_finished && partition_ + 1 == partition_count_)) return;
  auto read = [reader = is_finished ? NewReader(partition_ + 1, next_known_) : *reader_]() mutable {
    Page page = reader.NextPage();
    return std::pair(std::move(reader), std::move(page));
  };
  ahead_ = {std::async(std::launch::async, std::move(read)),
            is_finished ? std::optional(std::pair(partition_ + 1, next_known_)) : std::nullopt};
}

Status BackupSource::OnLost(const client::Error& error) {
  if (tokens_.empty()) return MakeStatus(StatusCode::kAborted, error.message);
  tokens_.clear();
  keys_ = bytes_ = 0;
  const std::string what =
      fmt::format("the moment of the backup is lost in partition {}", partition_);
  progress_.Erase();
  session_.Note(what);
  return MakeStatus(backup::kStartOver, what + "; run it again");
}

Status BackupSource::OnError(const client::Error& error, bool is_first) {
  const bool is_lost = client::IsSnapshotLost(error);
  if (!is_lost && (!IsTransient(error) || error.reason == Reason::kKeyTooLarge))
    return GiveUp(error);
  if (is_lost) ++(tokens_.empty() ? lost_snapshots_ : lost_cuts_);
  SleepUntil(steady_clock::now() + kBackupTick);
  const bool is_hopeless = lost_snapshots_ > kMaxLostSnapshots || lost_cuts_ > kMaxLostCuts ||
                           steady_clock::now() - asked_at_ > kMaxOutage;
  if (session_.settings().timeout_given ? session_.IsOutOfTime() : is_hopeless)
    return GiveUp(error);
  if (is_lost) return OnLost(error);
  if (!is_first) return OkStatus();
  progress_.Erase();
  const bool lacks_cut = cut_ >= Cut::kIfAllowed && tokens_.empty();
  const std::string what = lacks_cut ? "a cut" : fmt::format("partition {}", partition_);
  session_.Note(fmt::format("waiting for {}: {}", what, error.message));
  return OkStatus();
}

template <typename Answer, typename Read>
StatusOr<Answer> BackupSource::Fetch(const Read& read) {
  AwaitTurn(std::min(next_page_at_, steady_clock::now() + kMaxSnapshotIdle));
  KVD_RETURN_IF_ERROR(CheckTimeLeft(session_));
  asked_at_ = steady_clock::now();
  for (bool is_first = true;; is_first = false) {
    client::Result<Answer> answer = read();
    if (answer.ok()) return *std::move(answer);
    KVD_RETURN_IF_ERROR(OnError(answer.error(), is_first));
  }
}

StatusOr<std::optional<client::PartitionPage>> BackupSource::NextPage() {
  const auto read = [&] { return ReadPage(); };
  KVD_ASSIGN_OR_RETURN(auto page, Fetch<std::optional<client::PartitionPage>>(read));
  if (!page) return std::nullopt;
  if (page->has_transactions && cut_ == Cut::kIfNeeded) {
    cut_ = Cut::kIfAllowed;
    keys_ = bytes_ = 0;
    return MakeStatus(backup::kStartOver,
                      "the first transaction came during the backup; run it again");
  }
  index_ = page->index;
  Count(*page);
  // The next page may end the snapshot, from which the parts have yet to be read.
  if (std::ranges::none_of(page->entries, &client::PartitionEntry::has_parts)) ReadAhead();
  return page;
}

Status BackupSource::ReadParts(const client::PartitionEntry& entry, const backup::PartSink& take) {
  client::PartsReader reader(session_.cluster(), entry.key,
                             {.index = index_,
                              .cut = tokens_.empty() ? "" : tokens_[partition_],
                              .max_bytes = PageBytes(),
                              .timeout = CallTimeout()});
  const auto read = [&] { return reader.NextPage(); };
  while (true) {
    KVD_ASSIGN_OR_RETURN(client::PartsPage page, Fetch<client::PartsPage>(read));
    if (page.root.version != entry.version || page.root.parts == 0) {
      return GiveUp({.message = fmt::format("the parts of key {} are not of the snapshot that has "
                                            "listed it; run it again",
                                            ShowKey(entry.key))});
    }
    for (Part& part : page.parts) {
      bytes_ += part.value->size();
      Charge(kCostOfKey + part.value->size());
      KVD_RETURN_IF_ERROR(take(part.number, *std::move(part.value)));
    }
    if (page.is_last) return OkStatus();
  }
}

void BackupSource::Count(const client::PartitionPage& page) {
  uint64_t cost = 0;
  for (const client::PartitionEntry& entry : page.entries) {
    bytes_ += entry.key.size() + entry.value_bytes;
    cost +=
        kCostOfKey + entry.key.size() + entry.value_bytes / (entry.value ? 1 : kUnsentValueDivisor);
  }
  keys_ += page.entries.size();
  Charge(cost);
}

void BackupSource::Charge(uint64_t cost) {
  if (rate_ == 0) return;
  // Do not catch up after a delay, because that would send a burst of requests.
  next_page_at_ = std::max(next_page_at_, asked_at_) + Duration(cost * std::nano::den / rate_);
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
