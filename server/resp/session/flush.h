// FLUSHDB and FLUSHALL. A flush scans all keys and deletes them page by page, which takes long in a
// large cluster. A client that has given up on it may meanwhile write through another connection.
// So a flush first notes the log index of each partition. Once its client has left, it deletes only
// versions up to these indexes.
//
// The keys that a page has of one partition are deleted in one batch. A log of events that lost its
// counter but kept an event would refuse appends, so a counter is deleted after its events.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstdint>
#include <optional>

#include "absl/functional/any_invocable.h"
#include "server/resp/tasks/backend.h"
#include "server/resp/tasks/task.h"

namespace kvd::resp {

// Gives the task its reply, and then calls `ended`. Without `database`, it flushes all.
void RunFlush(Task& task, std::optional<uint32_t> database, Backend& backend,
              absl::AnyInvocable<void()> ended);

}  // namespace kvd::resp
