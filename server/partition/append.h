// An append adds events to an event log (common/event_log.h). It is a KeyWrite with
// Action::kAppend, whose key is the log's name and whose `value` has the events' values, each with
// a u32 length.
//
// The result of a write that appends has the position of the last event of each of its appends, as
// u64 values in Decision::bytes and Written::bytes.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/partition/operation.h"

namespace kvd::partition {

void AddEvent(std::string_view value, KeyWrite& append);

// Returns the values, which point into `append`. Returns none if the append is malformed.
[[nodiscard]] std::vector<std::string_view> EventsOf(const KeyWrite& append);

// Moves the appends out of `items`, and returns them as a batch.
[[nodiscard]] Mutation TakeAppends(Mutation& items);

[[nodiscard]] std::string EncodePositions(std::span<const uint64_t> positions);
[[nodiscard]] std::vector<uint64_t> DecodePositions(std::string_view bytes);

// Returns the encoded positions that the appends among `items` have got when they were prepared.
// `prepared` has the items of that intent, in which the appends have become puts.
[[nodiscard]] std::string PreparedPositions(std::span<const KeyWrite> items,
                                            std::span<const KeyWrite> prepared);

}  // namespace kvd::partition
