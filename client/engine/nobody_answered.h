// Builds the error of a call that reached no endpoint.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>

#include "client/error.h"

namespace kvd::client {

// Two reasons for a failed handshake. NobodyAnswered() looks for them to set the error's metadata.
inline constexpr char kPlaintext[] = "does not speak TLS; leave out --cacert, --cert and --key";
inline constexpr char kExpired[] = "has a certificate that has expired";

// Returns the error for a call that reached no endpoint. `whys` lists the failure of each endpoint
// ("127.0.0.1:7400 connection refused, ..."), and is empty after a timeout. `not_authenticated`
// says that some node could not authenticate this client.
[[nodiscard]] Error NobodyAnswered(std::string whys, bool not_authenticated);

}  // namespace kvd::client
