// The commands that go through all keys, or all with a prefix: KEYS, SCAN, RANDOMKEY, DBSIZE,
// and those of flush.h. They are made of scans, and are not atomic.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "server/resp/session/backend.h"
#include "server/resp/session/cursors.h"
#include "server/resp/session/task.h"

namespace kvd::resp {

struct WalkCommand {
  std::string_view name;
  int arity = 0;  // As in Command.
};

[[nodiscard]] std::span<const WalkCommand> WalkCommands();

// Gives a Task::Kind::kWalk its reply, and then calls `ended`, never within this call.
// REQUIRES: it is no flush.
void RunWalk(Task& task, Backend& backend, Cursors& cursors, absl::AnyInvocable<void()> ended);

}  // namespace kvd::resp
