// Reads JSON (RFC 8259) token by token. Unlike nlohmann's parser it bounds its memory for any
// input, keeps numbers as they are written, and knows the position of every value.
//
// After a parse error (a Flaw), every call fails until Reset().
//
// Pure. Threading: confined to its owner.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/formats/cursor.h"
#include "client/formats/record.h"

namespace kvd::formats {

class JsonReader {
 public:
  explicit JsonReader(Cursor& in) : in_(in) {}

  [[nodiscard]] int Peek();

  bool Enter(char bracket);

  // Advances to the next item of the current object or array. False at its end or after an error.
  bool HasNext();

  // Reads the name of a member and the colon after it.
  [[nodiscard]] std::optional<Cell> ReadName();

  // Reads a string, a number, true or false. Returns nullopt for null, or after a flaw.
  [[nodiscard]] std::optional<Cell> ReadScalar();

  void SkipValue();

  // Records a flaw, unless there already is one. Returns false.
  bool Fail(Place place, std::string why);
  [[nodiscard]] const std::optional<Flaw>& flaw() const { return flaw_; }

  void Reset();

  [[nodiscard]] size_t depth() const { return entered_.size(); }

 private:
  struct Container {
    char closing = 0;
    bool is_empty = true;
  };

  bool Expected(std::string_view what);
  [[nodiscard]] std::optional<Cell> ReadString();
  bool ReadEscape(std::string& out);
  bool ReadUnicodeEscapes(std::string& out);
  [[nodiscard]] std::optional<Cell> ReadBareWord();

  Cursor& in_;
  std::vector<Container> entered_;
  std::optional<Flaw> flaw_;
};

}  // namespace kvd::formats
