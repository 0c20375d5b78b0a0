#include "client/formats/words.h"

#include <fmt/format.h>

#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "client/client.h"

namespace kvd::formats {
namespace {

// The size limit of a command. It is twice the limit of a value, so that a value that is somewhat
// too large is still parsed, and gets a more precise error later.
constexpr size_t kMaxCommandBytes = 2 * client::kMaxValueBytes;

bool IsOneOf(int byte, std::string_view bytes) {
  return byte != Cursor::kEnd && bytes.find(static_cast<char>(byte)) != std::string_view::npos;
}

bool EndsWord(int byte) {
  return byte == Cursor::kEnd || IsOneOf(byte, " \t\r\n");
}

class Splitter {
 public:
  Splitter(Cursor& in, const WordRules& rules)
      : in_(in), rules_(rules), limit_(in.offset() + kMaxLineBytes) {}

  Command Read() {
    command_.line = in_.place().line;
    while (SkipSpace() && !TakeEndOfLine()) {
      if (Peek() == '#' && BeginsComment()) {
        while (Peek() != Cursor::kEnd && !IsOneOf(Peek(), "\r\n")) in_.Skip();
      } else {
        ReadWord();
      }
    }
    return std::move(command_);
  }

 private:
  // Returns the next byte, or kEnd at the end of the input or after an unrecoverable parse error.
  int Peek() {
    if (in_.Peek() == 0) {
      GiveUp(
          "has a NUL character, as in UTF-32, or in UTF-16 without a byte order mark; save it as "
          "UTF-8");
    }
    if (in_.offset() > limit_ || bytes_ > kMaxCommandBytes) {
      GiveUp("is longer than any command; is a quote open, or a line end missing?");
    }
    return has_given_up_ ? Cursor::kEnd : in_.Peek();
  }

  void Refuse(Place place, std::string why) {
    if (!command_.flaw) command_.flaw = Flaw{place, std::move(why)};
  }

  void GiveUp(std::string why, bool is_no_line = true) {
    if (std::exchange(has_given_up_, true)) return;
    command_.flaw = Flaw{{.line = command_.line}, std::move(why), /*is_final=*/true};
    command_.is_no_line = is_no_line;
  }

  // Skips blanks and line continuations. Returns false at the end of the input.
  bool SkipSpace() {
    while (Peek() != Cursor::kEnd && (in_.TakeIf(" ") || in_.TakeIf("\t") || TakeContinuation())) {
    }
    return Peek() != Cursor::kEnd;
  }

  bool TakeContinuation() {
    const Place place = in_.place();
    if (!in_.TakeIf("\\\n") && !in_.TakeIf("\\\r\n")) return false;
    if (in_.Peek() == Cursor::kEnd) Refuse(place, "ends in a backslash, and no line follows");
    return true;
  }

  bool TakeEndOfLine() {
    if (Peek() != '\r') return in_.TakeIf("\n");
    while (Peek() == '\r') in_.Skip();
    if (Peek() != Cursor::kEnd && !in_.TakeIf("\n")) {
      GiveUp("has a carriage return inside; end lines with LF or CRLF");
    }
    return true;
  }

  bool BeginsComment() {
    if (command_.words.empty() || EndsWord(in_.Peek(1))) return true;
    const Hash hash = rules_.classify_hash(command_.words);
    if (hash == Hash::kAmbiguous) {
      Refuse(in_.place(),
             "# may begin a word or a comment here; quote the word, or write a space after #");
    }
    return hash != Hash::kWord;
  }

  void ReadWord() {
    if (command_.words.size() == rules_.max_words) {
      return GiveUp(fmt::format("has more than {} words; put a value with spaces in quotes",
                                rules_.max_words),
                    /*is_no_line=*/false);
    }
    operators_ = rules_.operators(command_.words);
    word_.clear();
    if (!rules_.home.empty() && Peek() == '~' && (EndsWord(in_.Peek(1)) || in_.Peek(1) == '/')) {
      in_.Skip();
      word_ = rules_.home;
      bytes_ += word_.size();
    }
    const Place start = in_.place();
    const int first = Peek();
    int last = 0;
    while (!EndsWord(Peek())) last = ReadPart();
    const bool redirects = IsOneOf(first, "<>") && (last != '>' || word_.size() < 3);
    if (operators_ == Operators::kInsideWords) {
      if (IsOneOf(first, ";&|") || redirects) RefuseOperator(start, first);
      if (IsOneOf(last, ";&|")) RefuseOperator({in_.place().line, in_.place().column - 1}, last);
    }
    command_.words.push_back(std::move(word_));
  }

  // Reads one character, escape or quoted string, and returns its first byte.
  int ReadPart() {
    const int byte = Peek();
    if (byte == '\'' || byte == '"') {
      ReadQuoted(byte);
    } else if (byte == '\\') {
      ReadEscaped();
    } else {
      if (IsAtOperator()) RefuseOperator(in_.place(), byte);
      RefuseExpansion(/*is_quoted=*/false);
      Keep();
    }
    return byte;
  }

  // << (a here-document), 1> and 2> are operators even inside a word.
  bool IsAtOperator() {
    if (operators_ == Operators::kRefused) return IsOneOf(Peek(), ";&|<>()");
    return operators_ == Operators::kInsideWords &&
           (in_.StartsWith("<<") || (Peek() == '>' && (word_ == "1" || word_ == "2")));
  }

  void ReadEscaped() {
    if (TakeContinuation()) return;
    const Place place = in_.place();
    in_.Skip();
    if (Peek() == Cursor::kEnd) return Refuse(place, "ends in a backslash, and no line follows");
    Keep();
  }

  void ReadQuoted(int quote) {
    const Place opened = in_.place();
    in_.Skip();
    while (Peek() != quote) {
      if (Peek() == Cursor::kEnd) {
        // Discard an earlier error, so that the unclosed quote is reported as the cause.
        if (!has_given_up_) command_.flaw.reset();
        return Refuse(opened, "a quote is open; close it, or write \\ before it");
      }
      if (quote == '"' && Peek() == '\\' && IsOneOf(in_.Peek(1), "$`\"\\\n")) {
        ReadEscaped();
        continue;
      }
      if (quote == '"') RefuseExpansion(/*is_quoted=*/true);
      Keep();
    }
    in_.Skip();
  }

  void Keep() {
    word_ += static_cast<char>(in_.Take());
    ++bytes_;
  }

  void RefuseOperator(Place place, int byte) {
    if (command_.flaw) return;
    Refuse(place, fmt::format("{} is not supported here; write one command per line, or put the "
                              "word in quotes",
                              static_cast<char>(byte)));
  }

  void RefuseExpansion(bool is_quoted) {
    const int byte = in_.Peek();
    if (operators_ == Operators::kPlain || (byte != '$' && byte != '`') || command_.flaw) return;
    const int next = in_.Peek(1);
    const bool expands = byte == '`' || IsOneOf(next, "_{(@*#?-$!") ||
                         (next > 0 && absl::ascii_isalpha(static_cast<unsigned char>(next))) ||
                         (operators_ == Operators::kRefused && IsOneOf(next, "0123456789")) ||
                         (!is_quoted && IsOneOf(next, "'\""));
    if (!expands) return;
    Refuse(in_.place(), fmt::format("variables and commands are not expanded here; for a plain {}, "
                                    "use single quotes or a backslash",
                                    static_cast<char>(byte)));
  }

  Cursor& in_;
  const WordRules& rules_;
  const uint64_t limit_;  // The input offset at which the command is too long.
  Command command_;
  size_t bytes_ = 0;  // The total size of all words.
  bool has_given_up_ = false;
  std::string word_;
  Operators operators_ = Operators::kRefused;  // How shell operators in `word_` are treated.
};

}  // namespace

std::optional<Command> ReadCommand(Cursor& in, const WordRules& rules) {
  in.SkipMarks();
  if (in.Peek() == Cursor::kEnd) return std::nullopt;
  return Splitter(in, rules).Read();
}

std::string EscapeWord(std::string_view text) {
  std::string out;
  for (const char c : text) {
    if (IsOneOf(static_cast<unsigned char>(c), " \t'\"\\;&|<>()$`#~")) out += '\\';
    out += c;
  }
  return out;
}

}  // namespace kvd::formats
