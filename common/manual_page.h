// Builds a manual page in the man(7) language from plain text, which it escapes.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>
#include <string_view>

namespace kvd {

class ManualPage {
 public:
  struct Title {
    std::string_view name;     // The name of the page, such as "kvctl".
    std::string_view section;  // The section of the manual, such as "1".
    std::string_view date;     // The date of the page, such as "2026-12-18".
    std::string_view text;     // A summary of a few words.
  };
  explicit ManualPage(const Title& title);

  void Section(std::string_view name);
  void Subsection(std::string_view name);

  // Adds help text. An empty line ends a paragraph, and indented lines are kept verbatim.
  void Text(std::string_view text);

  // Adds a command or option and its description. Words in capitals are placeholders.
  void Item(std::string_view typed, std::string_view text);

  // Like Item(), without a description.
  void Typed(std::string_view typed);

  void Verbatim(std::string_view text);

  [[nodiscard]] const std::string& text() const { return text_; }

 private:
  void Paragraph();

  std::string text_;
};

}  // namespace kvd
