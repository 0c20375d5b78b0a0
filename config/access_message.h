// Converts an access policy from and to kvd.v1.AccessPolicy, for both clients and nodes. The
// message is a template argument, because this module does not depend on the protocol.
//
// Pure. Threading: no shared state.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "config/access.h"

namespace kvd::config {

template <typename Message>
void PolicyToMessage(const AccessPolicy& in, Message& out) {
  out.set_adopted(in.is_adopted);
  for (const AuthRule& rule : in.rules) {
    auto& written = *out.add_rules();
    written.set_identity(rule.identity);
    written.set_prefix(rule.prefix);
    for (const Permission right : rule.allow) {
      written.add_allow(std::string(NameOf(kPermissions, right)));
    }
  }
  for (const RespUser& user : in.users) {
    auto& written = *out.add_users();
    written.set_name(user.name);
    written.set_password_sha256(user.password_sha256);
    written.set_admin(user.role == IdentityRole::kAdmin);
  }
  for (const std::string& name : in.revoked) out.add_revoked(name);
}

// nullopt if a rule has a right that this release does not know.
template <typename Message>
[[nodiscard]] std::optional<AccessPolicy> PolicyFromMessage(const Message& in) {
  AccessPolicy out{.is_adopted = in.adopted(),
                   .revoked = {in.revoked().begin(), in.revoked().end()}};
  for (const auto& rule : in.rules()) {
    AuthRule read{rule.identity(), {}, rule.prefix()};
    for (const std::string& name : rule.allow()) {
      const auto right = ByName(kPermissions, name);
      if (!right) return std::nullopt;
      read.allow.push_back(*right);
    }
    out.rules.push_back(std::move(read));
  }
  for (const auto& user : in.users()) {
    out.users.push_back({user.name(), user.password_sha256(),
                         user.admin() ? IdentityRole::kAdmin : IdentityRole::kClient});
  }
  return out;
}

}  // namespace kvd::config
