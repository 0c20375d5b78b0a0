#include "config/facts.h"

#include <fmt/format.h>

#include <map>
#include <utility>

#include "config/schema.h"
#include "config/section.h"

namespace kvd::config {
namespace {

// Leaves out the lists of nodes, rules and users.
template <typename T>
std::vector<Fact> OwnFacts(const T& settings, ReadKeys<T> read) {
  const std::vector<KnownKey> keys = KeysOf(settings, read);
  const std::vector<KnownKey> defaults = KeysOf(T(), read);
  std::vector<Fact> out;
  for (size_t i = 0; i < keys.size(); ++i) {
    const KnownKey& key = keys[i];
    if (!key.value || key.path.find("[]") != std::string::npos) continue;
    if (!key.hides_default || key.value != defaults[i].value) out.push_back({key.path, *key.value});
  }
  return out;
}

void Append(std::vector<Fact>& out, const std::string& prefix, std::vector<Fact> facts) {
  for (Fact& each : facts) out.push_back({prefix + each.key, std::move(each.value)});
}

}  // namespace

std::vector<Fact> FactsOf(const NodeEntry& node) {
  return OwnFacts(node, ReadNode);
}

std::vector<Fact> FactsOf(const AuthRule& rule) {
  return OwnFacts(rule, ReadRule);
}

std::vector<Fact> FactsOf(const RespUser& user) {
  return OwnFacts(user, ReadUser);
}

std::vector<Fact> Facts(const ClusterFile& file) {
  std::vector<Fact> out = OwnFacts(file, ReadClusterFile);
  for (const NodeEntry& node : file.nodes) {
    Append(out, fmt::format("nodes.{}.", node.name), FactsOf(node));
  }
  for (size_t i = 0; i < file.auth.rules.size(); ++i) {
    Append(out, fmt::format("auth.rules[{}].", i), FactsOf(file.auth.rules[i]));
  }
  for (size_t i = 0; i < file.resp.users.size(); ++i) {
    Append(out, fmt::format("resp.users[{}].", i), FactsOf(file.resp.users[i]));
  }
  return out;
}

std::vector<SettingChange> Compare(const ClusterFile& before, const ClusterFile& after) {
  constexpr std::string_view kNotGiven = "not given";
  std::map<std::string, SettingChange> changes;
  for (Fact& each : Facts(before)) {
    changes[each.key] = {each.key, std::move(each.value), std::string(kNotGiven)};
  }
  for (Fact& each : Facts(after)) {
    const auto it =
        changes.try_emplace(each.key, SettingChange{each.key, std::string(kNotGiven), ""}).first;
    it->second.after = std::move(each.value);
  }
  std::vector<SettingChange> out;
  for (auto& [key, change] : changes) {
    if (change.before != change.after) out.push_back(std::move(change));
  }
  return out;
}

}  // namespace kvd::config
