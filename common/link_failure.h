// Why a node does not reach another, as in kvd.v1.NodeStatus.silent_reason. Nodes report these
// texts and kvctl chooses its advice by them, so they never change.
//
// Threading: constants.
#pragma once

#include <string_view>

namespace kvd::link_failure {

// Nothing comes back: the machine is off, the process hangs, or packets are dropped.
inline constexpr std::string_view kSilent = "silent";

// Nothing listens at the peer address, or a firewall rejects the connection.
inline constexpr std::string_view kRefused = "connection refused";

// The peer's frames arrive, and say that those of this node do not.
inline constexpr std::string_view kNotHeard = "does not hear us";

// Releases before 0.12.0 report none of the following.
inline constexpr std::string_view kUnresolved = "name does not resolve";
inline constexpr std::string_view kNoRoute = "no route";  // This machine does not send the packets.
inline constexpr std::string_view kHandshake = "TLS handshake failed";
inline constexpr std::string_view kRejected = "link refused";  // By the process that listens there.

// The peer accepts connections, but does not open the link, which is its part.
inline constexpr std::string_view kNotDialled = "listens, but does not connect";

// As in kvd.v1.NodeLoad.stall_cause. The frames for that shard soon fill the node's links.
inline constexpr std::string_view kStuckShard = "one of its shards does not run";

}  // namespace kvd::link_failure
