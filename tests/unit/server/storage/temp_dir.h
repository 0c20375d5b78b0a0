// A folder of its own for one test, gone with it.
//
// Threading: confined to the test.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <string>
#include <system_error>
#include <vector>

#include "common/check.h"
#include "server/storage/files.h"

namespace kvd::storage {

class TempDir {
 public:
  TempDir() {
    std::string name = (std::filesystem::temp_directory_path() / "kvd_storage_XXXXXX").string();
    KVD_CHECK(mkdtemp(name.data()) != nullptr, "cannot create a temporary folder");
    path_ = name;
  }
  ~TempDir() {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }
  TempDir(const TempDir&) = delete;
  TempDir& operator=(const TempDir&) = delete;

  [[nodiscard]] std::string operator/(const std::string& name) const {
    return (path_ / name).string();
  }

 private:
  std::filesystem::path path_;
};

// The names in a folder that is there.
inline std::vector<std::string> NamesIn(const std::string& path) {
  auto names = ListFolder(path);
  KVD_CHECK(names.ok(), Message(names.status()));
  return *std::move(names);
}

inline std::map<std::string, std::uintmax_t> FileSizesIn(const std::string& path) {
  std::map<std::string, std::uintmax_t> sizes;
  for (const std::string& name : NamesIn(path)) {
    std::error_code ignored;  // A folder, or a file that has just gone, gets the size -1.
    sizes[name] = std::filesystem::file_size(std::filesystem::path(path) / name, ignored);
  }
  return sizes;
}

// Copies an open log or store as a crash would leave it. If its own threads add, extend or remove a
// file meanwhile, then once more: the copied MANIFEST might name a table that was copied too early.
inline void CopyAsCrashed(const std::string& from, const std::string& to) {
  std::error_code error;
  std::map<std::string, std::uintmax_t> before;
  do {
    std::filesystem::remove_all(to);
    before = FileSizesIn(from);
    std::filesystem::copy(from, to, std::filesystem::copy_options::recursive, error);
  } while (error || FileSizesIn(from) != before);
}

}  // namespace kvd::storage
