// Checks an option that names a file for files::ReplaceFile().
//
// Threading: confined to the main thread.
#pragma once

#include <string>
#include <string_view>

#include "client/kvctl/cli/result.h"

namespace kvd::kvctl {

// Fails with a usage error for `option` unless `name` is a regular file or absent, and its folder
// is writable or is going to be created.
Result<> CheckReplaceable(std::string_view option, const std::string& name,
                          bool folder_will_be_made = false);

}  // namespace kvd::kvctl
