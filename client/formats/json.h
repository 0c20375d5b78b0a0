// Reads JSON (RFC 8259) token by token. Unlike nlohmann's parser it bounds its memory for any
// input, keeps numbers as they are written, and knows the place of every value.
//
// After a flaw every call fails, until Reset().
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

  // The first byte of the next token, or Cursor::kEnd.
  [[nodiscard]] int Peek();

  // Enters the object or array that begins with `bracket`.
  bool Enter(char bracket);

  // Goes to the next member or element of what was entered last. False: it was left, or a flaw.
  bool HasNext();

  // The name of a member, and its colon.
  [[nodiscard]] std::optional<Cell> ReadName();

  // A string, a number, true or false. nullopt: null, or a flaw.
  [[nodiscard]] std::optional<Cell> ReadScalar();

  void SkipValue();

  // Only the first flaw is kept. Returns false.
  bool Fail(Place place, std::string why);
  [[nodiscard]] const std::optional<Flaw>& flaw() const { return flaw_; }

  // Forgets the flaw, and what was entered.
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
