// The writes with which a round ends.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "server/node/core/operation.h"
#include "server/resp/codec/message.h"
#include "server/resp/tasks/backend.h"
#include "server/resp/tasks/task.h"

namespace kvd::resp {

// The cheapest command that has these items and range checks.
[[nodiscard]] node::Command CommandOf(std::vector<node::KeyWrite> items, node::Age reservation = {},
                                      std::vector<node::RangeCheck> ranges = {});

// Puts the messages into a new key. All such keys are in one partition, whose log orders them. This
// must be a transaction's first item, or the messages of a later transaction could overtake.
[[nodiscard]] node::KeyWrite ItemOfMessages(std::span<const Message> messages, Backend& backend);

// If all tasks are increments of one key, they need no read: the owner can add this sum.
[[nodiscard]] std::optional<int64_t> SumOfSteps(std::span<Task* const> tasks);

}  // namespace kvd::resp
