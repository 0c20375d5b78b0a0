// The errors that many commands share. Clients recognize some of them by their first words.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>
#include <string_view>

#include "server/resp/codec/reply.h"
#include "server/resp/codec/words.h"

namespace kvd::resp {

[[nodiscard]] Reply SyntaxError();
[[nodiscard]] Reply NotAnInteger();
[[nodiscard]] Reply WrongArity(std::string_view command);
[[nodiscard]] Reply ExecAborted(const std::string& why);
[[nodiscard]] Reply PatternTooLong();

// For a flush that follows a refused SELECT.
[[nodiscard]] Reply WrongDatabase();

// Says what kvd lacks, if the command is one of Redis.
[[nodiscard]] Reply UnknownCommand(std::string_view name, bool is_in_multi = false);

// `arity` is as in Command.
[[nodiscard]] bool FitsArity(const Words& words, int arity);

}  // namespace kvd::resp
