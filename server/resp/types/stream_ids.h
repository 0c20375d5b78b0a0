// The ids of a stream's entries, as commands name them.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <string_view>

#include "common/collection_format.h"
#include "server/resp/commands/workspace.h"

namespace kvd::resp {

using collection::StreamAttributes;
using collection::StreamId;

inline constexpr StreamId kLastStreamId = {UINT64_MAX, UINT64_MAX};

// Reads "5-1" or "5", in the manner of commands/arguments.h.
[[nodiscard]] StreamId ReadStreamId(std::string_view word, Workspace& keys,
                                    uint64_t default_sequence = 0);

}  // namespace kvd::resp
