// Selects the clients that a rule of `auth:` applies to: one certificate URI or, with a trailing *,
// every URI with that prefix. A pattern without a trust domain, like * or spiffe://*, matches only
// identities of this cluster. To match clients of another domain, name the domain.
//
// Pure. Threading: values. The text of the pattern must outlive the object.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace kvd::config {

class IdentityPattern {
 public:
  explicit IdentityPattern(std::string_view text)
      : begin_(text.substr(0, text.size() - (text.ends_with('*') ? 1 : 0))),
        open_(text.ends_with('*')) {}

  // Whether `uri` matches. Set `of_cluster` if it names a node, admin or client of this cluster.
  [[nodiscard]] bool Fits(std::string_view uri, bool of_cluster) const;

  // Whether this matches all URIs that `other` does. The cluster's URIs begin with `uri_prefix`.
  [[nodiscard]] bool Covers(const IdentityPattern& other, std::string_view uri_prefix) const;

  // If the pattern can never match, returns the reason as the rest of a sentence that begins with
  // the pattern, such as "names no trust domain; ...". Otherwise returns nullopt.
  [[nodiscard]] std::optional<std::string> WhyNobody(std::string_view uri_prefix) const;

 private:
  [[nodiscard]] bool NamesDomain() const;

  // Whether the pattern matches some URI that begins with `prefix` and is longer.
  [[nodiscard]] bool Reaches(std::string_view prefix) const;
  [[nodiscard]] bool ReachesCluster(std::string_view uri_prefix) const;

  const std::string_view begin_;
  const bool open_;
};

}  // namespace kvd::config
