// Escapes bytes from users and nodes, so that they can neither control the terminal nor look like
// other text. Each escaped byte becomes \xNN.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>
#include <string_view>

namespace kvd::kvctl {

// One line: control characters and what is not UTF-8 are escaped.
[[nodiscard]] std::string Visible(std::string_view text);

// As Visible(), and also escapes a backslash that looks like an escape, so that different keys or
// values give different text.
[[nodiscard]] std::string EscapedKey(std::string_view key);

// As EscapedKey(), and also escapes invisible characters and leading or trailing spaces.
[[nodiscard]] std::string KeyOnTerminal(std::string_view key);

// As Visible(), but keeps line breaks and tabs, and also escapes bidirectional overrides.
[[nodiscard]] std::string TextOnTerminal(std::string_view text);

// The same JSON, with \uNNNN for what TextOnTerminal() would escape.
[[nodiscard]] std::string JsonOnTerminal(std::string_view json);

}  // namespace kvd::kvctl
