// Decides what a client may do. The first rule that fits both the client and the key decides. If
// there are rules and none fits, the operation is denied. Without rules clients read and write,
// admins do everything, and nodes nothing: they have a port of their own.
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

// What a client wants to do.
struct AccessRequest {
  std::string_view what;  // "put", "leave": what one may, or may not, do.

  // All of them are needed. Empty: any right will do, of any prefix.
  std::span<const config::Permission> needs;

  // nullopt: it is about no key, so a rule with a prefix does not fit.
  std::optional<std::string_view> key = std::nullopt;

  // Instead of `key`. The first rule that fits any key of the range decides, and it allows nothing
  // unless it fits all of them.
  const KeyRange* range = nullptr;
};

// What somebody may do, and which rule says so.
struct Rights {
  std::span<const config::Permission> allowed;
  std::optional<size_t> rule = std::nullopt;  // As the file counts, from 0; nullopt: none fits.
};

class Rules {
 public:
  // `uri_prefix`: of the cluster, for messages.
  Rules(std::vector<config::AuthRule> rules, std::string uri_prefix);

  // What decides about the request. Refers to this object.
  [[nodiscard]] Rights RightsFor(const Identity& who, const AccessRequest& request) const;

  // PERMISSION_DENIED, which names `who` and what the request needs, or UNAUTHENTICATED if the
  // certificate names nobody; nullopt: it may.
  [[nodiscard]] std::optional<Refusal> WhyNot(const Identity& who,
                                              const AccessRequest& request) const;

  // "auth.rules[2]"; "no rule fits" or "there are no rules" if none decided.
  [[nodiscard]] std::string Name(const Rights& rights) const;

 private:
  const std::vector<config::AuthRule> rules_;
  const std::string uri_prefix_;
};

}  // namespace kvd::security
