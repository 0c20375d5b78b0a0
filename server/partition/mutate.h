// What each mutation does to the keys of a partition: conditions, values, expiry times.
//
// Pure but for reading the store. Threading: confined to the thread that applies.
#pragma once

#include <optional>
#include <span>
#include "common/status.h"
#include "common/types.h"
#include "server/partition/key_space.h"
#include "server/partition/operation.h"
#include "server/partition/outcome.h"

namespace kvd::partition {

// Executes `mutation`, from the log entry at `index`, on `keys`. Moves the written keys and values
// out of `mutation`; if a condition fails, `mutation` keeps its keys.
// REQUIRES: its appends are expanded, see append_expansion.h.
[[nodiscard]] StatusOr<Decision> Mutate(Mutation& mutation, Index index, KeySpace& keys);

// Whether the outcome of `write` depends on what is stored. That of a plain put does not.
[[nodiscard]] bool ReadsItsKey(const KeyWrite& write);

// Returns why the batch must be rejected, or nullopt. It is rejected if a condition fails, or if
// its touches (changes of expiry time, which rewrite the whole value) would rewrite too many bytes.
[[nodiscard]] StatusOr<std::optional<Decision>> WhyNotWrite(const Mutation& batch,
                                                            const KeySpace& keys);

// Performs the items of an intent. Their conditions are not tested again, and a stored key counts
// as present even if its expiry time has passed under the lock.
[[nodiscard]] Status WritePrepared(std::span<const KeyWrite> items, Index index, KeySpace& keys);

// What WritePrepared() would store for one item that writes, at the partition's time `time`. The
// result of an edit lacks its parts, see reads/parts_view.h.
[[nodiscard]] std::optional<storage::StoredValue> ValueAfter(
    const KeyWrite& item, std::optional<storage::StoredValue> stored, Index index, UnixMillis time);

}  // namespace kvd::partition
