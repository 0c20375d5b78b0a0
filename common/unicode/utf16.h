// Converts UTF-16, which Windows programs save as "Unicode", to UTF-8, with iconv. Cluster files,
// imports and batches all pass through this reader.
//
// Threading: a source is confined to its owner.
#pragma once

#include <functional>
#include <string>

#include "common/status.h"

namespace kvd {

// Returns the next bytes of an input, or an empty string at its end.
using ByteSource = std::function<StatusOr<std::string>()>;

// If `source` begins with a byte order mark of UTF-16, returns a source of the same text in UTF-8,
// without the mark. Any other input passes through unchanged. The text before an invalid character
// is returned first, and the next read fails with kDataLoss.
[[nodiscard]] ByteSource DecodeUtf16IfMarked(ByteSource source);

}  // namespace kvd
