// Diagnoses a failed handshake. gRPC reports only that the connection was closed, so this repeats
// the handshake with OpenSSL to find out what each side required.
//
// Threading: thread-safe; blocks until the deadline at most.
#pragma once

#include <optional>
#include <string>

#include "client/client.h"
#include "client/net/resolve.h"

namespace kvd::client {

struct Trouble {
  std::string why;  // Why the handshake failed. The caller prefixes the node's address.
  bool not_authenticated = false;  // The node requires a valid client certificate and got none.
};

// Finds out why the handshake with the gRPC target `target` failed. `host` is the name that the
// node's certificate must contain. `tls` names readable files; nullopt: the client uses plaintext.
[[nodiscard]] Trouble WhyNoHandshake(const std::string& target, const std::string& host,
                                     const std::optional<Tls>& tls, Deadline deadline);

// Whether `why` of a Trouble says only that the connection was closed.
[[nodiscard]] bool IsUnexplained(const std::string& why);

}  // namespace kvd::client
