// Listening sockets for the ports of a node.
//
// Threading: thread-safe.
#pragma once

#include <sys/socket.h>

#include <cstdint>
#include <string>
#include <vector>

namespace kvd::machine {

// Returns a non-blocking socket for each address of `host` that can be bound. An empty host means
// all interfaces. The connections that they accept send without delay, and break when the other
// side has acknowledged nothing for ten seconds.
[[nodiscard]] std::vector<int> ListenOn(const std::string& host, uint16_t port);

// The port that the socket is bound to; 0 if there is none.
[[nodiscard]] uint16_t PortOf(int fd);

// The numeric host address, or an empty string if there is none.
[[nodiscard]] std::string HostOf(const sockaddr_storage& address, socklen_t size);

}  // namespace kvd::machine
