#include "client/formats/env_records.h"

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "common/text.h"

namespace kvd::formats {
namespace {

constexpr size_t kEnvLookahead = size_t{256} << 10U;

bool EndsEnvLine(int byte) {
  return byte == '\n' || byte == '\r' || byte == Cursor::kEnd;
}

class EnvRecords final : public RecordReader {
 public:
  explicit EnvRecords(Cursor& in) : in_(in) {}

  Item Next() override {
    if (!SkipComments()) return Flaw{in_.place(), TooLarge("a line"), /*is_final=*/true};
    if (in_.Peek() == Cursor::kEnd) return End{};
    Fields fields{.place = in_.place(), .key = ReadName(), .value = Cell{}};
    auto flaw = fields.key ? ReadValue(*fields.value) : Flaw{in_.place(), "is not NAME=VALUE"};
    if (!in_.SkipRestOfLine()) return Flaw{fields.place, TooLarge("a line"), /*is_final=*/true};
    if (!flaw) flaw = CheckIsText(*fields.key);
    if (!flaw) flaw = CheckIsText(*fields.value);
    return flaw ? *std::move(flaw) : MakeRecord(std::move(fields), /*now=*/0);
  }

  [[nodiscard]] std::string description() const override { return "a .env file"; }

  [[nodiscard]] std::vector<std::string> caveats() const override {
    std::vector<std::string> all;
    if (variables_ > 0) {
      all.push_back("${...} is stored as it is written, and not expanded, in " +
                    Plural(variables_, "value"));
    }
    if (open_backticks_ > 0) {
      all.push_back(
          "an opening backtick is stored as it is written, and quotes no further lines, in " +
          Plural(open_backticks_, "value"));
    }
    return all;
  }

  // Returns false if a comment exceeds kMaxLineBytes.
  bool SkipComments() {
    do {
      in_.SkipMarks();
      in_.SkipBlanks();
      if (in_.Peek() == '#' && !in_.SkipRestOfLine()) return false;
    } while (in_.TakeLineEnd());
    return true;
  }

  // Consumes the name and the "=" after it. Returns nullopt if the line is not an assignment.
  std::optional<Cell> ReadName() {
    if (in_.TakeIf("export ") || in_.TakeIf("export\t")) in_.SkipBlanks();
    Cell name{.place = in_.place()};
    constexpr std::string_view kNotInNames = "= \t\"'";
    while (!EndsEnvLine(in_.Peek()) && name.text.size() <= kMaxKeyBytes &&
           kNotInNames.find(static_cast<char>(in_.Peek())) == std::string_view::npos) {
      name.text += static_cast<char>(in_.Take());
    }
    in_.SkipBlanks();
    // Reject lines of other formats: comments that start with ; or ! or //, and NAME+=VALUE.
    const std::string& text = name.text;
    if (text.starts_with(';') || text.starts_with('!') || text.starts_with("//") ||
        text.ends_with('+')) {
      return std::nullopt;
    }
    return in_.TakeIf("=") ? std::optional(std::move(name)) : std::nullopt;
  }

 private:
  std::optional<Flaw> ReadValue(Cell& value) {
    const uint64_t after_sign = in_.offset();
    in_.SkipBlanks();
    value.place = in_.place();
    const int first = in_.Peek();
    std::optional<Flaw> flaw;
    if (first == '"' || first == '\'') {
      flaw = ReadQuoted(value);
    } else if (first == '`' && HasClosingBacktick()) {
      flaw = Flaw{value.place,
                  "backticks around a value are quotes for some programs and a command for a "
                  "shell; put the value in single or double quotes"};
    } else if (first != '#' || in_.offset() == after_sign) {
      ReadPlain(value.text);
    }
    if (first == '`' && !flaw) ++open_backticks_;
    if (first != '\'' && value.text.find("${") != std::string::npos) ++variables_;
    return flaw;
  }

  // Looks only at the current line.
  bool HasClosingBacktick() {
    for (size_t ahead = 1; ahead < kEnvLookahead && !EndsEnvLine(in_.Peek(ahead)); ++ahead) {
      if (in_.Peek(ahead) == '`') return true;
    }
    return false;
  }

  // In an unquoted value, # begins a comment only after a space or tab.
  void ReadPlain(std::string& text) {
    while (!EndsEnvLine(in_.Peek()) && !in_.StartsWith(" #") && !in_.StartsWith("\t#") &&
           text.size() <= kMaxCellBytes) {
      text += static_cast<char>(in_.Take());
    }
    if (text.size() <= kMaxCellBytes) absl::StripTrailingAsciiWhitespace(&text);
  }

  std::optional<Flaw> ReadQuoted(Cell& value) {
    const int quote = in_.Take();
    while (in_.Peek() != quote) {
      if (in_.Peek() == Cursor::kEnd) return Flaw{value.place, "a quote is open; close it", true};
      if (value.text.size() > kMaxCellBytes) return Flaw{value.place, TooLarge("a value"), true};
      value.text += in_.TakeLineEnd() ? '\n' : TakeCharacter(quote);
    }
    in_.Skip();
    in_.SkipBlanks();
    if (EndsEnvLine(in_.Peek()) || in_.Peek() == '#') return std::nullopt;
    return Flaw{in_.place(), "text follows the closing quote; within double quotes, write \\\""};
  }

  char TakeCharacter(int quote) {
    constexpr std::string_view kLetters = "\"\\$nrt";
    constexpr std::string_view kMeanings = "\"\\$\n\r\t";
    const auto byte = static_cast<char>(in_.Take());
    if (quote != '"' || byte != '\\') return byte;
    const size_t letter = kLetters.find(static_cast<char>(in_.Peek()));
    if (letter == std::string_view::npos) return byte;
    in_.Skip();
    return kMeanings[letter];
  }

  Cursor& in_;
  uint64_t variables_ = 0;
  uint64_t open_backticks_ = 0;
};

}  // namespace

bool LooksLikeEnv(Cursor& in) {
  Cursor ahead = in.Lookahead(kEnvLookahead);
  EnvRecords records(ahead);
  const auto name = records.SkipComments() ? records.ReadName() : std::nullopt;
  return name && !name->text.empty() && name->text != "sep" &&
         name->text.find_first_of(",;?<") == std::string::npos;
}

std::unique_ptr<RecordReader> ReadEnvRecords(Cursor& in) {
  return std::make_unique<EnvRecords>(in);
}

}  // namespace kvd::formats
