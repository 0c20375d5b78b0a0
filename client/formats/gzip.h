// gzip (RFC 1952), by zlib.
//
// Pure. Threading: values.
#pragma once

#include <string>
#include <string_view>

#include "client/formats/cursor.h"

namespace kvd::formats {

// One member. Members that follow each other are one file.
[[nodiscard]] std::string Gzip(std::string_view bytes);

// The unpacked bytes if they are gzip; otherwise the same bytes.
[[nodiscard]] Source FromGzipIfSo(Source source);

// A file as people save it: unpacked, and as UTF-8.
[[nodiscard]] Source SavedText(Source source);

}  // namespace kvd::formats
