// The commit that a program was built from. A separate module, so that a new commit relinks only
// the programs that print it.
#pragma once

#include <string>
#include <string_view>

namespace kvd::version {

// "78b7dc5", or "78b7dc5-dirty" with uncommitted changes. "unknown" if the commit is not available.
[[nodiscard]] std::string_view Commit();

// As --version prints it: "0.2.0 (commit 78b7dc5)".
[[nodiscard]] std::string VersionAndCommit();

}  // namespace kvd::version
