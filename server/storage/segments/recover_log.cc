#include "server/storage/segments/recover_log.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <span>
#include <utility>

#include "server/storage/files.h"

namespace kvd::storage {
namespace {

Status Damaged(std::string_view where, std::string_view why) {
  return MakeStatus(StatusCode::kDataLoss,
                    fmt::format("{}: {}; acknowledged writes may be lost", where, why));
}

// Pre-releases kept the log in RocksDB. Such a log is neither read nor overwritten.
Status RefuseOtherFormats(const std::string& path, const std::vector<std::string>& names) {
  for (const std::string& name : names) {
    if (name != "CURRENT" && !name.starts_with("MANIFEST-")) continue;
    return MakeStatus(StatusCode::kFailedPrecondition,
                      fmt::format("{}: holds the log of a pre-release of kvd ({}), which this kvd "
                                  "does not read; empty the data directory to join as a new node",
                                  path, name));
  }
  return OkStatus();
}

class Recovery {
 public:
  Recovery(std::string path, const RecoveryOptions& options)
      : path_(std::move(path)), options_(options) {}

  [[nodiscard]] StatusOr<Recovered> Run();

 private:
  // The location of nonzero bytes that are not an intact batch.
  struct Remains {
    std::shared_ptr<SegmentFile> file;
    uint64_t at = 0;
  };

  [[nodiscard]] StatusOr<std::vector<SegmentNumber>> Numbers(const std::vector<std::string>& names);
  [[nodiscard]] Status ReadSegment(SegmentNumber number, bool is_last);
  [[nodiscard]] Status ReadOldSegment(SegmentNumber number);
  void RemoveStaleIndexes(const std::vector<std::string>& names) const;
  [[nodiscard]] Status ApplyAll(const std::shared_ptr<SegmentFile>& file, const SegmentScan& scan);
  [[nodiscard]] Status CheckEmpty(const std::shared_ptr<SegmentFile>& file, bool is_last) const;
  [[nodiscard]] Status CheckWhole() const;
  [[nodiscard]] Status SecureLastBatch() const;
  [[nodiscard]] Status Cut();

  const std::string path_;
  const RecoveryOptions options_;
  Recovered log_;
  std::optional<Remains> remains_;
  std::string last_bytes_;  // The encoded last batch, with its trailing zeros.
};

StatusOr<Recovered> Recovery::Run() {
  const auto names = ListFolder(path_);
  if (!names.ok() && names.status().code() != StatusCode::kNotFound) return names.status();
  std::vector<SegmentNumber> numbers;
  if (names.ok()) {
    KVD_RETURN_IF_ERROR(RefuseOtherFormats(path_, *names));
    KVD_ASSIGN_OR_RETURN(numbers, Numbers(*names));
    std::ranges::copy_if(*names, std::back_inserter(log_.spares), IsSpare);
  }
  // One more file is read whole, because the last may only be prepared.
  const size_t recent = std::min(numbers.size(), size_t{options_.recent_segments} + 1);
  for (const SegmentNumber number : std::span(numbers).last(recent)) {
    KVD_RETURN_IF_ERROR(ReadSegment(number, number == numbers.back()));
  }
  for (size_t old = numbers.size() - recent; old > 0; --old) {
    KVD_RETURN_IF_ERROR(ReadOldSegment(numbers[old - 1]));
  }
  KVD_RETURN_IF_ERROR(CheckWhole());
  if (names.ok()) RemoveStaleIndexes(*names);
  if (names.ok() && !options_.last_stop_was_clean) {
    KVD_RETURN_IF_ERROR(SecureLastBatch());
    KVD_RETURN_IF_ERROR(Cut());
  }
  return std::move(log_);
}

StatusOr<std::vector<SegmentNumber>> Recovery::Numbers(const std::vector<std::string>& names) {
  std::vector<SegmentNumber> numbers;  // Ascending, because `names` is sorted.
  for (const std::string& name : names) {
    const auto number = NumberOfSegment(name);
    if (!number) continue;
    if (!numbers.empty() && *number != numbers.back() + 1) {
      return Damaged(path_ + "/" + SegmentName(numbers.back() + 1),
                     fmt::format("is missing although {} is there", name));
    }
    numbers.push_back(*number);
  }
  return numbers;
}

Status Recovery::ReadSegment(SegmentNumber number, bool is_last) {
  const std::string path = path_ + "/" + SegmentName(number);
  KVD_ASSIGN_OR_RETURN(const auto file, SegmentFile::Open(path));
  KVD_ASSIGN_OR_RETURN(const std::string bytes, ReadFile(path));
  const SegmentHeader& header = file->header();
  if (header.number != number) {
    return Damaged(path, fmt::format("is segment {} by its header", header.number));
  }
  if (bytes.size() < header.filled_bytes) {
    return Damaged(path, fmt::format("is {} bytes long and was made {} bytes long", bytes.size(),
                                     header.filled_bytes));
  }
  std::optional<uint64_t> expected;
  if (!log_.segments.empty()) expected = log_.last_batch + 1;
  const SegmentScan scan = ScanSegment(bytes, header.salt, expected);
  const bool continues = scan.begun || scan.stray_batch || !scan.batches.empty();
  if (remains_ && continues) {
    return Damaged(remains_->file->path(),
                   fmt::format("damaged at byte {}, and {} goes on after it, so this is no torn "
                               "write",
                               remains_->at, path));
  }
  if (scan.stray_batch) {
    return Damaged(
        path,
        fmt::format("damaged at byte {}, after batch {}, and batch {} after it "
                    "is intact, so this is no torn write",
                    scan.end, scan.batches.empty() ? log_.last_batch : scan.batches.back().number,
                    *scan.stray_batch));
  }
  if (scan.begun) remains_ = Remains{.file = file, .at = scan.end};
  if (!scan.batches.empty()) return ApplyAll(file, scan);
  KVD_RETURN_IF_ERROR(CheckEmpty(file, is_last));
  log_.ready = file;
  return OkStatus();
}

Status Recovery::ReadOldSegment(SegmentNumber number) {
  const std::string path = path_ + "/" + SegmentName(number);
  if (log_.index.IsDead(LogIndex::kNoSegment)) {  // All entries are found, so it will be dropped.
    log_.segments.PutOld(number, {.path = path});
    return OkStatus();
  }
  KVD_ASSIGN_OR_RETURN(LoadedSegment loaded, LoadOldSegment(path, number));
  std::ranges::reverse(loaded.ranges);
  for (const EntryRange& range : loaded.ranges) log_.index.Fill(range, number);
  log_.segments.PutOld(number, std::move(loaded.segment));
  return OkStatus();
}

// A crash or an earlier release may have removed a segment without its index file.
void Recovery::RemoveStaleIndexes(const std::vector<std::string>& names) const {
  for (const std::string& name : names) {
    const auto number = NumberOfIndex(name);
    if (number && !log_.segments.old().contains(*number)) unlink((path_ + "/" + name).c_str());
  }
}

Status Recovery::ApplyAll(const std::shared_ptr<SegmentFile>& file, const SegmentScan& scan) {
  for (const LogBatch& batch : scan.batches) {
    const Status applied = log_.index.Apply(batch, file->number());
    if (!applied.ok()) {
      return Annotate(applied, fmt::format("{}: batch {}", file->path(), batch.number));
    }
  }
  log_.last_batch = scan.batches.back().number;
  last_bytes_ = EncodeBatch(file->header().salt, log_.last_batch, scan.batches.back().body);
  log_.segments.PutRecent({.file = file, .end = scan.end});
  return OkStatus();
}

// Only the last segment may be empty, because a segment is prepared only once its predecessor is in
// use. The only segment of a log may be empty only if it is segment 1.
Status Recovery::CheckEmpty(const std::shared_ptr<SegmentFile>& file, bool is_last) const {
  if (!is_last) return Damaged(file->path(), "holds no intact batch although others follow");
  if (log_.segments.empty() && file->number() != 1) {
    return Damaged(file->path(), "holds no intact batch, and there is no segment before it");
  }
  return OkStatus();
}

Status Recovery::CheckWhole() const {
  const bool is_new = log_.segments.empty();
  if (is_new && options_.must_exist) {
    return MakeStatus(StatusCode::kDataLoss,
                      fmt::format("{}: a log that should be there is not", path_));
  }
  if (!log_.index.IsDead(LogIndex::kNoSegment)) {
    const EntryRange missing = log_.index.In(LogIndex::kNoSegment).front();
    return Damaged(path_, fmt::format("log entry {} of group {} is in no segment", missing.first,
                                      missing.group.value));
  }
  if (!options_.last_stop_was_clean) return OkStatus();
  if (remains_) {
    return Damaged(remains_->file->path(),
                   fmt::format("damaged at byte {}, and the last stop was clean, so this is no "
                               "torn write",
                               remains_->at));
  }
  if (is_new && !log_.ready) return OkStatus();
  if (!is_new && log_.index.stopped()) return OkStatus();
  return Damaged(is_new ? path_ : log_.segments.last().file->path(),
                 fmt::format("ends with batch {}, which is no clean stop, although the last stop "
                             "was clean",
                             log_.last_batch));
}

// Makes the recovered log durable. The previous process may have crashed before it synced the last
// batch or a rename, so they may be only in the page cache. Syncing the batch is not enough: after
// a failed sync the kernel marks the pages clean. The batch is therefore written again.
Status Recovery::SecureLastBatch() const {
  KVD_RETURN_IF_ERROR(SyncFolder(path_));
  if (log_.segments.empty()) return OkStatus();
  const auto& [file, end] = log_.segments.last();
  return file->WriteSynced(end + kBatchHeaderBytes - last_bytes_.size(), last_bytes_);
}

Status Recovery::Cut() {
  if (!remains_) return OkStatus();
  // Zeroing the batch header is enough: the bytes after a zero header are ignored.
  const std::string zeros(kBatchHeaderBytes, '\0');
  KVD_RETURN_IF_ERROR(remains_->file->WriteSynced(remains_->at, zeros));
  log_.cut = fmt::format(
      "cut {} off at byte {}: a batch after batch {} was torn by a crash before anybody was told "
      "of it",
      remains_->file->path(), remains_->at, log_.last_batch);
  return OkStatus();
}

}  // namespace

StatusOr<Recovered> RecoverLog(const std::string& path, const RecoveryOptions& options) {
  return Recovery(path, options).Run();
}

}  // namespace kvd::storage
