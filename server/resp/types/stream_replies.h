// The replies that several commands of streams share. They count their work.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "server/resp/types/elements.h"
#include "server/resp/types/stream_ids.h"

namespace kvd::resp {

// `fields` is the value of the entry's record, or nullopt if the entry was deleted.
[[nodiscard]] Reply EntryReply(StreamId id, std::optional<std::string_view> fields,
                               Workspace& keys);

// Up to `count` entries of `ranks`.
[[nodiscard]] Reply EntriesReply(const Collection& stream, Ranks ranks, Side from, size_t count,
                                 Workspace& keys);

[[nodiscard]] Reply NoSuchKeyOrGroup(std::string_view key, std::string_view group);

}  // namespace kvd::resp
