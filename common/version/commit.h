// The commit that a program was built from. A separate module, so that a new commit relinks only
// the programs that print it.
#pragma once

#include <string>
#include <string_view>

namespace kvd::version {

// Returns the commit hash: "78b7dc5", "78b7dc5-dirty" with uncommitted changes, or "unknown".
[[nodiscard]] std::string_view Commit();

// Returns the version and commit as --version prints them: "0.2.0 (commit 78b7dc5)".
[[nodiscard]] std::string VersionAndCommit();

}  // namespace kvd::version
