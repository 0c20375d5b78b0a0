// Bytes of users and nodes as text that cannot move the cursor or pass for other text. What is
// escaped becomes \xNN, a byte each.
//
// Pure. Threading: values.
#pragma once

#include <string>
#include <string_view>

namespace kvd::kvctl {

// One line: control characters and what is not UTF-8 are escaped.
[[nodiscard]] std::string Visible(std::string_view text);

// As Visible(), and different for different keys: a backslash is escaped where it would pass for
// an escape.
[[nodiscard]] std::string EscapedKey(std::string_view key);

// As EscapedKey(), and so are characters that have no shape of their own, and spaces at the ends.
[[nodiscard]] std::string KeyOnTerminal(std::string_view key);

// As Visible(), but with its lines and tabs, and without the marks that reverse text.
[[nodiscard]] std::string TextOnTerminal(std::string_view text);

// The same JSON, with \uNNNN for what TextOnTerminal() would escape.
[[nodiscard]] std::string JsonOnTerminal(std::string_view json);

}  // namespace kvd::kvctl
