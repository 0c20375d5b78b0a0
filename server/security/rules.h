// Decides what a client may do. The first rule that matches both the client and the key applies. If
// there are rules and none matches, the operation is denied. Without rules, clients may read and
// write, admins may do everything, and nodes nothing, because they use the peer port.
//
// Pure. Threading: immutable.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/key_range.h"
#include "common/refusal.h"
#include "config/cluster_file.h"
#include "server/security/identity.h"

namespace kvd::security {

struct AccessRequest {
  std::string_view what;  // The operation's name for messages: "put", "leave".

  // The client needs all of these permissions. If the list is empty, it needs only some permission,
  // for any key prefix.
  std::span<const config::Permission> needs;

  // nullopt: the request has no key, so rules with a prefix do not match.
  std::optional<std::string_view> key = std::nullopt;

  // Set instead of `key` if the request is for a range of keys. The first rule that matches any key
  // in the range decides. If that rule does not match the whole range, the request is denied.
  const KeyRange* range = nullptr;
};

// The permissions that apply to a request, and the rule that grants them.
struct Rights {
  std::span<const config::Permission> allowed;
  std::optional<size_t> rule = std::nullopt;  // Index in auth.rules; nullopt: no rule matches.
};

class Rules {
 public:
  // `uri_prefix` is the prefix of the cluster's identities, used in messages.
  Rules(std::vector<config::AuthRule> rules, std::string uri_prefix);

  // Returns the permissions of `who` for `request`. The result must not outlive this object.
  [[nodiscard]] Rights RightsFor(const Identity& who, const AccessRequest& request) const;

  // Returns nullopt if the request is allowed. Otherwise UNAUTHENTICATED if `who` has no role in
  // this cluster and no rule matches, or else PERMISSION_DENIED with the required permissions.
  [[nodiscard]] std::optional<Refusal> WhyNot(const Identity& who,
                                              const AccessRequest& request) const;

  // Names the rule that decided `rights`, such as "auth.rules[2]", or says that no rule did.
  [[nodiscard]] std::string Name(const Rights& rights) const;

 private:
  const std::vector<config::AuthRule> rules_;
  const std::string uri_prefix_;
};

}  // namespace kvd::security
