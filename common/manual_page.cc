#include "common/manual_page.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include "common/release.h"

namespace kvd {
namespace {

// Escapes characters that roff would interpret or replace by typographic ones.
std::string Escaped(std::string_view text) {
  std::string out;
  for (const char c : text) {
    switch (c) {
      case '\\':
        out += "\\e";
        break;
      case '-':
        out += "\\-";
        break;
      case '\'':
        out += "\\(aq";
        break;
      case '`':
        out += "\\(ga";
        break;
      case '^':
        out += "\\(ha";
        break;
      case '~':
        out += "\\(ti";
        break;
      default:
        out += c;
    }
  }
  return out;
}

// Returns `text` as an escaped line. Protects a leading dot, which roff would read as a command.
std::string Line(std::string_view text) {
  return fmt::format("{}{}\n", text.starts_with('.') ? "\\&" : "", Escaped(text));
}

std::string_view TakeLine(std::string_view& text) {
  const size_t end = std::min(text.find('\n'), text.size());
  const std::string_view line = text.substr(0, end);
  text.remove_prefix(std::min(end + 1, text.size()));
  return line;
}

bool IsPlaceholder(std::string_view word) {
  return std::ranges::any_of(word, [](unsigned char c) { return std::isupper(c) != 0; }) &&
         std::ranges::none_of(word, [](unsigned char c) { return std::islower(c) != 0; });
}

// Sets placeholders in italics, literal words in bold, and punctuation in roman.
std::string Styled(std::string_view typed) {
  constexpr std::string_view kGrammar = " []|,=.";
  std::string out;
  while (!typed.empty()) {
    const size_t plain = std::min(typed.find_first_not_of(kGrammar), typed.size());
    out += Escaped(typed.substr(0, plain));
    typed.remove_prefix(plain);
    const size_t end = std::min(typed.find_first_of(kGrammar), typed.size());
    const std::string_view word = typed.substr(0, end);
    if (!word.empty()) {
      out += fmt::format("\\f{}{}\\fR", IsPlaceholder(word) ? 'I' : 'B', Escaped(word));
    }
    typed.remove_prefix(end);
  }
  return out;
}

}  // namespace

ManualPage::ManualPage(const Title& title) {
  std::string name(title.name);
  std::ranges::transform(name, name.begin(),
                         [](unsigned char c) { return static_cast<char>(std::toupper(c)); });
  text_ = fmt::format(".TH {} {} {} \"kvd {}\"\n.SH NAME\n{} \\- {}\n", name, title.section,
                      title.date, ReleaseVersion(), Escaped(title.name), Escaped(title.text));
}

void ManualPage::Section(std::string_view name) {
  text_ += fmt::format(".SH {}\n", name);
}

void ManualPage::Subsection(std::string_view name) {
  text_ += fmt::format(".SS {}\n", name);
}

void ManualPage::Text(std::string_view text) {
  bool begins = true;
  while (!text.empty()) {
    if (text.starts_with(' ')) {
      std::string kept;
      while (text.starts_with(' ')) kept += std::string(TakeLine(text)) + "\n";
      Verbatim(kept);
      begins = true;
      continue;
    }
    const std::string_view line = TakeLine(text);
    if (line.empty()) {
      begins = true;
      continue;
    }
    if (begins) Paragraph();
    text_ += Line(line);
    begins = false;
  }
}

void ManualPage::Item(std::string_view typed, std::string_view text) {
  text_ += fmt::format(".TP\n{}\n{}", Styled(typed), Line(text));
}

void ManualPage::Typed(std::string_view typed) {
  Paragraph();
  text_ += Styled(typed) + "\n";
}

void ManualPage::Verbatim(std::string_view text) {
  Paragraph();
  text_ += ".nf\n";
  while (!text.empty()) text_ += Line(TakeLine(text));
  text_ += ".fi\n";
}

// Starts a paragraph. Emits no .PP after a heading, which already starts one.
void ManualPage::Paragraph() {
  const size_t last = text_.rfind('\n', text_.size() - 2) + 1;
  if (text_.compare(last, 2, ".S") != 0) text_ += ".PP\n";
}

}  // namespace kvd
