// The errors that many commands share. Programs learn from an error's text what a server is, so
// an error that Redis has too begins with Redis' words, and kvd's advice follows them.
//
// Pure. Threading: no shared state.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/refusal.h"
#include "common/status.h"
#include "server/resp/codec/reply.h"
#include "server/resp/codec/words.h"

namespace kvd::resp {

[[nodiscard]] Reply SyntaxError();
[[nodiscard]] Reply NotAnInteger();
[[nodiscard]] Reply NotAFloat();
[[nodiscard]] Reply BadBitOffset();
[[nodiscard]] Reply NoSuchKey();
[[nodiscard]] Reply WrongType();
[[nodiscard]] Reply WrongArity(std::string_view command);
[[nodiscard]] Reply ExecAborted(const std::string& why);
[[nodiscard]] Reply PatternTooLong();

// For a value that has the mark of a collection, and cannot be decoded.
[[nodiscard]] Reply InvalidCollection(std::string_view key, const Status& why);

// For a collection whose pages do not fit its root.
[[nodiscard]] Reply DamagedCollection(std::string_view key, std::string_view how);

// An error unless `word` is the number of one of so many `databases`.
[[nodiscard]] std::optional<Reply> RefuseDatabase(std::string_view word, uint32_t databases);

// For a flush that follows a refused SELECT.
[[nodiscard]] Reply WrongDatabase();

// For a command that needs ClusterFacts before the node has any.
[[nodiscard]] Refusal ClusterIsUnknown();

// Says what kvd lacks, if the command is one of Redis.
[[nodiscard]] Reply UnknownCommand(std::string_view name, bool is_in_multi = false);

// `arity` is as in Command.
[[nodiscard]] bool FitsArity(const Words& words, int arity);

// Nobody reads this reply, but it ends the task.
[[nodiscard]] Reply WalkCancelled();

// One of kvd's errors for the log, which must have no keys and values. Errors have them in quotes.
[[nodiscard]] std::string WithoutData(std::string_view error);

}  // namespace kvd::resp
