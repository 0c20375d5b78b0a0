// kvctl shell reads a command as a POSIX shell does (formats/words.h), with two exceptions. If the
// command still needs a key or a value, a word that begins with # is taken as that, and not as a
// comment. In a put, operators such as ; and | may occur inside a word.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>
#include <string>

#include "client/formats/cursor.h"
#include "client/formats/words.h"

namespace kvd::kvctl {

// As formats::ReadCommand(). A first word "kvctl" is dropped.
[[nodiscard]] std::optional<formats::Command> ReadShellCommand(formats::Cursor& in,
                                                               const std::string& home);

}  // namespace kvd::kvctl
