// Gives the result of a round to its tasks and to the log. Nothing of a pass is seen before that.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "common/refusal.h"
#include "server/resp/notes/pop_notes.h"
#include "server/resp/rounds/pass.h"
#include "server/resp/tasks/backend.h"

namespace kvd::resp {

[[nodiscard]] PopNotes::Moves MovesOf(const Pass& pass);

// Gives the task its reply, or tells it how to run again. Its attempt began at `tried_at`.
void DeliverOutcome(Pass::Outcome outcome, Instant tried_at);

void LogEffects(const Workspace::Effects& effects, Backend& backend);

// Answers the tasks with an error, or tells them to run alone if one of them may be the cause.
// A lone read that is too large is told to run as a LongReply. The waiters that `pass` has served
// are answered only if the outcome is unknown.
void DeliverRefusal(Refusal refusal, std::span<Task* const> tasks,
                    std::span<const Waiters::Line> lines, const Pass* pass);

// Judges the declared keys of the tasks again, since rights may have changed while they waited.
// Returns the revision of the rules, or 0 if no task needs rights. nullopt: some tasks have got an
// error as their reply, as those do that are withdrawn.
[[nodiscard]] std::optional<uint32_t> JudgeAgain(std::span<Task* const> tasks, Backend& backend);

}  // namespace kvd::resp
