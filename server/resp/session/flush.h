// FLUSHDB and FLUSHALL. A flush scans all keys and deletes them page by page, which takes long in a
// large cluster. A client that has given up on it may meanwhile write through another connection.
// So a flush first notes the log index of each partition. Once its client has left, it deletes only
// versions up to these indexes.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include "absl/functional/any_invocable.h"
#include "server/resp/codec/words.h"
#include "server/resp/session/backend.h"
#include "server/resp/session/task.h"

namespace kvd::resp {

[[nodiscard]] bool IsFlush(const Words& words);

// Gives a Task::Kind::kWalk its reply, and then calls `ended`, never within this call.
// REQUIRES: `client_has_left` stays valid until then.
void RunFlush(Task& task, Backend& backend, const bool& client_has_left,
              absl::AnyInvocable<void()> ended);

}  // namespace kvd::resp
