// gzip (RFC 1952), by zlib.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>
#include <string_view>

#include "client/formats/cursor.h"

namespace kvd::formats {

// Returns one gzip member. Concatenated members form a valid gzip file.
[[nodiscard]] std::string Gzip(std::string_view bytes);

// Decompresses `source` if it is gzip, and converts it to UTF-8 if it is UTF-16 with a byte
// order mark.
[[nodiscard]] Source SavedText(Source source);

}  // namespace kvd::formats
