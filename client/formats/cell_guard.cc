#include "client/formats/cell_guard.h"

#include <algorithm>
#include <array>
#include <cstddef>

#include "absl/strings/ascii.h"

namespace kvd::formats {
namespace {

constexpr std::string_view kCellDigits = "0123456789";
constexpr std::string_view kFormulaSigns = "=+-@";

bool IsAmong(char c, std::string_view set) {
  return set.find(c) != std::string_view::npos;
}

// Leading apostrophes are ignored. This rule is part of the format of earlier exports.
bool BeginsWithFormula(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of("' \n"), text.size()));
  if (text.empty() || !(IsAmong(text[0], kFormulaSigns) || IsAmong(text[0], "\t\r"))) return false;
  const bool is_negative_number =
      text[0] == '-' && text.find_first_not_of("0123456789.", 1) == std::string_view::npos;
  return !is_negative_number;
}

// Only these numbers are saved as they were in every locale. In German, 1.5 is the first of May.
bool IsShortInteger(std::string_view text) {
  constexpr size_t kMostDigitsShown = 11;
  if (text == "0") return true;
  if (text.starts_with('-')) text.remove_prefix(1);
  return !text.empty() && text[0] != '0' && text.size() <= kMostDigitsShown &&
         text.find_first_not_of(kCellDigits) == std::string_view::npos;
}

// What a spreadsheet converts depends on its language, so this errs on the side of true.
bool MayBeRetyped(std::string_view text) {
  constexpr auto kTruthValues = std::to_array<std::string_view>(
      {"true", "false", "wahr", "falsch", "vrai", "faux", "verdadero", "verdadeiro", "vero",
       "falso", "waar", "onwaar"});
  // The beginnings of months, weekdays and currencies, as in MARCH1 or EUR 5.
  constexpr auto kWordsBeforeNumbers = std::to_array<std::string_view>(
      {"jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec", "abr",
       "ago", "ao",  "avr", "dez", "dic", "déc", "ene", "fev", "fév", "gen", "giu", "jui", "lug",
       "maa", "mag", "mai", "maj", "mei", "mrt", "mrz", "mär", "okt", "ott", "out", "set", "mon",
       "tue", "wed", "thu", "fri", "sat", "sun", "chf", "eur", "gbp", "usd", "kr",  "r$"});
  constexpr std::string_view kFullWidthSign = "\xEF\xBC";  // Of digits and formula signs in Asia.
  if (IsShortInteger(text)) return false;
  std::string word(text);
  absl::StripAsciiWhitespace(&word);
  absl::AsciiStrToLower(&word);
  if (std::ranges::count(kTruthValues, word) > 0 || word.starts_with(kFullWidthSign)) return true;
  if (word.find_first_of(kCellDigits) == std::string::npos) return false;
  if (IsAmong(word[0], kCellDigits) || IsAmong(word[0], "-.,($%") ||
      !absl::ascii_isascii(word[0])) {
    return true;
  }
  return std::ranges::any_of(kWordsBeforeNumbers, [&](auto one) { return word.starts_with(one); });
}

// Finds the signs that would begin a formula if the text were split at a separator. Apostrophes
// make no difference to it, so it finds the same signs before and after they are guarded.
class InnerFormulaFinder {
 public:
  // Returns whether `rest` begins with such a sign. Call it for each position in turn.
  bool Advance(std::string_view rest) {
    const char c = rest[0];
    // Prose has many dashes and single equals signs between spaces, and few files are split there.
    const bool is_formula = (follows_separator_ && IsAmong(c, kFormulaSigns)) ||
                            (follows_space_ && c == '=' && !rest.starts_with("= "));
    if (c == ' ') {
      follows_space_ = true;
    } else if (c != '\'' && c != '"') {
      follows_separator_ = IsAmong(c, ",;|\t\r\n");
      follows_space_ = false;
    }
    return is_formula;
  }

 private:
  bool follows_separator_ = false;
  bool follows_space_ = false;
};

}  // namespace

std::string GuardCell(std::string_view text) {
  // A lenient reader drops the quotes at the start of a cell.
  const size_t quotes = std::min(text.find_first_not_of("\"' "), text.size());
  const bool needs_guard =
      text.starts_with('\'') || BeginsWithFormula(text.substr(quotes)) || MayBeRetyped(text);
  std::string cell = needs_guard ? "'" : "";
  for (InnerFormulaFinder finder; !text.empty(); text.remove_prefix(1)) {
    if (finder.Advance(text)) cell += '\'';
    cell += text[0];
  }
  return cell;
}

std::string UnguardCell(std::string_view cell) {
  if (cell.starts_with('\'')) cell.remove_prefix(1);
  std::string text;
  for (InnerFormulaFinder finder; !cell.empty(); cell.remove_prefix(1)) {
    if (finder.Advance(cell) && text.ends_with('\'')) text.pop_back();
    text += cell[0];
  }
  return text;
}

bool HasFormulaGuard(std::string_view cell) {
  return cell.starts_with('\'') && BeginsWithFormula(cell);
}

}  // namespace kvd::formats
