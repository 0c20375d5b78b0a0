// How many connections a process may have. Each one takes a file descriptor, and the log and the
// data must always be able to open their files.
//
// Threading: thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "server/rpc/transport/refusals.h"

namespace kvd::rpc {

[[nodiscard]] uint64_t FilesAllowed();

// The connection limit of a port: half of `files` for clients, a quarter for nodes.
[[nodiscard]] uint32_t ConnectionsWithin(uint64_t files, Refusals::Port port);

// Instructions for an operator on raising the limit on open files to `files`.
[[nodiscard]] std::string HowToAllow(uint64_t files);

// Returns a warning with advice if `files` is too low for `requested` client connections.
[[nodiscard]] std::optional<std::string> WhatDoesNotFit(uint32_t requested, uint64_t files);

}  // namespace kvd::rpc
