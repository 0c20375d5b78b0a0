// Keeps a spreadsheet from changing or running the cells of an export. It takes a cell that begins
// with an apostrophe for text, and saves the apostrophe with it. Quotes do not have that effect.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>
#include <string_view>

namespace kvd::formats {

// Puts an apostrophe before `text` if a spreadsheet may take it for a formula, a date, a truth
// value, or a number that it would spell differently, or if `text` begins with an apostrophe.
//
// A spreadsheet that expects another separator ignores the quotes around a cell, and splits it. So
// a formula after any usual separator gets an apostrophe too: a;=1+1 becomes a;'=1+1.
[[nodiscard]] std::string GuardCell(std::string_view text);

// The inverse of GuardCell(). It accepts a cell from which a person has removed apostrophes.
[[nodiscard]] std::string UnguardCell(std::string_view cell);

// Exports up to release 0.13.0 guarded only a formula at the start of a cell. Returns whether
// `cell` begins with such an apostrophe.
[[nodiscard]] bool HasFormulaGuard(std::string_view cell);

}  // namespace kvd::formats
