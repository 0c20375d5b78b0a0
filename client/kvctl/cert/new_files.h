// Creates a set of files with exact modes, and replaces none.
//
// Threading: confined to the main thread.
#pragma once

#include <sys/types.h>

#include <filesystem>
#include <span>
#include <string>

#include "common/status.h"

namespace kvd::kvctl {

struct NewFile {
  std::filesystem::path path;  // Relative.
  std::string bytes;
  mode_t mode = 0644;
};

// Creates and syncs `files` below `root`, and the folders that are missing. Of these, `root` and
// those directly in it are private. Deeper ones are for everybody, because they are to be copied to
// other hosts. After a failure, all that was created is removed.
[[nodiscard]] Status CreateFiles(const std::filesystem::path& root, std::span<const NewFile> files);

}  // namespace kvd::kvctl
