// Messages as text, to be compared. Protobuf changes the text of DebugString() on purpose.
#pragma once

#include <google/protobuf/text_format.h>

#include <string>

namespace kvd::testing {

// On one line: `put { key: "k" }`.
inline std::string TextOf(const google::protobuf::Message& message) {
  google::protobuf::TextFormat::Printer printer;
  printer.SetSingleLineMode(true);
  std::string text;
  if (!printer.PrintToString(message, &text)) return "(cannot be printed)";
  if (text.ends_with(' ')) text.pop_back();
  return text;
}

}  // namespace kvd::testing
