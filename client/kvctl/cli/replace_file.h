// Replaces a small file atomically, so that a reader or a crash finds the old or the new content.
//
// Threading: confined to the main thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "client/kvctl/cli/result.h"
#include "common/status.h"

namespace kvd::kvctl {

// Fails with a usage error for `option` unless `name` is a regular file or absent, and its folder
// is writable or is going to be created.
Result<> CheckReplaceable(std::string_view option, const std::string& name,
                          bool folder_will_be_made = false);

// A file of metrics is for everybody, because its collector runs as another user.
enum class FileReaders : uint8_t { kOwner, kEverybody };

// Writes and syncs NAME.kvctl-tmp, and renames it to `name`.
[[nodiscard]] Status ReplaceFile(const std::string& name, std::string_view bytes,
                                 FileReaders readers);

}  // namespace kvd::kvctl
