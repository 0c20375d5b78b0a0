#include "server/resp/port/note_folder.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>

#include "common/status.h"

namespace kvd::resp {
namespace {

constexpr std::string_view kNoteFileExtension = ".pops";

// Notes contain elements, and a forged note would be pushed to a queue. Anybody can create the
// default folder first, so it must be checked.
Status MakePrivateFolder(const std::string& folder) {
  struct stat info = {};
  if ((mkdir(folder.c_str(), S_IRWXU) != 0 && errno != EEXIST) ||
      lstat(folder.c_str(), &info) != 0) {
    return MakeStatus(StatusCode::kInternal,
                      fmt::format("{}: {}", folder, std::generic_category().message(errno)));
  }
  if (S_ISDIR(info.st_mode) && info.st_uid == geteuid() &&
      (info.st_mode & (S_IWGRP | S_IWOTH)) == 0) {
    return OkStatus();
  }
  return MakeStatus(StatusCode::kInternal,
                    folder + " is a link or no folder, or another user may write to it");
}

// A node that was killed leaves its file behind, and may never start again.
void RemoveAbandonedNoteFiles(const std::string& folder) {
  const auto day_ago = std::filesystem::file_time_type::clock::now() - std::chrono::days(1);
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end; !error && at != end;
       at.increment(error)) {
    std::error_code ignored;
    if (at->path().extension() != kNoteFileExtension || at->last_write_time(ignored) > day_ago) {
      continue;
    }
    NoteFile file(at->path());
    if (file.Lock().ok()) file.RemoveUnlessItHasNotes();
  }
}

StatusOr<std::unique_ptr<NoteFile>> OpenInNoteFolder(const NoteLocation& location) {
  const std::string folder =
      location.folder.empty() ? fmt::format("/dev/shm/kvd-{}", geteuid()) : location.folder;
  KVD_RETURN_IF_ERROR(MakePrivateFolder(folder));
  auto file = std::make_unique<NoteFile>(
      fmt::format("{}/{}{}", folder, location.node.ToString(), kNoteFileExtension),
      location.starts);
  KVD_RETURN_IF_ERROR(file->Lock());
  RemoveAbandonedNoteFiles(folder);
  if (file->bytes().size() < NoteStore::kMinBytes) {
    KVD_RETURN_IF_ERROR(file->Resize(NoteStore::kMinBytes));
  }
  return file;
}

}  // namespace

std::unique_ptr<NoteFile> OpenNoteFile(const NoteLocation& location,
                                       const std::function<void(LogLine)>& log) {
  const std::string& fallback = location.fallback_path;
  if (location.folder == ".") return std::make_unique<NoteFile>(fallback, location.starts);
  if (access(fallback.c_str(), F_OK) == 0) {
    auto earlier = std::make_unique<NoteFile>(fallback, location.starts);
    if (NoteStore::HasNotes(*earlier)) return earlier;
    earlier->RemoveUnlessItHasNotes();
  }
  auto file = OpenInNoteFolder(location);
  if (file.ok()) return *std::move(file);
  log({LogLevel::kWarn,
       "resp",
       "the notes of pops are kept in the data directory, so Redis clients wait if its disk "
       "freezes; set KVD_NOTES_DIR to a private folder on a tmpfs",
       {{"why", kvd::Message(file.status())}}});
  return std::make_unique<NoteFile>(fallback, location.starts);
}

// If the notes cannot be moved, they stay where the next start also looks.
void CloseNoteFile(const NoteLocation& location, NoteFile& file) {
  if (file.path() != location.fallback_path && NoteStore::HasNotes(file)) {
    NoteFile kept(location.fallback_path);
    NoteStore::Move(file, kept).IgnoreError();
  }
  file.RemoveUnlessItHasNotes();
}

}  // namespace kvd::resp
