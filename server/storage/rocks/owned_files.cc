#include "server/storage/rocks/owned_files.h"

#include <rocksdb/file_system.h>
#include <unistd.h>

#include <memory>
#include <string>

#include "common/machine/owner.h"

namespace kvd::storage {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

// A RocksDB file system that gives files and folders created by root to their parent's owner.
class OwnedFiles final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  [[nodiscard]] const char* Name() const override { return "kvd.OwnedFiles"; }

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file,
                           IODebugContext* debug) override {
    return Left(path, target()->NewWritableFile(path, options, file, debug));
  }
  IOStatus ReopenWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                              std::unique_ptr<rocksdb::FSWritableFile>* file,
                              IODebugContext* debug) override {
    return Left(path, target()->ReopenWritableFile(path, options, file, debug));
  }
  IOStatus NewLogger(const std::string& path, const IOOptions& options,
                     std::shared_ptr<rocksdb::Logger>* logger, IODebugContext* debug) override {
    return Left(path, target()->NewLogger(path, options, logger, debug));
  }
  IOStatus LockFile(const std::string& path, const IOOptions& options, rocksdb::FileLock** lock,
                    IODebugContext* debug) override {
    return Left(path, target()->LockFile(path, options, lock, debug));
  }
  IOStatus CreateDir(const std::string& path, const IOOptions& options,
                     IODebugContext* debug) override {
    return Left(path, target()->CreateDir(path, options, debug));
  }
  IOStatus CreateDirIfMissing(const std::string& path, const IOOptions& options,
                              IODebugContext* debug) override {
    return Left(path, target()->CreateDirIfMissing(path, options, debug));
  }

 private:
  static IOStatus Left(const std::string& path, IOStatus made) {
    if (made.ok()) machine::LeaveToOwner(path);
    return made;
  }
};

}  // namespace

rocksdb::Env* FilesOfTheOwner() {
  if (geteuid() != 0) return rocksdb::Env::Default();
  static rocksdb::Env* const env =
      rocksdb::NewCompositeEnv(std::make_shared<OwnedFiles>(rocksdb::FileSystem::Default()))
          .release();
  return env;
}

}  // namespace kvd::storage
