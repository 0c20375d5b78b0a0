// The records of a .env file: NAME=VALUE, perhaps after `export`, with comments and quotes.
// Variables in values are not expanded.
//
// Pure. Threading: confined to its owner.
#pragma once

#include <memory>

#include "client/formats/cursor.h"
#include "client/formats/record.h"

namespace kvd::formats {

// Whether the first non-comment line assigns a variable. Does not advance `in`.
[[nodiscard]] bool LooksLikeEnv(Cursor& in);

[[nodiscard]] std::unique_ptr<RecordReader> ReadEnvRecords(Cursor& in);

}  // namespace kvd::formats
