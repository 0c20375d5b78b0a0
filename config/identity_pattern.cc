#include "config/identity_pattern.h"

#include <fmt/format.h>

#include <algorithm>

#include "config/choices.h"

namespace kvd::config {
namespace {

// The scheme of the identities that kvd's own commands create, for any cluster.
constexpr std::string_view kOwnScheme = "kvd://";

}  // namespace

bool IdentityPattern::Fits(std::string_view uri, bool of_cluster) const {
  if (!open_) return uri == begin_;
  return uri.starts_with(begin_) && (of_cluster || NamesDomain());
}

bool IdentityPattern::Covers(const IdentityPattern& other, std::string_view uri_prefix) const {
  if (!open_) return !other.open_ && begin_ == other.begin_;
  if (!other.begin_.starts_with(begin_)) return false;
  const bool of_cluster =
      other.begin_.starts_with(kOwnScheme) || !other.NamesDomain() ||
      std::ranges::any_of(kRoles, [&](const auto& role) {
        return other.begin_.starts_with(fmt::format("{}{}/", uri_prefix, role.name));
      });
  return of_cluster || NamesDomain();
}

std::optional<std::string> IdentityPattern::WhyNobody(std::string_view uri_prefix) const {
  if (begin_.find('*') != std::string_view::npos) {
    return "has a * before its end, where it stands for itself";
  }
  if (ReachesCluster(uri_prefix)) return std::nullopt;
  if (begin_.starts_with(kOwnScheme) || begin_.find(':') == std::string_view::npos) {
    return fmt::format(
        "is nobody of this cluster, whose identities are {}{{node,admin,client}}/NAME", uri_prefix);
  }
  if (open_ && !NamesDomain()) {
    return "names no trust domain; write one, like spiffe://example.org/*";
  }
  return std::nullopt;
}

bool IdentityPattern::NamesDomain() const {
  const size_t scheme = begin_.find(':');
  return scheme != std::string_view::npos &&
         begin_.find_first_not_of('/', scheme + 1) != std::string_view::npos;
}

bool IdentityPattern::Reaches(std::string_view prefix) const {
  if (begin_.starts_with(prefix)) return open_ || begin_.size() > prefix.size();
  return open_ && prefix.starts_with(begin_);
}

bool IdentityPattern::ReachesCluster(std::string_view uri_prefix) const {
  return std::ranges::any_of(kRoles, [&](const auto& role) {
    return Reaches(fmt::format("{}{}/", uri_prefix, role.name));
  });
}

}  // namespace kvd::config
