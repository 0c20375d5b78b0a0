#include "server/daemon/setup/access.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "common/bytes.h"
#include "common/reserved_keys.h"
#include "config/access_rules.h"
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

// Adds rows for the Redis databases in which a rule for database 0 limits the rights on `prefix`.
void AddLimitedDatabases(const security::Rules& rules, const security::Identity& who,
                         const std::string& prefix, std::vector<Row>& rows) {
  std::vector<Row> limited;
  for (uint32_t database = 1; database < kMaxDatabases; ++database) {
    const std::string key = KeyInDatabase(database, prefix);
    const Rights rights = rules.RightsFor(who, {"", security::kNeedsRead, key});
    if (!rights.rule || !config::IsForDatabaseZero(rules.policy().rules[*rights.rule])) continue;
    limited.push_back({fmt::format("{} in database {}", Quoted(prefix), database),
                       AllowedOnKeys(rights), rules.Name(rights)});
  }
  const auto is_like_first = [&](const Row& row) {
    return row.allowed == limited.front().allowed && row.rule == limited.front().rule;
  };
  if (limited.size() == kMaxDatabases - 1 && std::ranges::all_of(limited, is_like_first)) {
    limited.resize(1);
    limited.front().what = Quoted(prefix) + " in other databases";
  }
  rows.insert(rows.end(), limited.begin(), limited.end());
}

}  // namespace

std::string DescribeWhatFileOmits(const config::ClusterFile& file) {
  if (file.tls.mode != config::TlsMode::kMutual) return "";
  return fmt::format(
      "This is what the file allows{}. For the rules and revocations that a running cluster "
      "enforces, see kvctl access show.\n",
      file.auth.rules.empty() ? " in a new cluster. In one that was founded before kvd 0.14, a "
                                "client without a rule may read and write all keys"
                              : "");
}

std::string DescribeAccess(const config::ClusterFile& file, const std::string& identity,
                           const std::optional<std::string>& key) {
  if (file.tls.mode != config::TlsMode::kMutual) {
    return fmt::format("tls.mode is {}: whoever reaches the port may do everything\n",
                       config::NameOf(config::kTlsModes, file.tls.mode));
  }
  const std::string prefix = config::UriPrefixOf(file);
  const bool is_uri = identity.find(':') != std::string::npos;
  const auto who = security::IdentityOf({is_uri ? identity : prefix + identity}, prefix);
  const security::Rules rules(security::FileAccess{.auth = file.auth, .uri_prefix = prefix});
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
  for (const config::AuthRule& rule : file.auth.rules) {
    if (config::IsForDatabaseZero(rule) && prefixes.erase(rule.prefix) > 0)
      AddLimitedDatabases(rules, who, rule.prefix, rows);
  }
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
