// Which sources a program was built from. A room of its own, so that a new commit links only the
// programs that print it again.
#pragma once

#include <string>
#include <string_view>

namespace kvd::version {

// "78b7dc5", or "78b7dc5-dirty" if files were changed. "unknown" if the sources do not say.
[[nodiscard]] std::string_view Commit();

// As --version prints it: "0.2.0 (commit 78b7dc5)".
[[nodiscard]] std::string VersionAndCommit();

}  // namespace kvd::version
