// Which client or node is at the other end of a connection, and what it may do. A certificate names
// its owner by a URI, PREFIX{node,admin,client}/NAME, where the prefix belongs to the cluster
// (identity.h). Rules say what clients may do (rules.h). This node's own certificate is validated
// before it is used (certificates.h).
//
// This module uses OpenSSL but opens no connections; server/rpc does.
//
// Pure. Threading: no shared state.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "config/access.h"
#include "config/choices.h"
#include "server/security/validity.h"

namespace kvd::security {

using config::IdentityRole;

// The SHA-256 of a certificate's SubjectPublicKeyInfo.
using KeyHash = std::array<uint8_t, 32>;

struct Identity {
  IdentityRole role = IdentityRole::kNone;  // kNone: not an identity of this cluster.
  std::string name = {};
  std::string uri = {};  // The URI from the certificate; empty if it has none.

  // How the client has proved its identity. At most one of them is not zero.
  KeyHash key = {};
  uint64_t password = 0;  // A digest of the user's entry.

  // The proof does not count.
  friend bool operator==(const Identity& a, const Identity& b) { return a.uri == b.uri; }
};

struct ClientCertificate {
  Identity identity;
  Validity validity;
};

// Returns the identity in the first URI of the form `prefix`ROLE/NAME. If there is none, returns
// the first URI with the role kNone.
[[nodiscard]] Identity IdentityOf(const std::vector<std::string>& uris, std::string_view prefix);

// The identity of a Redis client that has given the password of `user`.
[[nodiscard]] Identity IdentityOfUser(const config::RespUser& user, std::string_view prefix);

// Names `identity` for messages, such as "client 'alice'". Without a role, quotes its URI.
[[nodiscard]] std::string Describe(const Identity& identity);

// A nonzero hash of the identity's URI. It is stored with each request id, to detect that another
// client uses the same id (partition/request_id.h).
[[nodiscard]] uint32_t DigestOf(const Identity& identity);

// The names of all nodes in a certificate's URIs. Several nodes may share one certificate.
[[nodiscard]] std::vector<std::string> NodesOf(const std::vector<std::string>& uris,
                                               std::string_view prefix);

// Returns the URI that identifies the node `name`, such as kvd://demo/node/n1.
[[nodiscard]] std::string NodeUri(std::string_view prefix, std::string_view name);

}  // namespace kvd::security
