#include "server/resp/scripts/pattern.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "server/resp/scripts/lua_stack.h"
#include "server/resp/scripts/sandbox.h"

namespace kvd::resp {
namespace {

// Whether `byte` is in the class that is written as % and `name`.
bool IsInNamedClass(unsigned char byte, unsigned char name) {
  const bool wanted = !absl::ascii_isupper(name);
  switch (absl::ascii_tolower(name)) {
    case 'a':
      return absl::ascii_isalpha(byte) == wanted;
    case 'c':
      return absl::ascii_iscntrl(byte) == wanted;
    case 'd':
      return absl::ascii_isdigit(byte) == wanted;
    case 'l':
      return absl::ascii_islower(byte) == wanted;
    case 'p':
      return absl::ascii_ispunct(byte) == wanted;
    case 's':
      return absl::ascii_isspace(byte) == wanted;
    case 'u':
      return absl::ascii_isupper(byte) == wanted;
    case 'w':
      return absl::ascii_isalnum(byte) == wanted;
    case 'x':
      return absl::ascii_isxdigit(byte) == wanted;
    case 'z':
      return (byte == 0) == wanted;
    default:
      return byte == name;
  }
}

// `set` includes its brackets.
bool IsInBrackets(unsigned char byte, std::string_view set) {
  const bool wanted = set[1] != '^';
  for (size_t at = wanted ? 1 : 2; at + 1 < set.size(); ++at) {
    const auto low = static_cast<unsigned char>(set[at]);
    if (low == '%') {
      if (IsInNamedClass(byte, set[++at])) return wanted;
      continue;
    }
    if (set[at + 1] == '-' && at + 3 < set.size()) at += 2;
    if (low <= byte && byte <= static_cast<unsigned char>(set[at])) return wanted;
  }
  return !wanted;
}

bool BeginsWithQuantifier(std::string_view rest) {
  return !rest.empty() && (rest[0] == '*' || rest[0] == '+' || rest[0] == '-' || rest[0] == '?');
}

}  // namespace

PatternMatcher::PatternMatcher(lua_State* lua, std::string_view text, std::string_view pattern,
                               bool may_anchor)
    : lua_(lua),
      text_(text),
      is_anchored_(may_anchor && pattern.starts_with('^')),
      pattern_(pattern.substr(0, pattern.find('\0')).substr(is_anchored_ ? 1 : 0)) {}

bool PatternMatcher::Find(size_t from) {
  count_ = 0;
  for (begin_ = from; begin_ <= text_.size(); ++begin_) {
    if (Match(begin_, pattern_)) return true;
    if (is_anchored_) break;
  }
  return false;
}

void PatternMatcher::Count(size_t steps) {
  constexpr size_t kStepsPerCheck = 4096;
  steps_ += steps;
  if (steps_ < kStepsPerCheck) return;
  steps_ = 0;
  Sandbox::Check(lua_);
}

bool PatternMatcher::Try(size_t at, std::string_view rest) {
  constexpr int kMaxChoices = 1000;
  if (++depth_ > kMaxChoices) Raise(lua_, "pattern too complex");
  const bool matches = Match(at, rest);
  --depth_;
  return matches;
}

bool PatternMatcher::Match(size_t at, std::string_view rest) {
  Count(1);
  while (!rest.empty() && rest != "$") {
    if (rest.starts_with("()")) return Open(at, Capture::State::kPosition, rest.substr(2));
    if (rest[0] == '(') return Open(at, Capture::State::kOpen, rest.substr(1));
    if (rest[0] == ')') return Close(at, rest.substr(1));
    const char escaped = rest[0] == '%' && rest.size() > 1 ? rest[1] : '\0';
    std::optional<size_t> end;
    if (escaped == 'b') {
      end = TakeBalanced(at, rest);
    } else if (escaped == 'f') {
      end = TakeFrontier(at, rest);
    } else if (absl::ascii_isdigit(escaped)) {
      end = TakeBackReference(at, rest);
    } else {
      const std::string_view item = TakeClass(rest);
      if (BeginsWithQuantifier(rest)) return Repeat(at, item, rest[0], rest.substr(1));
      if (Accepts(item, at)) end = at + 1;
    }
    if (!end) return false;
    Count(1);
    at = *end;
  }
  end_ = at;
  return rest.empty() || at == text_.size();
}

bool PatternMatcher::Open(size_t at, Capture::State state, std::string_view rest) {
  if (count_ == std::ssize(captures_)) Raise(lua_, "too many captures");
  captures_[count_++] = {state, at, 0};
  if (Try(at, rest)) return true;
  --count_;
  return false;
}

bool PatternMatcher::Close(size_t at, std::string_view rest) {
  const auto capture = std::ranges::find(captures_.rend() - count_, captures_.rend(),
                                         Capture::State::kOpen, &Capture::state);
  if (capture == captures_.rend()) Raise(lua_, "invalid pattern capture");
  *capture = {Capture::State::kClosed, capture->begin, at - capture->begin};
  if (Try(at, rest)) return true;
  capture->state = Capture::State::kOpen;
  return false;
}

bool PatternMatcher::Repeat(size_t at, std::string_view item, char how, std::string_view rest) {
  if (how == '?') return (Accepts(item, at) && Try(at + 1, rest)) || Try(at, rest);
  if (how == '-') {
    for (; !Try(at, rest); ++at) {
      if (!Accepts(item, at)) return false;
    }
    return true;
  }
  size_t end = at;
  while (Accepts(item, end)) ++end;
  for (; end > at; --end) {
    if (Try(end, rest)) return true;
  }
  return how == '*' && Try(at, rest);
}

std::optional<size_t> PatternMatcher::TakeBalanced(size_t at, std::string_view& rest) {
  if (rest.size() < 4) Raise(lua_, "unbalanced pattern");
  const char opening = rest[2];
  const char closing = rest[3];
  rest.remove_prefix(4);
  if (!text_.substr(at).starts_with(opening)) return std::nullopt;
  for (size_t open = 1; ++at < text_.size(); Count(1)) {
    if (text_[at] == closing && --open == 0) return at + 1;
    if (text_[at] == opening) ++open;
  }
  return std::nullopt;
}

std::optional<size_t> PatternMatcher::TakeFrontier(size_t at, std::string_view& rest) {
  rest.remove_prefix(2);
  if (!rest.starts_with('[')) Raise(lua_, "missing '[' after '%%f' in pattern");
  const std::string_view set = TakeClass(rest);
  const char before = at > 0 ? text_[at - 1] : '\0';
  const char behind = at < text_.size() ? text_[at] : '\0';
  if (IsInBrackets(before, set) || !IsInBrackets(behind, set)) return std::nullopt;
  return at;
}

std::optional<size_t> PatternMatcher::TakeBackReference(size_t at, std::string_view& rest) {
  const int index = rest[1] - '1';
  rest.remove_prefix(2);
  if (index < 0 || index >= count_ || captures_[index].state == Capture::State::kOpen) {
    Raise(lua_, "invalid capture index");
  }
  const auto [state, begin, size] = captures_[index];
  Count(size);
  if (state == Capture::State::kPosition) return std::nullopt;
  if (text_.substr(at, size) != text_.substr(begin, size)) return std::nullopt;
  return at + size;
}

std::string_view PatternMatcher::TakeClass(std::string_view& rest) {
  if (rest == "%") Raise(lua_, "malformed pattern (ends with '%%')");
  size_t last = rest[0] == '%' ? 1 : 0;
  if (rest[0] == '[') {
    const size_t first = rest.starts_with("[^") ? 2 : 1;
    for (last = first; last < rest.size() && (last == first || rest[last] != ']'); ++last) {
      if (rest[last] == '%') ++last;
    }
    if (last >= rest.size()) Raise(lua_, "malformed pattern (missing ']')");
  }
  const std::string_view item = rest.substr(0, last + 1);
  rest.remove_prefix(item.size());
  Count(item.size());
  return item;
}

bool PatternMatcher::Accepts(std::string_view item, size_t at) {
  Count(item.size());
  if (at == text_.size()) return false;
  if (item[0] == '%') return IsInNamedClass(text_[at], item[1]);
  if (item[0] == '[') return IsInBrackets(text_[at], item);
  return item[0] == '.' || item[0] == text_[at];
}

void PatternMatcher::PushCapture(int index) const {
  if (index == 0 && count_ == 0) return PushText(lua_, matched());
  if (index >= count_) Raise(lua_, "invalid capture index");
  const auto [state, begin, size] = captures_[index];
  if (state == Capture::State::kOpen) Raise(lua_, "unfinished capture");
  if (state == Capture::State::kClosed) return PushText(lua_, text_.substr(begin, size));
  lua_pushnumber(lua_, static_cast<double>(begin + 1));
}

int PatternMatcher::PushCaptures() const {
  const int count = std::max(1, count_);
  luaL_checkstack(lua_, count, "too many captures");
  for (int index = 0; index < count; ++index) PushCapture(index);
  return count;
}

}  // namespace kvd::resp
