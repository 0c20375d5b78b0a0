// Decides what a client may do, from this node's cluster file and the policy that the cluster
// holds. A revoked client may do nothing. Otherwise the first rule that matches both the client and
// the key applies, as config::RightsOnKey() describes. If none matches, the operation is denied.
// If the file decides and has no rules, admins may do everything, clients what ClientDefault says,
// and nodes nothing, because they use the peer port.
//
// Pure. Threading: immutable.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/key_range.h"
#include "common/refusal.h"
#include "config/cluster_file.h"
#include "server/security/identity.h"

namespace kvd::security {

// The usual values of AccessRequest::needs.
inline constexpr std::array kNeedsRead = {config::Permission::kRead};
inline constexpr std::array kNeedsWrite = {config::Permission::kWrite};
inline constexpr std::array kNeedsAdmin = {config::Permission::kAdmin};

struct AccessRequest {
  std::string_view what;  // The operation's name for messages: "put", "leave".

  // The client needs all of these permissions. If the list is empty, it needs only some permission,
  // for any key prefix.
  std::span<const config::Permission> needs;

  // nullopt: the request has no key, so rules with a prefix do not match.
  std::optional<std::string_view> key = std::nullopt;

  // Set instead of `key` if the request is for a range of keys. One rule must allow it on the
  // whole range, and no earlier rule may deny it on a part.
  const KeyRange* range = nullptr;
};

// The permissions that apply to a request, and the rule that grants them.
struct Rights {
  std::span<const config::Permission> allowed;
  std::optional<size_t> rule = std::nullopt;  // Index among the rules; nullopt: none matches.
  bool is_revoked = false;
  bool is_split = false;  // The request is for a range, and the rule matches only a part of it.
};

// What a client may do while there are no rules.
enum class ClientDefault : uint8_t {
  kNothing,
  kAllKeys,  // The cluster was founded without Feature::kGrantsOnly, or has no mutual TLS.
  kUnknown,  // The node does not know its cluster yet. Clients are told to try again.
};

// What a node's cluster file says about access.
struct FileAccess {
  config::AuthSettings auth = {};
  std::vector<config::RespUser> users = {};
  std::string uri_prefix = {};

  [[nodiscard]] bool has_rules_or_users() const { return !auth.rules.empty() || !users.empty(); }
};

class Rules {
 public:
  // `revision` is that of `held`, or 0 if clients need no certificate.
  explicit Rules(FileAccess file, config::AccessPolicy held = {}, uint32_t revision = 0,
                 ClientDefault client_default = ClientDefault::kNothing);

  // Only the rules of a file.
  Rules(std::vector<config::AuthRule> rules, std::string uri_prefix);

  // Returns the permissions of `who` for `request`. The result must not outlive this object.
  [[nodiscard]] Rights RightsFor(const Identity& who, const AccessRequest& request) const;

  // Returns nullopt if the request is allowed. Otherwise UNAUTHENTICATED if `who` has no role in
  // this cluster and no rule matches, NODE_JOINING if the answer depends on a cluster that the node
  // does not know yet, or else PERMISSION_DENIED with the required permissions.
  [[nodiscard]] std::optional<Refusal> WhyNot(const Identity& who,
                                              const AccessRequest& request) const;

  // Returns NODE_JOINING if the node does not know its cluster, so that policy() may be wrong.
  [[nodiscard]] std::optional<Refusal> WhyUnknown() const;

  // Whether there is a key that `who` may write.
  [[nodiscard]] bool MayWriteAnyKey(const Identity& who) const;

  [[nodiscard]] bool IsRevoked(const Identity& who) const {
    return IsProofRevoked(who) || revoked_uris_.contains(who.uri);
  }

  // Names the rule that decided `rights`, such as "auth.rules[2]", or says that no rule did.
  [[nodiscard]] std::string Name(const Rights& rights) const;

  // The rules and users in effect, and the cluster's revocations. The rights of a file without
  // rules are spelled out.
  [[nodiscard]] const config::AccessPolicy& policy() const { return policy_; }
  [[nodiscard]] const FileAccess& file() const { return file_; }
  [[nodiscard]] uint32_t revision() const { return revision_; }
  [[nodiscard]] ClientDefault client_default() const { return client_default_; }

 private:
  void Revoke(const std::string& name);
  [[nodiscard]] bool IsProofRevoked(const Identity& who) const;
  [[nodiscard]] bool IsEmergency(const Identity& who, const AccessRequest& request) const;
  [[nodiscard]] Rights RightsOnKey(const Identity& who, std::string_view key) const;
  [[nodiscard]] Rights RightsOnRange(const Identity& who, const AccessRequest& request) const;
  [[nodiscard]] std::optional<Rights> DenialInOtherDatabases(const Identity& who,
                                                             const AccessRequest& request) const;
  [[nodiscard]] std::string AdviceFor(const Identity& who, const AccessRequest& request,
                                      const Rights& rights) const;
  [[nodiscard]] bool goes_by_role() const {
    return !policy_.is_adopted && file_.auth.rules.empty();
  }

  FileAccess file_;
  config::AccessPolicy policy_;
  uint32_t revision_;
  ClientDefault client_default_;
  std::set<std::string> revoked_uris_;
  std::set<KeyHash> revoked_keys_;
  std::set<uint64_t> passwords_;  // Identity::password of all users.
};

}  // namespace kvd::security
