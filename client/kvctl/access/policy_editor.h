// Makes the changes of `kvctl access` in a copy of the policy.
// Identities are given as typed: as a URI, or without the cluster's prefix, like client/billing.
//
// Pure. Threading: values.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/kvctl/cli/result.h"
#include "config/access.h"

namespace kvd::kvctl {

// Parses "read,write", or "none".
Result<std::vector<config::Permission>> ParseRights(std::string_view text);

// The URI, or pattern of URIs, that `typed` stands for. Fails if it can be nobody's.
Result<std::string> ParseIdentityPattern(const std::string& typed, const std::string& uri_prefix);

// Whether `policy` lets anybody but admins read or write a key that begins with `prefix`.
[[nodiscard]] bool MayAnyClientUse(const config::AccessPolicy& policy, const std::string& prefix,
                                   const std::string& uri_prefix);

class PolicyEditor {
 public:
  // `issued`: the identities that have a certificate, if those are known.
  PolicyEditor(config::AccessPolicy policy, std::string uri_prefix,
               std::vector<std::string> issued = {})
      : policy_(std::move(policy)),
        uri_prefix_(std::move(uri_prefix)),
        issued_(std::move(issued)) {}

  void Adopt() { policy_.is_adopted = true; }

  // Sets the rights on the rule's prefix. The rule goes before the first one that would hide it. A
  // client that had all keys only by the default rule loses the others. Where the certificates are
  // known, the name is checked as by Revoke().
  Result<> Grant(config::AuthRule rule, bool may_be_unlisted = false);

  // Removing a grant never adds a right. If the open default rule would take over, the client keeps
  // a rule with `none`. If another rule would give more, this fails. Removing a rule with `none`
  // lifts that denial, except where it keeps a client from the open default rule.
  Result<> Remove(const std::string& identity, const std::string& prefix);

  // `name`: an identity or the hash of a key. An identity that no rule, user or certificate names
  // is taken for a typing error, unless `may_be_unlisted`.
  Result<> Revoke(const std::string& name, bool may_be_unlisted);
  void RemarkOnPassword(const std::string& uri);  // For the owner of a revoked key.
  Result<> Unrevoke(const std::string& name);

  Result<> SetUser(const std::string& identity, std::string password_sha256, bool keeps_old);
  Result<> RemoveUser(const std::string& identity);

  // Replaces the rules and users. Revocations are only added, so that an old file revives nobody.
  // Fails if a rule cannot withhold a right that it is meant to. Other rules that Grant() would
  // refuse, or that never decide, are kept with a warning.
  Result<> Import(config::AccessPolicy imported);

  // Warns if a rule of the policy withholds a right that an earlier rule for another Redis database
  // gives on the same prefix. REQUIRES: Grant() has accepted `rule`, or it was imported.
  void WarnOfOpenDatabase(config::AuthRule rule);

  [[nodiscard]] const config::AccessPolicy& policy() const { return policy_; }
  [[nodiscard]] const std::string& uri_prefix() const { return uri_prefix_; }

  // Consequences that the admin may not expect.
  [[nodiscard]] const std::vector<std::string>& remarks() const { return remarks_; }

  // Rules that protect less than they seem to.
  [[nodiscard]] const std::vector<std::string>& warnings() const { return warnings_; }

 private:
  [[nodiscard]] std::vector<config::AuthRule>::iterator FindCover(const config::AuthRule& rule);
  void Place(const config::AuthRule& rule);
  void RemarkOnEarlierRules(const config::AuthRule& rule);
  [[nodiscard]] bool FallsToOpenRule(const std::string& uri);
  void ConfineIfByDefault(const std::string& uri);
  Result<std::string> ParseUnrevoked(const std::string& identity) const;
  void Warn(const config::AuthRule& rule, std::string_view why);
  void WarnOfIdleRule(const config::AuthRule& rule, const std::vector<std::string>& listed);
  [[nodiscard]] bool CanCheckName(const config::AuthRule& rule) const;
  [[nodiscard]] std::vector<std::string> ListedNames() const;
  Result<> CheckListed(const std::string& uri) const;
  [[nodiscard]] bool IsRevoked(const std::string& name) const;

  config::AccessPolicy policy_;
  std::string uri_prefix_;
  std::vector<std::string> issued_;
  std::vector<std::string> remarks_;
  std::vector<std::string> warnings_;
};

}  // namespace kvd::kvctl
