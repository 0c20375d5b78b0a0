// The ids of a stream's entries, as commands name them.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/collection_format.h"
#include "server/resp/commands/workspace.h"

namespace kvd::resp {

using collection::StreamAttributes;
using collection::StreamId;

inline constexpr StreamId kLastStreamId = {UINT64_MAX, UINT64_MAX};

// Takes "5-1" or "5".
[[nodiscard]] std::optional<StreamId> ToStreamId(std::string_view word,
                                                 uint64_t default_sequence = 0);

// The same in the manner of commands/arguments.h.
[[nodiscard]] StreamId ReadStreamId(std::string_view word, Workspace& keys,
                                    uint64_t default_sequence = 0);

// The key to seek for the entries after `id`.
[[nodiscard]] std::string KeyBehind(StreamId id);

// The key to seek for an end of an interval, such as "-", "5" or "(5-1".
[[nodiscard]] std::string ReadStreamBound(std::string_view word, bool is_upper, Workspace& keys);

// 0-0 if it has no entries.
[[nodiscard]] StreamId FirstIdOf(const Collection& stream);

}  // namespace kvd::resp
