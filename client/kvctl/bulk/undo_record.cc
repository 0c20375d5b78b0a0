#include "client/kvctl/bulk/undo_record.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <optional>
#include <system_error>
#include <tuple>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/time/time.h"
#include "client/backup/piece.h"
#include "client/files/file.h"
#include "client/kvctl/bulk/bulk.h"
#include "common/bytes.h"

namespace kvd::kvctl {
namespace {

constexpr std::string_view kUndoSuffix = ".undo";
constexpr const char* kUndoTimeFormat = "%E4Y%m%dT%H%M%SZ";
constexpr uint8_t kUndoFormat = 1;
constexpr size_t kMaxUndoHeadBytes = size_t{1} << 20U;

std::optional<UndoRecord> UndoRecordNamed(const std::filesystem::path& path) {
  UndoRecord record{.folder = path.parent_path(), .name = path.stem()};
  const size_t dash = record.name.find('-');
  absl::Time began;
  if (path.extension() != kUndoSuffix || dash == std::string::npos ||
      !absl::SimpleAtoi(record.name.substr(0, dash), &record.number) ||
      !absl::ParseTime(kUndoTimeFormat, record.name.substr(dash + 1), &began, nullptr)) {
    return std::nullopt;
  }
  record.began_at = static_cast<UnixMillis>(absl::ToUnixMillis(began));
  std::error_code ignored;
  record.is_partial = std::filesystem::exists(path / "keys.partial", ignored);
  return record;
}

Status DecodeUndoHead(std::string_view frame, UndoRecord& record) {
  KVD_ASSIGN_OR_RETURN(const std::string content, DecodeFrame(frame));
  ByteReader in(content);
  if (in.U8() != kUndoFormat) {
    return MakeStatus(StatusCode::kUnimplemented, "a newer kvctl has written it");
  }
  const auto text = [&in] { return std::string(in.String().value_or("")); };
  const auto id = [&text] { return Uuid::FromBytes(text()).value_or(Uuid{}); };
  record.run = {text(), {text(), id()}, text(), id(), text(), text()};
  record.standby.copy_id = in.U64().value_or(0);
  if (in.U8() == 1) record.standby.promoted_at = in.U64();
  record.journal_bytes = in.U64().value_or(0);
  record.is_finished = in.U8() == 1;
  record.is_undone = in.U8() == 1;
  return in.exhausted() ? OkStatus() : backup::Damaged("a malformed head");
}

Status ReadUndoHead(UndoRecord& record) {
  const std::string file = record.path() + "/head";
  KVD_ASSIGN_OR_RETURN(const std::string frame, ReadFile(file, kMaxUndoHeadBytes));
  return Annotate(DecodeUndoHead(frame, record), file);
}

bool HasSavedNothing(const UndoRecord& record) {
  return record.damage.ok() && record.standby.copy_id == 0 && record.journal_bytes == 0 &&
         files::SizeOfFile(record.journal()) == 0;
}

bool IsUndoRecordInUse(const UndoRecord& record) {
  files::File journal;
  return journal.Open(record.journal(), O_RDONLY).ok() && !journal.Lock().ok();
}

// Has also the records of commands that were killed before they had written a head.
StatusOr<std::vector<UndoRecord>> FindUndoRecords(const std::string& folder) {
  std::vector<UndoRecord> records;
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end; !error && at != end;
       at.increment(error)) {
    if (auto record = UndoRecordNamed(at->path())) records.push_back(*std::move(record));
  }
  if (error && error != std::errc::no_such_file_or_directory) {
    return Annotate(files::ErrnoStatus(error.value()), "read " + folder);
  }
  std::ranges::sort(records, {}, [](const auto& each) { return std::tie(each.number, each.name); });
  return records;
}

}  // namespace

std::string UndoRecord::path() const {
  return fmt::format("{}/{}{}", folder, name, kUndoSuffix);
}

std::string UndoRecord::journal() const {
  return path() + (is_partial ? "/keys.partial" : "/keys");
}

bool UndoRecord::is_empty() const {
  return !is_partial && HasSavedNothing(*this);
}

bool UndoRecord::is_mark() const {
  return is_partial && HasSavedNothing(*this);
}

UndoRecord UndoRecord::Next(const std::string& folder, const std::vector<UndoRecord>& earlier,
                            UnixMillis now) {
  const uint64_t next = earlier.empty() ? 1 : earlier.back().number + 1;
  const std::string time = absl::FormatTime(
      kUndoTimeFormat, absl::FromUnixMillis(static_cast<int64_t>(now)), absl::UTCTimeZone());
  return {.folder = folder,
          .name = fmt::format("{:06}-{}", next, time),
          .number = next,
          .began_at = now};
}

Status UndoRecord::Create(JournalWriter& writer) {
  KVD_RETURN_IF_ERROR(files::MakeFolders(folder));
  while (mkdir(path().c_str(), 0700) != 0) {
    if (errno != EEXIST) return Annotate(files::ErrnoStatus(errno), "write " + path());
    name = Next(folder, {*this}, began_at).name;
    ++number;
  }
  Status created = writer.Open(journal());
  if (created.ok()) created = WriteHead();
  if (created.ok()) created = files::SyncFolder(folder);
  if (!created.ok()) Remove();
  return created;
}

Status UndoRecord::WriteHead() const {
  ByteWriter out;
  out.U8(kUndoFormat).String(run.command).String(run.cluster.name).String(run.cluster.id.ToBytes());
  out.String(run.prefix).String(run.source.ToBytes()).String(run.state_file).String(run.undoes);
  out.U64(standby.copy_id).U8(standby.promoted_at ? 1 : 0);
  if (standby.promoted_at) out.U64(*standby.promoted_at);
  out.U64(journal_bytes).U8(is_finished ? 1 : 0).U8(is_undone ? 1 : 0);
  return files::ReplaceFile(path() + "/head", EncodeFrame(out.bytes()), files::Readers::kOwner);
}

// What an error leaves is removed by a later command, when its lifetime is over.
void UndoRecord::Remove() const {
  std::error_code ignored;
  std::filesystem::remove(path() + "/head", ignored);
  std::filesystem::remove_all(path(), ignored);
}

void UndoRecord::MarkPartial() {
  const std::string whole = journal();
  is_partial = true;
  std::error_code ignored;
  std::filesystem::rename(whole, journal(), ignored);
  (void)WriteHead().ok();
}

std::string DefaultUndoFolder(const Session& session) {
  const std::filesystem::path history = session.settings().history_file;
  return history.empty() ? "" : (history.parent_path() / "undo").string();
}

std::string UndoFolderOf(const Session& session, const CommandLine& line) {
  return line.Has("undo-dir") ? *line.Value("undo-dir") : DefaultUndoFolder(session);
}

Status LeaveUndoMark(const std::string& folder, const RecordedRun& run) {
  KVD_ASSIGN_OR_RETURN(const std::vector<UndoRecord> records, ListUndoRecords(folder));
  // The mark must outlast the earlier records, even if this machine's clock is behind.
  UnixMillis now = WallClockNow();
  for (const UndoRecord& record : records) now = std::max(now, record.began_at);
  UndoRecord mark = UndoRecord::Next(folder, records, now);
  mark.run = run;
  mark.is_partial = true;
  JournalWriter unused;
  KVD_RETURN_IF_ERROR(mark.Create(unused));
  for (const UndoRecord& record : records) {
    if (record.is_mark() && record.run.cluster.id == run.cluster.id) record.Remove();
  }
  return OkStatus();
}

StatusOr<std::vector<UndoRecord>> ListUndoRecords(const std::string& folder) {
  KVD_ASSIGN_OR_RETURN(std::vector<UndoRecord> records, FindUndoRecords(folder));
  for (UndoRecord& record : records) record.damage = ReadUndoHead(record);
  std::erase_if(records, [](const UndoRecord& record) {
    return record.damage.code() == StatusCode::kNotFound &&
           files::SizeOfFile(record.journal()) == 0;
  });
  return records;
}

StatusOr<std::vector<UndoRecord>> ListLiveUndoRecords(const std::string& folder,
                                                      UnixMillis cluster_time) {
  KVD_ASSIGN_OR_RETURN(const std::vector<UndoRecord> records, FindUndoRecords(folder));
  const UnixMillis now = std::min(cluster_time, WallClockNow());
  for (const UndoRecord& record : records) {
    const bool is_over = record.began_at + Milliseconds(kUndoRecordLifetime) < now;
    if (is_over && !IsUndoRecordInUse(record)) record.Remove();
  }
  return ListUndoRecords(folder);
}

}  // namespace kvd::kvctl
