#include "server/daemon/setup/access.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "common/bytes.h"
#include "config/node_settings.h"
#include "server/security/identity.h"
#include "server/security/rules.h"

namespace kvd::daemon {
namespace {

using config::Permission;
using security::Rights;

struct Row {
  std::string what;
  std::string allowed;
  std::string rule;
};

bool Has(const Rights& rights, Permission permission) {
  return std::ranges::find(rights.allowed, permission) != rights.allowed.end();
}

std::string AllowedOnKeys(const Rights& rights) {
  const bool reads = Has(rights, Permission::kRead);
  const bool writes = Has(rights, Permission::kWrite);
  if (reads) return writes ? "read and write" : "read";
  return writes ? "write" : "nothing";
}

std::string Table(const std::string& title, const std::vector<Row>& rows) {
  size_t width = 0;
  for (const Row& row : rows) width = std::max(width, row.what.size());
  std::string out = title + ":\n";
  for (const Row& row : rows) {
    out += fmt::format("  {:<{}}  {:<14}  {}\n", row.what, width, row.allowed, row.rule);
  }
  return out;
}

}  // namespace

std::string DescribeAccess(const config::ClusterFile& file, const std::string& identity,
                           const std::optional<std::string>& key) {
  if (file.tls.mode != config::TlsMode::kMutual) {
    return fmt::format("tls.mode is {}: whoever reaches the port may do everything\n",
                       config::NameOf(config::kTlsModes, file.tls.mode));
  }
  const std::string prefix = config::UriPrefixOf(file);
  const bool is_uri = identity.find(':') != std::string::npos;
  const auto who = security::IdentityOf({is_uri ? identity : prefix + identity}, prefix);
  const security::Rules rules(file.auth.rules, prefix);
  std::vector<Row> rows;
  const auto add_keys = [&](const std::string& like, std::string what) {
    const Rights rights = rules.RightsFor(who, {"", security::kNeedsRead, like});
    rows.push_back({std::move(what), AllowedOnKeys(rights), rules.Name(rights)});
  };
  if (key) {
    add_keys(*key, Quoted(*key));
    return Table(security::Describe(who), rows);
  }
  std::set<std::string> prefixes;
  for (const config::AuthRule& rule : file.auth.rules) prefixes.insert(rule.prefix);
  prefixes.erase("");
  for (const std::string& each : prefixes) add_keys(each, "keys that begin with " + Quoted(each));
  add_keys("", prefixes.empty() ? "all keys" : "all other keys");
  const Rights changes = rules.RightsFor(who, {"", security::kNeedsAdmin});
  const Rights looks = rules.RightsFor(who, {"", {}});
  const bool is_admin = Has(changes, Permission::kAdmin);
  rows.push_back({"the cluster",
                  is_admin                 ? "see and change"
                  : !looks.allowed.empty() ? "see"
                                           : "nothing",
                  rules.Name(is_admin ? changes : looks)});
  return Table(security::Describe(who), rows);
}

}  // namespace kvd::daemon
