// Matches a pattern of Lua 5.1, as section 5.4.1 of its manual defines them. Backtracking can take
// exponential time, and Lua's own matcher cannot be stopped. This one counts its steps, and lets
// the sandbox check the time.
//
// A malformed pattern raises an error when the match reaches the flaw.
//
// Pure. Threading: confined to the owner of the interpreter.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

struct lua_State;

namespace kvd::resp {

class PatternMatcher {
 public:
  // Unless `may_anchor`, a leading ^ is an ordinary byte. The pattern ends at a zero byte.
  PatternMatcher(lua_State* lua, std::string_view text, std::string_view pattern, bool may_anchor);

  // Looks for the first match that begins at `from` or later.
  [[nodiscard]] bool Find(size_t from);

  // Without captures in the pattern, the whole match counts as the first.
  void PushCapture(int index) const;
  int PushCaptures() const;

  [[nodiscard]] bool is_anchored() const { return is_anchored_; }
  [[nodiscard]] bool has_captures() const { return count_ > 0; }
  [[nodiscard]] size_t begin() const { return begin_; }
  [[nodiscard]] size_t end() const { return end_; }
  [[nodiscard]] std::string_view matched() const { return text_.substr(begin_, end_ - begin_); }

  // Where the search for a further match begins.
  [[nodiscard]] size_t next() const { return end_ > begin_ ? end_ : end_ + 1; }

 private:
  struct Capture {
    enum class State : uint8_t { kOpen, kClosed, kPosition } state;
    size_t begin;
    size_t size;
  };

  // These return whether the text from `at` on matches all that is left of the pattern.
  bool Try(size_t at, std::string_view rest);
  bool Match(size_t at, std::string_view rest);
  bool Open(size_t at, Capture::State state, std::string_view rest);
  bool Close(size_t at, std::string_view rest);
  bool Repeat(size_t at, std::string_view item, char how, std::string_view rest);

  // These remove one item from `rest`, and return where its match ends.
  std::optional<size_t> TakeBalanced(size_t at, std::string_view& rest);
  std::optional<size_t> TakeFrontier(size_t at, std::string_view& rest);
  std::optional<size_t> TakeBackReference(size_t at, std::string_view& rest);

  // Removes an item that stands for one byte, such as a, %d or [^,].
  std::string_view TakeClass(std::string_view& rest);
  bool Accepts(std::string_view item, size_t at);
  void Count(size_t steps);

  lua_State* const lua_;
  const std::string_view text_;
  const bool is_anchored_;
  const std::string_view pattern_;
  std::array<Capture, 32> captures_ = {};
  int count_ = 0;
  size_t begin_ = 0;
  size_t end_ = 0;
  int depth_ = 0;
  size_t steps_ = 0;  // Since the time was checked.
};

}  // namespace kvd::resp
