#include "client/kvctl/cert/new_files.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include <cerrno>
#include <system_error>
#include <utility>
#include <vector>

#include "client/files/file.h"

namespace kvd::kvctl {
namespace {

class FileCreator {
 public:
  using Path = std::filesystem::path;

  Status CreateAll(const Path& root, std::span<const NewFile> all) {
    KVD_RETURN_IF_ERROR(MakeFolder(root, kPrivate));
    for (const NewFile& file : all) {
      Path folder = root;
      mode_t mode = kPrivate;
      for (const Path& part : file.path.parent_path()) {
        folder /= part;
        KVD_RETURN_IF_ERROR(MakeFolder(folder, std::exchange(mode, kPublic)));
      }
      KVD_RETURN_IF_ERROR(MakeFile(root / file.path, file));
    }
    for (const Path& path : created_) KVD_RETURN_IF_ERROR(files::SyncFolderOf(path));
    return OkStatus();
  }

  void Undo() {
    std::error_code ignored;
    for (; !created_.empty(); created_.pop_back())
      std::filesystem::remove(created_.back(), ignored);
  }

 private:
  static constexpr mode_t kPrivate = 0700;
  static constexpr mode_t kPublic = 0755;

  static Status Failed(const Path& path) {
    const Status why = files::ErrnoStatus(errno);
    return MakeStatus(why.code(), fmt::format("create {}: {}", path.string(), Message(why)));
  }

  // The umask must not decide whether the service can read its files.
  Status OnCreated(const Path& path, mode_t mode) {
    created_.push_back(path);
    return chmod(path.c_str(), mode) == 0 ? OkStatus() : Failed(path);
  }

  Status MakeFolder(const Path& path, mode_t mode) {
    if (mkdir(path.c_str(), mode) == 0) return OnCreated(path, mode);
    return errno == EEXIST ? OkStatus() : Failed(path);
  }

  Status MakeFile(const Path& path, const NewFile& content) {
    files::File file;
    KVD_RETURN_IF_ERROR(file.Open(path, O_WRONLY | O_CREAT | O_EXCL));
    KVD_RETURN_IF_ERROR(OnCreated(path, content.mode));
    KVD_RETURN_IF_ERROR(file.Write(content.bytes));
    return file.Finish();
  }

  std::vector<Path> created_;
};

}  // namespace

Status CreateFiles(const std::filesystem::path& root, std::span<const NewFile> files) {
  FileCreator creator;
  Status status = creator.CreateAll(root, files);
  if (!status.ok()) creator.Undo();
  return status;
}

}  // namespace kvd::kvctl
