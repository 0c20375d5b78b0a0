#include "client/kvctl/access/render_access.h"

#include <fmt/format.h>

#include <map>
#include <nlohmann/json.hpp>
#include <string_view>
#include <vector>

#include "client/kvctl/term/escape.h"
#include "client/kvctl/term/layout.h"
#include "config/access_rules.h"
#include "config/identity_pattern.h"

namespace kvd::kvctl {
namespace {

// By their numbers, which count from 1.
std::map<size_t, config::AuthRule> RulesAbout(const client::NodeAccess& access,
                                              const std::string& only) {
  std::map<size_t, config::AuthRule> rules;
  size_t number = 0;
  for (const config::AuthRule& rule : access.policy.rules) {
    ++number;
    const config::IdentityPattern pattern(rule.identity);
    if (only.empty() || pattern.Covers(config::IdentityPattern(only), access.uri_prefix))
      rules.emplace(number, rule);
  }
  return rules;
}

// How many passwords each user has.
std::map<std::string, size_t> UsersAbout(const client::NodeAccess& access,
                                         const std::string& only) {
  std::map<std::string, size_t> users;
  for (const config::RespUser& user : access.policy.users) {
    const std::string uri = config::UriOf(user, access.uri_prefix);
    if (only.empty() || uri == only) ++users[Visible(uri)];
  }
  return users;
}

// A key may be anybody's.
std::vector<std::string> RevokedAbout(const std::vector<std::string>& all,
                                      const std::string& only) {
  std::vector<std::string> names;
  for (const std::string& name : all) {
    if (only.empty() || name == only || name.starts_with(config::kKeyHashPrefix))
      names.push_back(Visible(name));
  }
  return names;
}

std::string RulesTable(const std::map<size_t, config::AuthRule>& rules, bool colour) {
  if (rules.empty()) return "no rule fits\n";
  Table table;
  table.AddColumns({"RULE"}, Table::Align::kRight);
  table.AddColumns({"IDENTITY", "RIGHTS", "KEYS"});
  for (const auto& [number, rule] : rules) {
    table.AddRow({{std::to_string(number)},
                  {Visible(rule.identity)},
                  {config::RightsText(rule.allow)},
                  {rule.prefix.empty() ? "all" : KeyOnTerminal(rule.prefix) + "*"}});
  }
  return table.Render(colour);
}

std::string HeadedList(std::string_view heading, const std::vector<std::string>& lines) {
  if (lines.empty()) return "";
  std::string out = fmt::format("\n{}:\n", heading);
  for (const std::string& line : lines) out += fmt::format("  {}\n", line);
  return out;
}

}  // namespace

std::string AccessText(const client::NodeAccess& access, const std::string& only, bool colour) {
  const std::string node = Visible(access.node);
  std::string out = fmt::format(
      "revision {} at {}   rules and users {}\n\n", access.revision, node,
      access.policy.is_adopted ? "are held by the cluster" : "come from its cluster file");
  out += RulesTable(RulesAbout(access, only), colour);
  std::vector<std::string> users;
  for (const auto& [uri, passwords] : UsersAbout(access, only)) {
    users.push_back(passwords == 1 ? uri : fmt::format("{} ({} passwords)", uri, passwords));
  }
  out += HeadedList("Redis users", users);
  out += HeadedList("revoked", RevokedAbout(access.policy.revoked, only));
  out += HeadedList("revoked by the file of " + node, RevokedAbout(access.revoked_by_file, only));
  if (access.emergency_admin.empty()) return out;
  return out + HeadedList("emergency admin at " + node, {Visible(access.emergency_admin)});
}

std::string AccessJson(const client::NodeAccess& access, const std::string& only) {
  nlohmann::ordered_json out = {{"revision", access.revision},
                                {"node", Visible(access.node)},
                                {"adopted", access.policy.is_adopted},
                                {"rules", nlohmann::ordered_json::array()},
                                {"users", nlohmann::ordered_json::array()},
                                {"revoked", RevokedAbout(access.policy.revoked, only)},
                                {"revoked_by_file", RevokedAbout(access.revoked_by_file, only)},
                                {"emergency_admin", Visible(access.emergency_admin)}};
  for (const auto& [number, rule] : RulesAbout(access, only)) {
    auto allow = nlohmann::ordered_json::array();
    for (const auto right : rule.allow)
      allow.push_back(config::NameOf(config::kPermissions, right));
    out["rules"].push_back({{"rule", number},
                            {"identity", Visible(rule.identity)},
                            {"allow", allow},
                            {"prefix", EscapedKey(rule.prefix)}});
  }
  for (const auto& [uri, passwords] : UsersAbout(access, only)) {
    out["users"].push_back({{"identity", uri}, {"passwords", passwords}});
  }
  return out.dump() + "\n";
}

}  // namespace kvd::kvctl
