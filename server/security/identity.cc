#include "server/security/identity.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/hash.h"
#include "config/access_rules.h"
#include "config/units.h"

namespace kvd::security {
namespace {

Identity Parse(std::string_view uri, std::string_view prefix) {
  Identity out{.uri = std::string(uri)};
  if (!uri.starts_with(prefix)) return out;
  uri.remove_prefix(prefix.size());
  for (const auto& each : config::kRoles) {
    const bool fits = uri.starts_with(each.name) && uri.size() > each.name.size() + 1 &&
                      uri[each.name.size()] == '/';
    if (!fits) continue;
    out.role = each.value;
    out.name = uri.substr(each.name.size() + 1);
  }
  return out;
}

}  // namespace

Identity IdentityOf(const std::vector<std::string>& uris, std::string_view prefix) {
  for (const std::string& uri : uris) {
    Identity found = Parse(uri, prefix);
    if (found.role != IdentityRole::kNone) return found;
  }
  return uris.empty() ? Identity() : Identity{.uri = uris.front()};
}

Identity IdentityOfUser(const config::RespUser& user, std::string_view prefix) {
  Identity identity{user.role, user.name, config::UriOf(user, prefix)};
  identity.password = (Hash64(identity.uri) ^ Hash64(user.password_sha256)) | 1U;
  return identity;
}

std::string Describe(const Identity& identity) {
  if (identity.role == IdentityRole::kNone) return config::InQuotes(identity.uri);
  return fmt::format("{} {}", config::NameOf(config::kRoles, identity.role),
                     config::InQuotes(identity.name));
}

uint32_t DigestOf(const Identity& identity) {
  return std::max(Checksum32(identity.uri), 1U);
}

std::vector<std::string> NodesOf(const std::vector<std::string>& uris, std::string_view prefix) {
  std::vector<std::string> names;
  for (const std::string& uri : uris) {
    Identity found = Parse(uri, prefix);
    if (found.role == IdentityRole::kNode) names.push_back(std::move(found.name));
  }
  return names;
}

std::string NodeUri(std::string_view prefix, std::string_view name) {
  return fmt::format("{}node/{}", prefix, name);
}

}  // namespace kvd::security
