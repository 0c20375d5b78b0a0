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

// How many files this process may have open at present (RLIMIT_NOFILE).
[[nodiscard]] uint64_t FilesAllowed();

// The most connections at a port: half of the files for clients, a quarter for nodes.
[[nodiscard]] uint32_t ConnectionsWithin(uint64_t files, Refusals::Port port);

// What an operator does to let a process open so many files.
[[nodiscard]] std::string HowToAllow(uint64_t files);

// If `files` are too few for so many connections of clients: how many fit, and what to do.
[[nodiscard]] std::optional<std::string> WhatDoesNotFit(uint32_t requested, uint64_t files);

}  // namespace kvd::rpc
