// Folders and files of a test.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>

namespace kvd::testing {

// An empty folder, gone with the object.
class TempFolder {
 public:
  TempFolder();
  ~TempFolder();
  TempFolder(const TempFolder&) = delete;
  TempFolder& operator=(const TempFolder&) = delete;

  [[nodiscard]] const std::filesystem::path& path() const { return path_; }

 private:
  std::filesystem::path path_;
};

// The whole file; empty if it cannot be read.
[[nodiscard]] std::string ReadWholeFile(const std::filesystem::path& path);

void WriteWholeFile(const std::filesystem::path& path, std::string_view bytes);

// Of all files below a folder, which may be written meanwhile. 0 if it does not exist.
[[nodiscard]] uint64_t BytesBelow(const std::filesystem::path& folder);

// Why a test cannot be of several users, which is the reason to skip it; empty: it is root's.
[[nodiscard]] std::string WhyOneUser();

}  // namespace kvd::testing
