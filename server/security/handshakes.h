// Finds out why TLS handshakes fail, which gRPC does not report. OpenSSL calls a function for every
// context and every connection that is made in the process, and another one for every message.
//
// Threading: thread-safe. The functions that are given are called on any thread.
#pragma once

#include <functional>
#include <string>

namespace kvd::security {

using OnHandshakeFailed = std::function<void(const std::string& why)>;

// Connections can be followed if their context is made after this call. Repeating is a no-op.
void EnableFollowingHandshakes();

// `on_failed` hears if the handshake of the next connection that this thread makes fails at this
// end, the server's. An empty function: nobody.
void FollowNextHandshake(OnHandshakeFailed on_failed);

}  // namespace kvd::security
