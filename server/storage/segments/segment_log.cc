#include "server/storage/segments/segment_log.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <filesystem>
#include <map>
#include <mutex>
#include <shared_mutex>
#include <span>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "common/check.h"
#include "common/machine/owner.h"
#include "server/storage/disk_check.h"
#include "server/storage/extent.h"
#include "server/storage/files.h"
#include "server/storage/first_error.h"
#include "server/storage/record.h"
#include "server/storage/segments/batch.h"
#include "server/storage/segments/changes.h"
#include "server/storage/segments/log_index.h"
#include "server/storage/segments/read_entries.h"
#include "server/storage/segments/recover_log.h"
#include "server/storage/segments/segment_file.h"
#include "server/storage/segments/segment_supply.h"
#include "server/storage/segments/verify_segment.h"

namespace kvd::storage {
namespace {

// The first segment is small, because filling it delays the node's first start.
constexpr uint64_t kFirstSegmentBytes = uint64_t{1} << 20U;

// To free the oldest segment, its needed entries are copied into new batches. A batch takes about
// this many bytes of them, or as many bytes as its own changes have, if that is more.
constexpr uint64_t kMoveBytes = uint64_t{64} << 10U;

// A log grows while segments full of needed entries are copied. With old segments that takes long,
// so copying is this many times as fast as writing, and begins earlier by that part of the needed
// bytes. The segments then stay within twice those bytes.
constexpr uint64_t kLongLogPace = 4;

// How much Compact() copies. An append may have to wait for it.
constexpr uint64_t kIdleMoveBytes = uint64_t{512} << 10U;

// The `add_changes` of a batch that has no changes of its own.
void AddNoChanges(std::string& /*body*/) {}

constexpr std::string_view kMustStop = "kvd must stop: check the disk and its free space";

class SegmentLog : public Log {
 public:
  SegmentLog(std::string path, const SegmentLogOptions& options, Recovered recovered)
      : path_(std::move(path)),
        segment_bytes_(options.segment_bytes),
        recent_segments_(options.recent_segments),
        on_synced_(options.on_synced),
        clock_(options.clock),
        first_error_(options.on_fatal),
        first_damage_(options.on_damage),
        at_opening_(recovered.last_batch),
        last_batch_(recovered.last_batch),
        index_(std::move(recovered.index)),
        segments_(std::move(recovered.segments)),
        supply_({.folder = path_,
                 .segment_bytes = segment_bytes_,
                 .spares = std::move(recovered.spares),
                 .ready = std::move(recovered.ready)},
                first_error_) {}

  // Appends a kCleanStop batch, which tells recovery that no write was torn.
  ~SegmentLog() override;

  // Prepares the log for the first append. Call it before any other method.
  [[nodiscard]] Status Begin();

  [[nodiscard]] Status Append(std::span<const GroupWrite> writes) override;
  [[nodiscard]] StatusOr<std::vector<GroupExtent>> Groups() const override;
  [[nodiscard]] StatusOr<std::vector<LogEntry>> Read(GroupId group, Index from, Index to,
                                                     uint64_t max_bytes) const override;
  [[nodiscard]] std::vector<TermChange> TermsOf(GroupId group) const override;
  [[nodiscard]] uint64_t BytesOf(GroupId group) const override;
  [[nodiscard]] Status TruncatePrefix(GroupId group, Index through) override;
  [[nodiscard]] Status TruncatePrefixes(std::span<const Prefix> prefixes) override;
  [[nodiscard]] bool CanCompact() const override;
  [[nodiscard]] Status Compact() override;
  [[nodiscard]] LogReach reach() const override {
    return {.synced = last_batch_, .at_opening = at_opening_};
  }
  [[nodiscard]] Status VerifyFiles(const std::function<bool()>& is_cancelled) const override;
  [[nodiscard]] uint64_t disk_bytes() const override;

 private:
  // Encodes changes straight into a batch, so that payloads are copied only once.
  using AddChanges = std::function<void(std::string& body)>;

  [[nodiscard]] GroupExtent ExtentOf(GroupId group) const;
  [[nodiscard]] StatusOr<EntrySource> SourceOf(const LogIndex::Location& location) const;

  // Writes changes of `bytes` as one durable batch, and does their share of copying.
  [[nodiscard]] Status Commit(uint64_t bytes, const AddChanges& add_changes);
  // Writes one batch, which begins with about `move_bytes` of kMoved changes if some are due.
  [[nodiscard]] Status CommitMoving(uint64_t move_bytes, uint64_t bytes,
                                    const AddChanges& add_changes);
  // Writes one batch of `encoded` and `bytes` of further changes, and updates `index_`.
  [[nodiscard]] Status CommitTo(const Segment& segment, std::string_view encoded,
                                uint64_t bytes = 0, const AddChanges& add_changes = AddNoChanges);
  [[nodiscard]] Status WriteSynced(const Segment& segment, const std::string& batch) const;

  // The last segment, or a new one if a batch of `body_bytes` does not fit into the last.
  [[nodiscard]] StatusOr<Segment> SegmentFor(uint64_t body_bytes);
  [[nodiscard]] Status VerifyOne(SegmentNumber number) const;

  // Returns about `max_bytes` of kMoved changes, which copy entries out of the oldest segment.
  [[nodiscard]] StatusOr<std::string> MovedEntries(uint64_t max_bytes);
  [[nodiscard]] bool CanMove() const;
  void ChooseWhatToMove();

  [[nodiscard]] uint64_t CapacityOf(const SegmentFile& file) const;
  void PrepareNext(uint64_t batch_bytes);
  void DropDead();
  void CloseOld();
  [[nodiscard]] Status Failed(const Status& status) const;

  const std::string path_;
  const uint64_t segment_bytes_;
  const uint32_t recent_segments_;
  const std::function<void(uint64_t bytes, Duration took)> on_synced_;
  const Clock* const clock_;
  mutable FirstError first_error_;
  FirstError first_damage_;

  const uint64_t at_opening_;
  std::atomic<uint64_t> last_batch_;  // The last durable batch's number. Set only by the writer.

  // Used only by the writer thread.
  std::string buffer_;  // The batch being written. Reused, because fresh memory costs page faults.
  std::vector<EntryRange> to_move_;  // What is still to be copied out of the oldest segment.
  CopyState copy_state_;
  SegmentNumber paused_in_ = 0;  // After a failed read, nothing more is copied into this segment.
  SegmentNumber compact_below_ = 0;  // Keeps Compact() from copying its own copies.

  // Guards `index_` and `segments_`. Only the writer thread changes them, so it reads them without
  // the lock. An absl::Mutex here would cost the log 7 % more instructions per put
  // (tests/bench/instructions).
  mutable std::shared_mutex mu_;
  LogIndex index_;
  SegmentSet segments_;

  SegmentSupply supply_;  // Declared last, so that its thread stops first.
};

SegmentLog::~SegmentLog() {
  if (index_.stopped() || segments_.empty() || !first_error_.Check().ok()) return;
  std::string stop;
  AddChange(stop, ChangeKind::kCleanStop, kSystemGroup, "");
  CommitTo(segments_.last(), stop).IgnoreError();  // Errors have gone to `on_fatal`.
}

Status SegmentLog::Begin() {
  if (!segments_.empty()) {
    DropDead();
    CloseOld();
    ChooseWhatToMove();
    compact_below_ = segments_.last().file->number();
    return OkStatus();
  }
  KVD_ASSIGN_OR_RETURN(auto file, supply_.Take(1));
  return CommitTo({.file = std::move(file), .end = kSegmentHeaderBytes}, "");
}

GroupExtent SegmentLog::ExtentOf(GroupId group) const {
  const GroupExtent* extent = index_.Find(group);
  return extent == nullptr ? GroupExtent{.group = group} : *extent;
}

Status SegmentLog::Append(std::span<const GroupWrite> writes) {
  KVD_RETURN_IF_ERROR(first_error_.Check());
  uint64_t bytes = 0;
  absl::flat_hash_map<GroupId, GroupExtent> extents;
  extents.reserve(writes.size());
  for (const GroupWrite& write : writes) {
    if (IsEmpty(write)) continue;
    const auto [place, is_first] = extents.try_emplace(write.group);
    GroupExtent& extent = place->second;
    if (is_first) extent = ExtentOf(write.group);
    extent = Extended(std::move(extent), write);
    bytes += BytesOfWrite(write);
  }
  return Commit(bytes, [&](std::string& body) {
    for (const GroupWrite& write : writes) AddWrite(body, write);
  });
}

StatusOr<std::vector<GroupExtent>> SegmentLog::Groups() const {
  KVD_RETURN_IF_ERROR(first_error_.Check());
  const std::shared_lock lock(mu_);
  return index_.Extents();
}

Status SegmentLog::TruncatePrefix(GroupId group, Index through) {
  const Prefix prefix{group, through};
  return TruncatePrefixes({&prefix, 1});
}

Status SegmentLog::TruncatePrefixes(std::span<const Prefix> prefixes) {
  KVD_RETURN_IF_ERROR(first_error_.Check());
  std::string changes;
  std::map<GroupId, GroupExtent> extents;
  for (const auto& [group, through] : prefixes) {
    const GroupExtent* found = index_.Find(group);
    KVD_CHECK(found != nullptr, fmt::format("group {} has no log", group.value));
    GroupExtent& extent = extents.try_emplace(group, *found).first->second;
    KVD_CHECK_OP(<=, through, extent.last);
    if (through < extent.first) continue;
    extent = Truncated(extent, through, index_.Locate(group, through, through).range.term);
    const LogStart start{.first = extent.first, .previous_term = extent.previous_term};
    AddChange(changes, ChangeKind::kTruncate, group, EncodeLogStart(start));
  }
  return Commit(changes.size(), [&](std::string& body) { body += changes; });
}

std::vector<TermChange> SegmentLog::TermsOf(GroupId group) const {
  const std::shared_lock lock(mu_);
  return index_.TermsOf(group);
}

uint64_t SegmentLog::BytesOf(GroupId group) const {
  const std::shared_lock lock(mu_);
  return index_.BytesOf(group);
}

// A long log has too many files to ask for the size of each, and its spares hardly count.
uint64_t SegmentLog::disk_bytes() const {
  if (const std::shared_lock lock(mu_); !segments_.old().empty()) {
    return segments_.file_bytes() + supply_.retired_bytes();
  }
  return FolderBytes(path_);
}

StatusOr<EntrySource> SegmentLog::SourceOf(const LogIndex::Location& location) const {
  const auto& [range, number] = location;
  const auto recent = segments_.recent().find(number);
  if (recent == segments_.recent().end()) {
    return EntrySource{.range = range, .segment = number, .old = segments_.old().at(number)};
  }
  KVD_ASSIGN_OR_RETURN(auto slots, FindSlots(index_.TableOf(number).at(range.group), range));
  return EntrySource{
      .range = range, .segment = number, .file = recent->second.file, .slots = std::move(slots)};
}

// The lock is released while the disk is read. The read starts again if the writer has meanwhile
// replaced entries of the group, or removed the file.
StatusOr<std::vector<LogEntry>> SegmentLog::Read(GroupId group, Index from, Index to,
                                                 uint64_t max_bytes) const {
  KVD_RETURN_IF_ERROR(first_error_.Check());
  KVD_CHECK_OP(<=, from, to);
  EntryPage page{.max_bytes = max_bytes};
  std::shared_lock lock(mu_);
  while (!page.is_full && page.entries.size() <= to - from) {
    const Index next = from + page.entries.size();
    const GroupExtent* extent = index_.Find(group);
    if (extent == nullptr || next < extent->first || to > extent->last) {
      return NotInLog(group, from, to);
    }
    const uint64_t rewrites = index_.RewritesOf(group);
    KVD_ASSIGN_OR_RETURN(EntrySource source, SourceOf(index_.Locate(group, next, to)));
    lock.unlock();
    const Status read = ReadEntries(source, page);
    if (!read.ok() && !source.is_old())
      return read.code() == StatusCode::kDataLoss ? read : Failed(read);
    source.file.reset();  // Closing a removed file may take long.
    lock.lock();
    if (!read.ok() && source.segment >= segments_.first_number()) return read;
    if (!read.ok() || rewrites != index_.RewritesOf(group)) page = {.max_bytes = max_bytes};
  }
  return std::move(page.entries);
}

Status SegmentLog::Failed(const Status& status) const {
  first_error_.Fail(
      MakeStatus(status.code(), fmt::format("log {}: {}; {}", path_, Message(status), kMustStop)));
  return first_error_.Check();
}

Status SegmentLog::Commit(uint64_t bytes, const AddChanges& add_changes) {
  if (bytes == 0) return OkStatus();
  const bool is_long = !segments_.old().empty();
  const uint64_t due = is_long ? kLongLogPace * bytes : bytes;
  KVD_RETURN_IF_ERROR(CommitMoving(std::max(kMoveBytes, due), bytes, add_changes));
  compact_below_ = segments_.last().file->number();
  // A batch empties at most one segment, which is too little for a very large write.
  for (uint64_t done = segment_bytes_; is_long && done < due && CanCompact();
       done += segment_bytes_) {
    KVD_RETURN_IF_ERROR(CommitMoving(segment_bytes_, 0, AddNoChanges));
  }
  return OkStatus();
}

bool SegmentLog::CanMove() const {
  return !to_move_.empty() && paused_in_ != segments_.last().file->number();
}

bool SegmentLog::CanCompact() const {
  return CanMove() && segments_.first_number() < compact_below_;
}

Status SegmentLog::Compact() {
  KVD_RETURN_IF_ERROR(first_error_.Check());
  return CanCompact() ? CommitMoving(kIdleMoveBytes, 0, AddNoChanges) : OkStatus();
}

Status SegmentLog::CommitMoving(uint64_t move_bytes, uint64_t bytes,
                                const AddChanges& add_changes) {
  const auto moved = MovedEntries(move_bytes);
  if (!moved.ok()) return Failed(moved.status());
  const auto segment = SegmentFor(moved->size() + bytes);
  if (!segment.ok()) return Failed(segment.status());
  KVD_RETURN_IF_ERROR(CommitTo(*segment, *moved, bytes, add_changes));
  if (buffer_.capacity() > 2 * segment_bytes_) std::string().swap(buffer_);
  PrepareNext(bytes);
  DropDead();
  CloseOld();
  ChooseWhatToMove();
  return OkStatus();
}

Status SegmentLog::CommitTo(const Segment& segment, std::string_view encoded, uint64_t bytes,
                            const AddChanges& add_changes) {
  const SegmentFile& file = *segment.file;
  buffer_.resize(kBatchHeaderBytes);
  if (segment.end == kSegmentHeaderBytes) {
    AddChange(buffer_, ChangeKind::kCheckpoint, kSystemGroup, EncodeCheckpoint(index_.Extents()));
  }
  const size_t end = buffer_.size() + encoded.size() + bytes;
  buffer_.reserve(end + kBatchHeaderBytes);
  buffer_ += encoded;
  add_changes(buffer_);
  KVD_CHECK_OP(==, buffer_.size(), end);
  const uint64_t number = last_batch_ + 1;
  SealBatch(file.header().salt, number, buffer_);
  KVD_RETURN_IF_ERROR(WriteSynced(segment, buffer_));
  last_batch_ = number;
  const LogBatch batch{
      .number = number,
      .body_at = static_cast<uint32_t>(segment.end + kBatchHeaderBytes),
      .body = std::string_view(buffer_).substr(kBatchHeaderBytes, end - kBatchHeaderBytes)};
  const std::unique_lock lock(mu_);
  const Status applied = index_.Apply(batch, file.number());
  KVD_CHECK(applied.ok(), Message(applied));
  segments_.PutRecent({.file = segment.file, .end = batch.end()});
  return OkStatus();
}

Status SegmentLog::WriteSynced(const Segment& segment, const std::string& batch) const {
  const Instant begun = on_synced_ ? clock_->Now() : Instant();
  const Status written = segment.file->WriteSynced(segment.end, batch);
  if (!written.ok()) return Failed(written);
  if (on_synced_) on_synced_(batch.size(), clock_->Now() - begun);
  return OkStatus();
}

Status SegmentLog::VerifyOne(SegmentNumber number) const {
  std::shared_lock lock(mu_);
  if (number < segments_.first_number()) return OkStatus();
  if (segments_.old().contains(number)) {
    OldSegment old = segments_.old().at(number);
    lock.unlock();
    return VerifyOldSegment(old);
  }
  Segment recent = segments_.recent().at(number);
  const bool is_last = recent.file == segments_.last().file;
  lock.unlock();
  return VerifySegment(recent, is_last);
}

// Goes from the newest segment to the oldest. An error counts only if its segment is still in use.
Status SegmentLog::VerifyFiles(const std::function<bool()>& is_cancelled) const {
  KVD_RETURN_IF_ERROR(first_damage_.Check());
  const auto numbers = [this] {
    const std::shared_lock lock(mu_);
    return std::pair(segments_.first_number(), segments_.last().file->number());
  };
  const SegmentNumber last = numbers().second;
  KVD_RETURN_IF_ERROR(VerifyPreparedSegment(path_ + "/" + SegmentName(last + 1)));
  for (SegmentNumber number = last; number >= numbers().first; --number) {
    if (is_cancelled()) return MakeStatus(StatusCode::kCancelled, "the node stops");
    Status verified = VerifyOne(number);
    if (!verified.ok() && number >= numbers().first) return verified;
  }
  return OkStatus();
}

// A file that was not filled with zeros in advance may grow to `segment_bytes_`.
uint64_t SegmentLog::CapacityOf(const SegmentFile& file) const {
  const uint64_t filled = file.header().filled_bytes;
  return filled > 0 ? filled : segment_bytes_;
}

StatusOr<Segment> SegmentLog::SegmentFor(uint64_t body_bytes) {
  const Segment& last = segments_.last();
  // Leave space for the batch header, the trailing zeros and a clean stop.
  const uint64_t bytes = body_bytes + uint64_t{4} * kBatchHeaderBytes;
  if (last.end + bytes <= CapacityOf(*last.file)) return last;
  if (last.file->number() == UINT32_MAX - 1) {
    return MakeStatus(StatusCode::kFailedPrecondition,
                      "the log has used all numbers for its segments; replace this node");
  }
  KVD_ASSIGN_OR_RETURN(auto next, supply_.Take(last.file->number() + 1));
  return Segment{.file = std::move(next), .end = kSegmentHeaderBytes};
}

// Zeros spare each sync a write of metadata. For large batches they cost more than that saves.
void SegmentLog::PrepareNext(uint64_t batch_bytes) {
  constexpr uint64_t kLargeBatchBytes = uint64_t{128} << 10U;
  const Segment& last = segments_.last();
  if (2 * last.end < CapacityOf(*last.file)) return;
  supply_.Prepare(last.file->number() + 1, /*with_zeros=*/batch_bytes < kLargeBatchBytes);
}

void SegmentLog::DropDead() {
  while (segments_.size() > 1 && index_.IsDead(segments_.first_number())) {
    to_move_.clear();
    copy_state_ = CopyState();
    const std::unique_lock lock(mu_);
    index_.DropTable(segments_.first_number());
    supply_.Retire(segments_.TakeFirst());
  }
}

void SegmentLog::CloseOld() {
  while (segments_.recent().size() > recent_segments_) {
    const auto [number, segment] = *segments_.recent().begin();
    OldSegment old{.path = segment.file->path(),
                   .salt = segment.file->header().salt,
                   .bytes = segment.file_bytes()};
    old.index_bytes = SaveIndex(old, index_.TableOf(number));
    const std::unique_lock lock(mu_);
    index_.DropTable(number);
    segments_.PutOld(number, std::move(old));
  }
}

void SegmentLog::ChooseWhatToMove() {
  if (!to_move_.empty() || segments_.size() < 2) return;
  const bool is_long = !segments_.old().empty();
  const uint64_t live = index_.live_bytes();
  const uint64_t head_start = is_long ? live / kLongLogPace : 0;
  if (segments_.used_bytes() + head_start <= 2 * (live + segment_bytes_)) return;
  if (is_long) {
    const OldSegment& oldest = segments_.old().begin()->second;
    ReadOnlyFile(oldest.path).Prefetch();
    to_move_ = IndexedRanges(oldest).value_or(std::vector<EntryRange>());
  }
  if (to_move_.empty()) to_move_ = index_.In(segments_.first_number());
  std::ranges::reverse(to_move_);
}

StatusOr<std::string> SegmentLog::MovedEntries(uint64_t max_bytes) {
  std::string body;
  while (CanMove() && body.size() < max_bytes) {
    EntryRange& rest = to_move_.back();
    const GroupExtent extent = ExtentOf(rest.group);
    rest.first = std::max(rest.first, extent.first);
    if (rest.first > std::min(rest.last, extent.last)) {
      to_move_.pop_back();
      continue;
    }
    const LogIndex::Location location = index_.Locate(rest.group, rest.first, rest.last);
    if (location.segment == segments_.first_number()) {  // Otherwise it was replaced or moved.
      KVD_ASSIGN_OR_RETURN(const EntrySource source, SourceOf(location));
      const Status copied = CopyEntries(source, copy_state_, body);
      if (!copy_state_.damage.ok()) first_damage_.Fail(copy_state_.damage);
      if (copied.code() == StatusCode::kUnavailable) {
        paused_in_ = segments_.last().file->number();
        copy_state_.rebuilt.reset();
        break;
      }
      KVD_RETURN_IF_ERROR(copied);
    }
    rest.first = location.range.last + 1;
  }
  return body;
}

Status MakeFolder(const std::string& path) {
  if (mkdir(path.c_str(), 0700) != 0 && errno != EEXIST) return ErrnoStatus("create " + path);
  machine::LeaveToOwner(path);
  // Synced even if the folder exists: the process that created it may have crashed before syncing.
  const std::string parent = std::filesystem::path(path).parent_path().string();
  return SyncFolder(parent.empty() ? "." : parent);
}

}  // namespace

StatusOr<OpenedSegmentLog> OpenSegmentLog(const std::string& path,
                                          const SegmentLogOptions& options) {
  KVD_CHECK_OP(>=, options.segment_bytes, uint64_t{1024});
  KVD_CHECK_OP(<=, options.segment_bytes, uint64_t{1} << 29U);
  KVD_CHECK_OP(>=, options.recent_segments, 1U);
  KVD_CHECK(!options.on_synced || options.clock != nullptr, "nothing to time the log by");
  const std::string doing = "open log " + path;
  auto recovered = RecoverLog(path, {.last_stop_was_clean = options.last_stop_was_clean,
                                     .must_exist = options.must_exist,
                                     .recent_segments = options.recent_segments});
  if (!recovered.ok()) return Annotate(recovered.status(), doing);
  auto cut = std::move(recovered->cut);
  if (recovered->segments.empty() && !recovered->ready) {
    KVD_RETURN_IF_ERROR(Annotate(MakeFolder(path), doing));
    auto first =
        SegmentFile::Make(path, "first-segment",
                          NewSegmentHeader(1, std::min(options.segment_bytes, kFirstSegmentBytes)),
                          [] { return SegmentFile::Filling::kGoOn; });
    if (!first.ok()) return Annotate(first.status(), doing);
    recovered->ready = *std::move(first);
  }
  auto log = std::make_unique<SegmentLog>(path, options, *std::move(recovered));
  KVD_RETURN_IF_ERROR(Annotate(log->Begin(), doing));
  return OpenedSegmentLog{.log = std::move(log), .cut = std::move(cut)};
}

}  // namespace kvd::storage
