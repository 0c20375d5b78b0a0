// Finds out why a node and a client cannot talk. gRPC reports only that a connection was closed. So
// the handshake is done once more, by hand, to see what each side required, and explained in words.
//
// Threading: thread-safe; blocks until the deadline at most.
#pragma once

#include <optional>
#include <string>

#include "client/client.h"
#include "client/error.h"
#include "client/net/resolve.h"

namespace kvd::client {

struct Trouble {
  std::string why;  // "127.0.0.1:7400 ...": without the address, in front of which it is put.
  bool not_authenticated = false;  // The node wants to know who we are, and does not.
};

// `target`: the address that answered, as gRPC takes it; `host`: as it was dialled, to be found in
// the node's certificate. `tls`: the files given, which can be read; nullopt: we speak plaintext.
[[nodiscard]] Trouble WhyNoHandshake(const std::string& target, const std::string& host,
                                     const std::optional<Tls>& tls, Deadline deadline);

// Of a call that could be sent to nobody. `whys`: "127.0.0.1:7400 connection refused, ..."; empty:
// time was over. `not_authenticated`: for some of them, as in Trouble.
[[nodiscard]] Error NobodyAnswered(std::string whys, bool not_authenticated);

}  // namespace kvd::client
