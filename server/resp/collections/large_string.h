// A string that exceeds one value, as a collection of its pieces. All pieces but the last have
// Collection::piece_bytes(), so an offset tells its piece, and each piece is a leaf.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "server/resp/collections/collection.h"

namespace kvd::resp {

[[nodiscard]] size_t LengthOf(const Collection& string);

// Empty if a page is missing. REQUIRES: the string has these bytes.
[[nodiscard]] std::string ReadPieces(const Collection& string, size_t offset, size_t count);

// Fills a gap behind the string's end with zeros.
void WritePieces(Collection& string, size_t offset, std::string_view bytes);

}  // namespace kvd::resp
