// Reads the bytes of a cluster file, the only file that this module opens.
//
// Threading: thread-safe, stateless.
#pragma once

#include <array>
#include <string>
#include <string_view>

#include "common/status.h"

namespace kvd::config {

// Searched in this order if no cluster file is specified.
inline constexpr std::array<std::string_view, 2> kDefaultPaths = {"cluster.yaml",
                                                                  "/etc/kvd/cluster.yaml"};

// Reads the file or pipe at `path`, converting UTF-16 with a byte order mark to UTF-8. Fails if the
// file is missing, unreadable, a directory, invalid UTF-16, or larger than kMaxFileBytes.
[[nodiscard]] StatusOr<std::string> Load(const std::string& path);

// The first of the default paths that exists; kNotFound, naming them, if none does.
[[nodiscard]] StatusOr<std::string> FindDefault();

}  // namespace kvd::config
