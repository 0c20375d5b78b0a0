// The string of a key, for the time of one command. It is one value or a large string, of which
// only the pieces that are read or written cost work and pages. An absent string is empty.
//
// Pure. Threading: as for its workspace.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "server/resp/commands/workspace.h"

namespace kvd::resp {

class StringValue {
 public:
  // Fails the command at a key of another type.
  StringValue(std::string_view key, Workspace& keys)
      : key_(key), keys_(keys), found_(keys.FindString(key)) {}

  [[nodiscard]] bool exists() const { return found_.whole || found_.pieces; }
  [[nodiscard]] size_t size() const;

  // Has fewer bytes at the string's end, and if the command has failed or lacks a page.
  [[nodiscard]] std::string Read(size_t offset = 0, size_t count = SIZE_MAX) const;

  // Fills a gap behind the string's end with zeros. Only Store() changes the key.
  void Write(size_t offset, std::string_view bytes);

  // Returns the string's size. It is the last call.
  size_t Store();

 private:
  [[nodiscard]] std::string_view whole() const {
    return changed_ ? *changed_ : found_.whole.value_or("");
  }

  std::string_view key_;
  Workspace& keys_;
  Workspace::FoundString found_;
  std::optional<std::string> changed_;  // Takes the place of `found_.whole`.
  bool is_written_ = false;
};

// All of the string; nullopt if the key is absent.
[[nodiscard]] std::optional<std::string> ReadString(std::string_view key, Workspace& keys);

// The same as a bulk string or null.
[[nodiscard]] Reply StringReply(std::string_view key, Workspace& keys);

}  // namespace kvd::resp
