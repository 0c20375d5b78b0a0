// kvctl shell reads a command as a POSIX shell does (formats/words.h), with two unambiguous
// exceptions. A word that begins with # is a key or a value where the command needs one, and the
// words of a put may contain operators.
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
