#include "client/backup/folder.h"

#include <fcntl.h>
#include <fmt/chrono.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <ctime>
#include <filesystem>
#include <sstream>
#include <system_error>

#include "client/backup/difference.h"
#include "client/backup/order.h"
#include "common/bytes.h"
#include "common/machine/owner.h"

namespace kvd::backup {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kPiecesFolder = "pieces";
constexpr std::string_view kDamageFolder = "damaged";
constexpr std::string_view kClockFile = "clock-ahead";
constexpr std::string_view kTemporaryFile = "writing.tmp";
constexpr std::string_view kBackupSuffix = ".manifest";
constexpr std::string_view kCheckpointSuffix = ".unfinished";
constexpr std::string_view kPinSuffix = ".pinned";
constexpr std::string_view kPinUntil = "kvctl backup prune keeps this backup until ";
constexpr size_t kMaxPinBytes = 100;
constexpr uint64_t kMinFreeBytes = uint64_t{1} << 20U;
constexpr uint64_t kMaxReserveBytes = uint64_t{1} << 30U;

uint64_t NumberOf(std::string_view name) {
  if (name.find_first_not_of("0123456789-TZ") != std::string_view::npos) return 0;
  if (!name.ends_with('Z')) return 0;
  uint64_t number = 0;
  return *std::from_chars(name.data(), name.data() + name.size(), number).ptr == '-' ? number : 0;
}

ManifestId IdOfRenamed(std::string file) {
  const bool has_suffix = file.ends_with(kBackupSuffix);
  if (has_suffix) file.resize(file.size() - kBackupSuffix.size());
  return {.name = std::move(file), .is_pinned = true, .has_suffix = has_suffix};
}

StatusOr<std::vector<std::string>> NamesIn(const std::string& folder) {
  std::vector<std::string> names;
  std::error_code error;
  for (fs::directory_iterator it(folder, error), end; !error && it != end; it.increment(error)) {
    names.push_back(it->path().filename());
  }
  if (error) return Annotate(files::ErrnoStatus(error.value()), "read " + folder);
  std::ranges::sort(names);
  return names;
}

StatusOr<std::vector<Digest>> DigestsIn(const std::string& folder) {
  std::vector<Digest> digests;
  const auto names = NamesIn(folder);
  if (names.status().code() == StatusCode::kNotFound) return digests;
  if (!names.ok()) return names.status();
  for (const std::string& name : *names) {
    if (auto digest = DigestFromHex(name)) digests.push_back(*std::move(digest));
  }
  return digests;
}

// Whether the lookup of a file has left open what the file is. A loop of links leads to no file.
Status DoubtAbout(const std::string& path, const std::error_code& error) {
  const int code = error.value();
  if (code == 0 || code == ENOENT || code == ENOTDIR || code == ELOOP) return OkStatus();
  return Annotate(files::ErrnoStatus(code), "read " + path);
}

bool HasOnlyPieces(const std::string& folder) {
  const auto names = NamesIn(folder);
  const auto is_piece = [](const std::string& name) { return DigestFromHex(name).has_value(); };
  return names.ok() && std::ranges::all_of(*names, is_piece);
}

// False for a symbolic link, which may lead to files that are not ours.
bool IsRealFolder(const std::string& path) {
  std::error_code ignored;
  return fs::is_directory(fs::symlink_status(path, ignored));
}

Status RemoveFile(const std::string& file) {
  if (unlink(file.c_str()) == 0 || errno == ENOENT) return OkStatus();
  const Status error = files::ErrnoStatus(errno);
  return Annotate(error, "remove " + file);
}

StatusOr<std::string> ReadRegularFile(const std::string& name, size_t limit) {
  std::error_code error;
  const fs::file_type type = fs::status(name, error).type();
  if (type == fs::file_type::not_found) {
    const bool is_link = fs::is_symlink(name, error);
    return MakeStatus(StatusCode::kDataLoss,
                      name + (is_link ? ": a symbolic link to a missing file" : ": missing"));
  }
  if (!error && type != fs::file_type::regular) return Annotate(Damaged("no regular file"), name);
  const uint64_t size = files::SizeOfFile(name);
  files::File file;
  KVD_RETURN_IF_ERROR(file.Open(name, O_RDONLY));
  std::string bytes;
  if (size <= limit) bytes.reserve(size);
  while (size <= limit && bytes.size() <= limit) {
    KVD_ASSIGN_OR_RETURN(const std::string chunk, file.ReadSome());
    if (chunk.empty()) return bytes;
    bytes += chunk;
  }
  return Annotate(Damaged("too large"), name);
}

Status NoBackup(const std::string& message) {
  return MakeStatus(StatusCode::kFailedPrecondition, message);
}

Status CheckIsFolder(const std::string& path) {
  std::error_code error;
  const fs::file_type type = fs::status(path, error).type();
  if (type == fs::file_type::not_found) {
    return NoBackup(path + " does not exist; name a folder that kvctl backup create wrote");
  }
  if (error || type == fs::file_type::directory) return OkStatus();  // Open() reports the error.
  if (path.ends_with(kBackupSuffix)) {
    return MakeStatus(StatusCode::kInvalidArgument,
                      fmt::format("{} is a manifest; name its folder, and --backup {}", path,
                                  fs::path(path).stem().string()));
  }
  return MakeStatus(StatusCode::kInvalidArgument,
                    path +
                        " is not a folder; an export is read by kvctl import, and for a backup in "
                        "one file, name - and redirect it");
}

}  // namespace

uint64_t ManifestId::number() const {
  return has_suffix ? NumberOf(name) : 0;
}

ManifestId ManifestId::OfCheckpoint(const Series& series) {
  return {.name = DigestToHex(DigestOf(series.cluster_id.ToBytes() + series.prefix)),
          .is_checkpoint = true};
}

Status Folder::Open(Access access) {
  if (access == Access::kCreate) KVD_RETURN_IF_ERROR(files::MakeFolders(path_, 0700));
  KVD_RETURN_IF_ERROR(CheckIsFolder(path_));
  const Status locked = Lock(access);
  if (locked.code() == StatusCode::kUnavailable) {
    return MakeStatus(locked.code(), "another kvctl uses " + path_ + "; wait until it has ended");
  }
  KVD_RETURN_IF_ERROR(locked);
  KVD_RETURN_IF_ERROR(FindManifests(access));
  if (access == Access::kRead) return OkStatus();
  KVD_RETURN_IF_ERROR(RemoveFile(PathOfFile(kTemporaryFile)));
  if (access == Access::kCreate) KVD_RETURN_IF_ERROR(RequireSpace(kMinFreeBytes));
  KVD_RETURN_IF_ERROR(files::MakeFolders(PathOfFile(kPiecesFolder), 0700));
  machine::LeaveAllToOwner(PathOfFile(kPiecesFolder));  // Earlier releases left root-owned files.
  machine::LeaveToOwner(PathOfFile(kPiecesFolder));
  for (const auto* ids : {&backups_, &checkpoints_}) {
    for (const ManifestId& id : *ids) machine::LeaveToOwner(PathOf(id));
  }
  return files::SyncFolder(path_);  // A process that was killed may have left changes unsynced.
}

Status Folder::Lock(Access access) {
  using Mode = files::File::LockMode;
  KVD_RETURN_IF_ERROR(writer_lock_.Open(path_, O_RDONLY | O_DIRECTORY));
  if (access != Access::kRead) KVD_RETURN_IF_ERROR(writer_lock_.Lock());
  const std::string pieces = PathOfFile(kPiecesFolder);
  std::error_code error;
  if (access != Access::kRead && fs::is_symlink(pieces, error)) {
    return MakeStatus(StatusCode::kUnknown,
                      pieces +
                          " is a symbolic link, and other backups may need what it leads to; "
                          "copy the folder with cp -rL, and use the copy");
  }
  doubt_.Update(DoubtAbout(pieces, error));
  Status opened = reader_lock_.Open(pieces, O_RDONLY | O_DIRECTORY);
  // The subfolder may be missing, because some copying tools skip empty folders.
  if (opened.code() == StatusCode::kNotFound) return OkStatus();
  if (!opened.ok()) return opened;
  return reader_lock_.Lock(access == Access::kPrune ? Mode::kExclusive : Mode::kShared);
}

Status Folder::FindManifests(Access access) {
  KVD_ASSIGN_OR_RETURN(std::vector<std::string> names, NamesIn(path_));
  std::erase_if(names, machine::IsIgnoredEntry);
  std::vector<std::string> others;
  for (const std::string& name : names) {
    if (!AddIfWellNamed(name, names)) others.push_back(name);
  }
  for (const std::string& name : others) {
    KVD_ASSIGN_OR_RETURN(const bool is_renamed, IsRenamedManifest(name, access));
    if (is_renamed) backups_.push_back(IdOfRenamed(name));
  }
  doubt_.Update(SortBackups(*this, backups_));
  if (!backups_.empty()) return OkStatus();
  if (HasOnlyPieces(PathOfFile(kPiecesFolder))) {
    for (const auto own : {kPiecesFolder, kTemporaryFile, kDamageFolder, kClockFile}) {
      std::erase(names, own);
    }
    std::erase_if(names, [](const std::string& name) { return name.ends_with(kPinSuffix); });
  }
  const bool is_begun = (reader_lock_.is_open() && names.empty()) || !checkpoints_.empty();
  if (access != Access::kCreate) {
    return NoBackup(path_ + (is_begun
                                 ? " has only an unfinished backup; finish it with kvctl backup "
                                   "create, or copy the folder again"
                                 : " has no backup; name a folder that kvctl backup create wrote"));
  }
  if (is_begun || names.empty()) return OkStatus();
  return MakeStatus(
      StatusCode::kInvalidArgument,
      fmt::format("{} has no backup but other files, such as {}; name a new or empty folder", path_,
                  Quoted(names.front())));
}

// If `name` has the form that kvctl gives to a backup or checkpoint, adds it to the matching list
// and returns true. `all` holds the sorted names of all files in the folder.
bool Folder::AddIfWellNamed(const std::string& name, const std::vector<std::string>& all) {
  const std::string stem = name.substr(0, name.rfind('.'));
  if (name.ends_with(kCheckpointSuffix) && DigestFromHex(stem)) {
    checkpoints_.push_back({.name = stem, .is_checkpoint = true});
    return true;
  }
  if (!name.ends_with(kBackupSuffix) || NumberOf(stem) == 0) return false;
  const bool has_pin = std::ranges::binary_search(all, stem + std::string(kPinSuffix));
  backups_.push_back({.name = stem, .is_pinned = has_pin});
  return true;
}

// Returns whether the file `name` is a manifest that the user renamed. If the file cannot be
// opened, a prune fails, because it might otherwise remove pieces that this manifest needs.
StatusOr<bool> Folder::IsRenamedManifest(const std::string& name, Access access) {
  std::error_code error;
  const std::string path = PathOfFile(name);
  const bool is_file = name != kTemporaryFile && fs::is_regular_file(path, error);
  doubt_.Update(DoubtAbout(path, error));
  if (!is_file) return false;
  // A symbolic link within the folder, such as "latest", is only an alias, not a renamed backup.
  const fs::path target = fs::read_symlink(path, error);
  const fs::path folder_of_target = (fs::path(path_) / target).parent_path();
  if (!target.empty() && fs::equivalent(folder_of_target, path_, error)) return false;
  files::File file;
  const Status opened = file.Open(path, O_RDONLY);
  doubt_.Update(opened);
  if (!opened.ok() && access != Access::kPrune) return false;
  KVD_RETURN_IF_ERROR(Annotate(opened, "nothing was removed, because this may be a manifest"));
  KVD_ASSIGN_OR_RETURN(const std::string head, file.ReadSome());
  if (!name.starts_with('.')) {
    // In a folder with backups, any file with the manifest suffix counts, even if it is damaged.
    return head.starts_with(kMagic) || (name.ends_with(kBackupSuffix) && !backups_.empty());
  }
  // A hidden file may be an unfinished copy, so it counts only if it is a complete manifest.
  if (!head.starts_with(kMagic)) return false;
  const Status read = ReadManifest({.name = name, .has_suffix = false}).status();
  if (!IsDamage(read)) doubt_.Update(read);
  return read.ok();
}

std::string Folder::PathOfFile(std::string_view name) const {
  return fs::path(path_) / name;
}

std::string Folder::PathOf(const ManifestId& id) const {
  if (!id.has_suffix) return PathOfFile(id.name);
  return PathOfFile(id.name).append(id.is_checkpoint ? kCheckpointSuffix : kBackupSuffix);
}

std::string Folder::PathOf(const Digest& digest) const {
  return PathOfFile(kPiecesFolder) + "/" + DigestToHex(digest);
}

StatusOr<ManifestId> Folder::Find(std::string_view name) const {
  if (name.ends_with(kBackupSuffix)) name.remove_suffix(kBackupSuffix.size());
  for (const ManifestId& id : backups_) {
    if (id.name == name) return id;
  }
  return NoBackup(
      fmt::format("{0} has no backup {1}; see kvctl backup list {0}", path_, Quoted(name)));
}

ManifestId Folder::NextId(UnixMillis started_at) const {
  uint64_t last = 0;
  for (const ManifestId& id : backups_) last = std::max(last, id.number());
  const std::tm time = fmt::gmtime(static_cast<std::time_t>(started_at / 1000));
  return {.name = fmt::format("{:06}-{:%Y%m%dT%H%M%S}Z", last + 1, time)};
}

StatusOr<Manifest> Folder::ReadManifest(const ManifestId& id) const {
  KVD_ASSIGN_OR_RETURN(const std::string bytes, ReadRegularFile(PathOf(id), kMaxManifestBytes));
  auto manifest = DecodeManifest(bytes);
  if (!manifest.ok()) return Annotate(manifest.status(), PathOf(id));
  if (id.is_checkpoint || manifest->is_complete()) return manifest;
  return Annotate(Damaged("partitions are missing"), PathOf(id));
}

Status Folder::WriteManifest(const ManifestId& id, const Manifest& manifest) {
  KVD_RETURN_IF_ERROR(files::SyncFolder(PathOfFile(kPiecesFolder)));
  KVD_RETURN_IF_ERROR(Replace(PathOf(id), EncodeManifest(manifest)));
  return files::SyncFolder(path_);
}

Status Folder::RemoveManifest(const ManifestId& id) {
  KVD_RETURN_IF_ERROR(RemoveFile(PathOf(id)));
  return files::SyncFolder(path_);
}

std::string Folder::PathOfPin(const ManifestId& id) const {
  return PathOfFile(id.name).append(kPinSuffix);
}

Status Folder::SetPinned(const ManifestId& id, bool pinned) {
  const std::string pin = PathOfPin(id);
  KVD_RETURN_IF_ERROR(pinned ? Replace(pin, "kvctl backup prune keeps this backup\n")
                             : RemoveFile(pin));
  return files::SyncFolder(path_);
}

Status Folder::PinUntil(const ManifestId& id, UnixMillis end) {
  KVD_RETURN_IF_ERROR(Replace(PathOfPin(id), fmt::format("{}{}\n", kPinUntil, end)));
  return files::SyncFolder(path_);
}

std::optional<UnixMillis> Folder::EndOfPin(const ManifestId& id) const {
  if (!id.is_pinned || id.is_renamed()) return std::nullopt;
  const std::string text = ReadRegularFile(PathOfPin(id), kMaxPinBytes).value_or("");
  if (!text.starts_with(kPinUntil)) return std::nullopt;
  UnixMillis end = 0;
  const auto parsed =
      std::from_chars(text.data() + kPinUntil.size(), text.data() + text.size(), end);
  if (parsed.ec != std::errc() || *parsed.ptr != '\n') return std::nullopt;
  return end;
}

StatusOr<ClockNote> Folder::ReadClockNote() const {
  const auto text = ReadRegularFile(PathOfFile(kClockFile), kMaxPinBytes);
  if (!text.ok() && !IsDamage(text.status())) return text.status();
  ClockNote note;
  std::istringstream(text.value_or("")) >> note.since >> note.ahead_by;
  return note;
}

Status Folder::WriteClockNote(const ClockNote& note) {
  if (note.ahead_by == 0) return RemoveFile(PathOfFile(kClockFile));
  return Replace(PathOfFile(kClockFile), fmt::format("{} {}\n", note.since, note.ahead_by));
}

Status Folder::CheckNoNewBackup() const {
  KVD_ASSIGN_OR_RETURN(const std::vector<std::string> names, NamesIn(path_));
  const uint64_t next = NextId(0).number();
  for (const std::string& name : names) {
    if (!name.ends_with(kBackupSuffix) || NumberOf(name.substr(0, name.rfind('.'))) < next)
      continue;
    return MakeStatus(StatusCode::kUnavailable,
                      fmt::format("{} was added meanwhile, so the locks of {} do not work; create "
                                  "and prune one after the other, and run kvctl backup verify",
                                  name, path_));
  }
  return OkStatus();
}

StatusOr<std::vector<Digest>> Folder::ListPieces() const {
  return DigestsIn(PathOfFile(kPiecesFolder));
}

StatusOr<Piece> Folder::ReadPiece(const Digest& digest) const {
  auto bytes = ReadRegularFile(PathOf(digest), kMaxPieceBytes);
  if (bytes.ok()) return Piece{digest, *std::move(bytes)};
  NoteDamage(digest);
  return bytes.status();
}

Status Folder::CheckPiece(const Digest& digest) const {
  KVD_ASSIGN_OR_RETURN(const Piece piece, ReadPiece(digest));
  const Status checked = CheckDigest(piece);
  return checked.ok() ? checked : Blame(digest, checked);
}

Status Folder::CheckPieceExists(const Digest& digest) const {
  if (files::SizeOfFile(PathOf(digest)) > 0) return OkStatus();
  return MakeStatus(StatusCode::kDataLoss, PathOf(digest) + ": missing");
}

StatusOr<std::vector<std::string>> Folder::ReadValues(const Digest& digest) const {
  KVD_ASSIGN_OR_RETURN(const Piece piece, ReadPiece(digest));
  auto values = DecodeValues(piece);
  if (!values.ok()) return Blame(digest, values.status());
  return values;
}

StatusOr<StoredKeyList> Folder::ReadStoredKeyList(const Digest& digest) const {
  KVD_ASSIGN_OR_RETURN(const Piece piece, ReadPiece(digest));
  auto stored = DecodeStoredKeyList(piece);
  if (!stored.ok()) return Blame(digest, stored.status());
  return stored;
}

StatusOr<KeyList> Folder::ReadKeyList(const Digest& digest) const {
  KVD_ASSIGN_OR_RETURN(StoredKeyList stored, ReadStoredKeyList(digest));
  return Resolve(digest, std::move(stored));
}

// The generations bound the depth of the recursion.
StatusOr<KeyList> Folder::Resolve(const Digest& digest, StoredKeyList stored) const {
  if (stored.generation == 0) return std::move(stored.added);
  KVD_ASSIGN_OR_RETURN(StoredKeyList below, ReadStoredKeyList(stored.base));
  if (below.generation != BaseGenerationOf(stored.generation)) {
    return Annotate(Damaged("a base of the wrong generation"), PathOf(digest));
  }
  KVD_ASSIGN_OR_RETURN(KeyList base, Resolve(stored.base, std::move(below)));
  auto list = ApplyDifference(std::move(base), std::move(stored));
  if (!list.ok()) return Annotate(list.status(), PathOf(digest));
  return list;
}

Status Folder::Blame(const Digest& digest, const Status& error) const {
  NoteDamage(digest);
  return Annotate(error, PathOf(digest));
}

// Each note is a file of its own, so readers need no lock to add one.
void Folder::NoteDamage(const Digest& digest) const {
  const std::string notes = PathOfFile(kDamageFolder);
  const std::string note = notes + "/" + DigestToHex(digest);
  if (!files::MakeFolders(notes, 0700).ok() || !IsRealFolder(notes)) return;
  if (files::File().Open(note, O_WRONLY | O_CREAT | O_EXCL).ok()) machine::LeaveToOwner(note);
}

StatusOr<std::vector<Digest>> Folder::ListDamagedPieces() const {
  return DigestsIn(PathOfFile(kDamageFolder));
}

void Folder::ForgetDamage(const std::function<bool(const Digest&)>& is_over) const {
  const std::string notes = PathOfFile(kDamageFolder);
  if (!IsRealFolder(notes)) return;
  for (const Digest& digest : ListDamagedPieces().value_or(std::vector<Digest>())) {
    if (is_over(digest)) RemoveFile(notes + "/" + DigestToHex(digest)).IgnoreError();
  }
  rmdir(notes.c_str());  // It fails while a note is left.
}

Status Folder::WritePiece(const Piece& piece) {
  const auto existing = ReadRegularFile(PathOf(piece.digest), kMaxPieceBytes);
  if (existing.ok() && *existing == piece.bytes) return OkStatus();
  KVD_RETURN_IF_ERROR(Replace(PathOf(piece.digest), piece.bytes));
  written_bytes_ += piece.bytes.size();
  return OkStatus();
}

Status Folder::RemovePiece(const Digest& digest) {
  removed_bytes_ += files::SizeOfFile(PathOf(digest));
  return RemoveFile(PathOf(digest));
}

Status Folder::RequireSpace(uint64_t bytes) const {
  std::error_code error;
  const fs::space_info space = fs::space(path_, error);
  bytes += std::min<uint64_t>(space.capacity / 20, kMaxReserveBytes);
  if (error || space.capacity == 0 || space.available >= bytes) return OkStatus();
  return MakeStatus(StatusCode::kResourceExhausted,
                    fmt::format("the disk of {} has {} free, and the backup needs {} or more",
                                path_, FormatBytes(space.available), FormatBytes(bytes)));
}

Status Folder::Replace(const std::string& file, std::string_view bytes) {
  const std::string temporary = PathOfFile(kTemporaryFile);
  files::File next;
  KVD_RETURN_IF_ERROR(next.Open(temporary, O_WRONLY | O_CREAT | O_EXCL));
  machine::LeaveToOwner(temporary);
  Status written = next.Write(bytes);
  if (written.ok()) written = next.CommitAs(file);
  if (!written.ok()) RemoveFile(temporary).IgnoreError();
  return written;
}

}  // namespace kvd::backup
