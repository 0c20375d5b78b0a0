// Passwords of Redis users. Only their hashes leave kvctl.
//
// Threading: confined to the main thread.
#pragma once

#include <string>
#include <string_view>

#include "client/kvctl/cli/result.h"
#include "client/kvctl/cli/session.h"

namespace kvd::kvctl {

// 128 random bits in hexadecimal digits.
[[nodiscard]] std::string DrawPassword();

// Reads one line of UTF-8 from `file`, or from standard input for -. Drops a byte order mark and
// the end of the line.
Result<std::string> ReadPassword(Session& session, const std::string& file);

[[nodiscard]] std::string HashPassword(std::string_view password);

}  // namespace kvd::kvctl
