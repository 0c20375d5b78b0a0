// Finds out why TLS handshakes fail, which gRPC does not report. It installs OpenSSL hooks that run
// for every new context and connection in the process, and for every TLS message. The hooks also
// switch off session resumption, for which gRPC has no option.
//
// Threading: thread-safe. Callbacks run on any thread.
#pragma once

#include <functional>
#include <string>

namespace kvd::security {

using OnHandshakeFailed = std::function<void(const std::string& why)>;

// Installs the hooks, which only affect TLS contexts created afterwards. Repeating is a no-op.
void EnableFollowingHandshakes();

// Calls `on_failed` if the server-side handshake of the next connection that this thread creates
// fails. An empty function cancels the request.
void FollowNextHandshake(OnHandshakeFailed on_failed);

}  // namespace kvd::security
