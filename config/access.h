// Who may do what: rules, users for Redis clients, and revocations. They come from the cluster file
// or are held by the cluster, as manual/access.md explains.
//
// Pure values.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "config/choices.h"

namespace kvd::config {

// An access rule. The first rule whose identity (identity_pattern.h) and key prefix match decides.
struct AuthRule {
  std::string identity;
  std::vector<Permission> allow;  // The permissions granted; empty: none.
  std::string prefix;             // The rule covers keys with this prefix; empty: every key.

  friend bool operator==(const AuthRule&, const AuthRule&) = default;
};

// A Redis client with this name and password has the identity PREFIX/ROLE/NAME.
struct RespUser {
  std::string name;
  std::string password_sha256;  // In lower-case hexadecimal digits.
  IdentityRole role = IdentityRole::kClient;

  friend bool operator==(const RespUser&, const RespUser&) = default;
};

// Begins the name of a certificate's public key. The SHA-256 of its SubjectPublicKeyInfo in DER
// follows, in lower-case hexadecimal digits.
inline constexpr std::string_view kKeyHashPrefix = "sha256:";

struct AccessPolicy {
  // Whether the cluster holds the rules and users. Otherwise those of each node's file decide.
  bool is_adopted = false;
  std::vector<AuthRule> rules = {};  // What none of them allows is denied.
  std::vector<RespUser> users = {};
  std::vector<std::string> revoked = {};  // Identities and keys that may do nothing.

  friend bool operator==(const AccessPolicy&, const AccessPolicy&) = default;
};

}  // namespace kvd::config
