#include "server/storage/data_dir.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <sstream>
#include <system_error>
#include <utility>
#include <vector>

#include "common/bytes.h"
#include "common/machine/owner.h"
#include "common/text.h"
#include "server/storage/files.h"

namespace kvd::storage {
namespace {

constexpr mode_t kFolderMode = 0700;
constexpr std::string_view kIdentity = "IDENTITY";
constexpr std::string_view kCondemned = "CONDEMNED";
constexpr std::string_view kLock = "LOCK";
constexpr std::string_view kPopNotes = "POPS";
constexpr std::string_view kClean = "CLEAN";
constexpr std::string_view kSetAside = "DAMAGED";
constexpr std::string_view kBeingSetAside = "DAMAGED.tmp";
constexpr std::string_view kBeingDeleted = "DAMAGED.deleted";

// Entries that a directory without an IDENTITY may contain, for example after a crash. They also
// stay when the data is set aside.
constexpr std::array<std::string_view, 6> kLeftBehind = {kLock,     "IDENTITY.tmp", "RESERVE",
                                                         kPopNotes, kSetAside,      kBeingSetAside};

std::string In(const std::string& path, std::string_view name) {
  return (std::filesystem::path(path) / name).string();
}

std::string_view FileOf(KeptRecord which) {
  if (which == KeptRecord::kOutvoted) return "OUTVOTED";
  return which == KeptRecord::kTopology ? "TOPOLOGY" : "BOOTS";
}

// Maps a file error to one of the two codes that DataDir documents: PERMISSION_DENIED or INTERNAL.
Status AsDataDirError(const Status& status, const std::string& path) {
  if (status.ok()) return status;
  const bool may_not =
      status.code() == StatusCode::kPermissionDenied || status.code() == StatusCode::kNotFound;
  return MakeStatus(
      may_not ? StatusCode::kPermissionDenied : StatusCode::kInternal,
      fmt::format("data directory {}: {}; {}", path, Message(status),
                  may_not ? "data_dir must be a folder that kvd may create, read and write"
                          : "check the disk"));
}

Status CreateFolder(const std::string& path) {
  const std::string parent = std::filesystem::path(path).parent_path().string();
  if (!parent.empty() && access(parent.c_str(), F_OK) != 0 && parent != path) {
    KVD_RETURN_IF_ERROR(CreateFolder(parent));
  }
  if (mkdir(path.c_str(), kFolderMode) != 0) {
    return errno == EEXIST ? OkStatus() : ErrnoStatus("create " + path);
  }
  machine::LeaveToOwner(path);
  return SyncFolder(parent.empty() ? "." : parent);
}

// The name of the first directory entry that is kvd's data or a foreign file; nullopt if none is.
StatusOr<std::optional<std::string>> FirstData(const std::string& path) {
  KVD_ASSIGN_OR_RETURN(const std::vector<std::string> names, ListFolder(path));
  for (const std::string& name : names) {
    if (machine::IsIgnoredEntry(name)) continue;
    if (std::ranges::find(kLeftBehind, name) == kLeftBehind.end()) return name;
  }
  return std::nullopt;
}

// Also fails if it cannot be determined whether the CONDEMNED file exists.
Status CheckNotCondemned(const std::string& path) {
  const auto why = ReadFile(In(path, kCondemned));
  if (why.ok()) {
    return MakeStatus(StatusCode::kFailedPrecondition,
                      fmt::format("data directory {}: {}", path, *why));
  }
  if (why.status().code() == StatusCode::kNotFound) return OkStatus();
  return AsDataDirError(why.status(), path);
}

StatusOr<std::optional<NodeIdentity>> ReadIdentity(const std::string& path,
                                                   DataDir::Condemned condemned) {
  const auto bytes = ReadFile(In(path, kIdentity));
  if (bytes.ok()) {
    if (condemned == DataDir::Condemned::kRefused) KVD_RETURN_IF_ERROR(CheckNotCondemned(path));
    auto identity = DecodeIdentity(*bytes);
    if (!identity.ok()) return Annotate(identity.status(), "data directory " + path);
    return *std::move(identity);
  }
  if (bytes.status().code() != StatusCode::kNotFound) return AsDataDirError(bytes.status(), path);

  const auto data = FirstData(path);
  if (!data.ok()) return AsDataDirError(data.status(), path);
  if (!data->has_value()) return std::nullopt;
  return MakeStatus(
      StatusCode::kFailedPrecondition,
      fmt::format("data directory {}: holds {} but no IDENTITY, so it is not known whose data this "
                  "is; move it away to start with an empty data directory, or correct data_dir",
                  path, Quoted(**data)));
}

Status Move(const std::string& from, const std::string& to) {
  return rename(from.c_str(), to.c_str()) == 0 ? OkStatus() : ErrnoStatus("rename " + from);
}

Status DeleteFolder(const std::string& path) {
  std::error_code error;
  std::filesystem::remove_all(path, error);
  if (!error) return OkStatus();
  return MakeStatus(StatusCode::kInternal, fmt::format("delete {}: {}", path, error.message()));
}

// Moves all data into the folder DAMAGED, if BeginSetAside() asked for it. IDENTITY is moved last,
// so that a crash half-way never leaves data without an IDENTITY.
Status FinishSetAside(const std::string& path) {
  KVD_RETURN_IF_ERROR(DeleteFolder(In(path, kBeingDeleted)));
  const std::string aside = In(path, kBeingSetAside);
  if (access(aside.c_str(), F_OK) != 0) return OkStatus();
  KVD_ASSIGN_OR_RETURN(std::vector<std::string> names, ListFolder(path));
  std::ranges::sort(names, {}, [](const std::string& name) { return name == kIdentity; });
  for (const std::string& name : names) {
    const bool stays = std::ranges::find(kLeftBehind, name) != kLeftBehind.end();
    if (stays || machine::IsIgnoredEntry(name)) continue;
    KVD_RETURN_IF_ERROR(Move(In(path, name), In(aside, name)));
    KVD_RETURN_IF_ERROR(SyncFolder(aside));
    KVD_RETURN_IF_ERROR(SyncFolder(path));
  }
  KVD_RETURN_IF_ERROR(Move(aside, In(path, kSetAside)));
  return SyncFolder(path);
}

std::string HostName() {
  std::array<char, 256> name{};
  if (gethostname(name.data(), name.size() - 1) != 0) return "unknown host";
  return name.data();
}

// Formats the modification time of `fd`. SignLock() uses it as the current time, so that this
// module needs no clock.
std::string WrittenAt(int fd) {
  struct stat info {};
  if (fstat(fd, &info) != 0) return "unknown";
  return FormatRfc3339(std::chrono::sys_seconds(std::chrono::seconds(info.st_mtime)));
}

// Writes pid, host and time into the lock file, to describe its holder. flock() does the locking.
Status SignLock(int fd, const std::string& path) {
  if (ftruncate(fd, 0) != 0) return ErrnoStatus("write " + path);
  KVD_RETURN_IF_ERROR(WriteAll(fd, fmt::format("pid {} on {}", getpid(), HostName()), path));
  return WriteAll(fd, fmt::format(" since {}\n", WrittenAt(fd)), path);
}

Status HeldBy(const std::string& path) {
  std::string holder = ReadFile(In(path, kLock)).value_or("");
  while (!holder.empty() && holder.back() == '\n') holder.pop_back();
  const bool signed_by_kvd =
      holder.starts_with("pid ") && holder.find(" since ") != std::string::npos;
  return MakeStatus(
      StatusCode::kUnavailable,
      fmt::format("data directory {}: in use by {}; stop that kvd or give this one a data_dir of "
                  "its own",
                  path, signed_by_kvd ? holder : "another process"));
}

}  // namespace

std::string LockFileOf(const std::string& path) {
  return In(path, kLock);
}

StatusOr<std::optional<NodeIdentity>> PeekIdentity(const std::string& path) {
  return ReadIdentity(path, DataDir::Condemned::kTaken);
}

StatusOr<std::optional<std::string>> PeekRecord(const std::string& path, KeptRecord which) {
  auto record = ReadFile(In(path, FileOf(which)));
  if (record.ok()) return *std::move(record);
  if (record.status().code() == StatusCode::kNotFound) return std::nullopt;
  return AsDataDirError(record.status(), path);
}

std::optional<int> SignerOfLock(const std::string& path) {
  std::istringstream words(ReadFile(LockFileOf(path)).value_or(""));
  std::string first;
  int pid = 0;
  return words >> first >> pid && first == "pid" ? std::optional(pid) : std::nullopt;
}

StatusOr<std::unique_ptr<DataDir>> DataDir::Open(const std::string& path, Condemned condemned) {
  KVD_RETURN_IF_ERROR(AsDataDirError(CreateFolder(path), path));
  // Check before creating LOCK, so that no file is left in a folder that does not belong to kvd.
  KVD_RETURN_IF_ERROR(ReadIdentity(path, condemned).status());
  const std::string lock_path = In(path, kLock);
  const int lock = open(lock_path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, kFileMode);
  if (lock < 0) return AsDataDirError(ErrnoStatus("open " + lock_path), path);
  std::unique_ptr<DataDir> dir(new DataDir(path, lock));
  machine::LeaveToOwner(lock_path);
  if (flock(lock, LOCK_EX | LOCK_NB) != 0) {
    if (errno == EWOULDBLOCK) return HeldBy(path);
    return AsDataDirError(ErrnoStatus("lock " + lock_path), path);
  }
  // A full disk must not prevent the start, so the lock file may stay empty.
  const Status signed_lock = SignLock(lock, lock_path);
  if (!signed_lock.ok() && signed_lock.code() != StatusCode::kResourceExhausted) {
    return AsDataDirError(signed_lock, path);
  }

  // If kvd once ran as root here, transfer the files that it created to the directory's owner.
  machine::LeaveAllToOwner(path);
  KVD_RETURN_IF_ERROR(AsDataDirError(FinishSetAside(path), path));
  KVD_ASSIGN_OR_RETURN(dir->identity_, ReadIdentity(path, condemned));
  dir->was_clean_ = !dir->identity_ || access(In(path, kClean).c_str(), F_OK) == 0;
  return dir;
}

Status DataDir::SetIdentity(const NodeIdentity& identity) {
  KVD_RETURN_IF_ERROR(
      AsDataDirError(ReplaceFile(identity_path(), EncodeIdentity(identity)), path_));
  identity_ = identity;
  return OkStatus();
}

StatusOr<std::optional<std::string>> DataDir::Read(KeptRecord which) const {
  return PeekRecord(path_, which);
}

Status DataDir::Keep(KeptRecord which, std::string_view record) {
  return AsDataDirError(ReplaceFile(PathOf(which), record), path_);
}

Status DataDir::Condemn(std::string_view why) const {
  return AsDataDirError(ReplaceFile(In(path_, kCondemned), why), path_);
}

bool DataDir::is_condemned() const {
  return access(In(path_, kCondemned).c_str(), F_OK) == 0;
}

Status DataDir::Absolve() {
  return AsDataDirError(RemoveFile(In(path_, kCondemned)), path_);
}

Status DataDir::BeginSetAside() const {
  return CreateFolder(In(path_, kBeingSetAside));
}

StatusOr<std::optional<std::string>> DataDir::ReadSetAside() const {
  const std::string aside = In(path_, kSetAside);
  if (access(aside.c_str(), F_OK) != 0) return std::nullopt;
  KVD_ASSIGN_OR_RETURN(std::string record, ReadFile(In(aside, FileOf(KeptRecord::kTopology))));
  return record;
}

Status DataDir::DeleteSetAside() const {
  KVD_RETURN_IF_ERROR(Move(In(path_, kSetAside), In(path_, kBeingDeleted)));
  return DeleteFolder(In(path_, kBeingDeleted));
}

Status DataDir::MarkRunning() {
  return AsDataDirError(RemoveFile(In(path_, kClean)), path_);
}

Status DataDir::MarkClean() {
  return AsDataDirError(ReplaceFile(In(path_, kClean), ""), path_);
}

std::string DataDir::identity_path() const {
  return In(path_, kIdentity);
}

std::string DataDir::PathOf(KeptRecord which) const {
  return In(path_, FileOf(which));
}

std::string DataDir::pop_notes_path() const {
  return In(path_, kPopNotes);
}

std::string DataDir::log_path() const {
  return In(path_, "log");
}

std::string DataDir::data_path() const {
  return In(path_, "data");
}

}  // namespace kvd::storage
