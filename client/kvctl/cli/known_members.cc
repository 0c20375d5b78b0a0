#include "client/kvctl/cli/known_members.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "config/host_port.h"

namespace kvd::kvctl {
namespace {

bool HasAddress(const std::vector<std::string>& addresses, const std::string& address) {
  return std::ranges::find(addresses, address) != addresses.end();
}

// A client refuses to open if one of its endpoints fails this test.
bool MayDialMember(const client::Options& options, const std::string& address) {
  const auto at = config::HostPort::Parse(address);
  return at.ok() && at->port != 0 && (options.tls || options.insecure || at->is_loopback());
}

// Returns the member's address that `endpoint` stands for, or nullopt.
std::optional<std::string> MemberAddressOf(const std::string& endpoint,
                                           const std::vector<std::string>& members,
                                           EndpointAliases aliases) {
  if (HasAddress(members, endpoint)) return endpoint;
  for (const std::string& alias : aliases(endpoint)) {
    if (HasAddress(members, alias)) return alias;
  }
  return std::nullopt;
}

// Reads a field without the exceptions of the JSON library. Returns false if it has another type.
bool ReadMembersField(const nlohmann::json& field, std::string& text) {
  if (field.is_string()) text = field.get<std::string>();
  return field.is_string();
}

bool ReadMembersField(const nlohmann::json& field, std::vector<std::string>& texts) {
  return field.is_array() && std::ranges::all_of(field, [&](const nlohmann::json& each) {
           return ReadMembersField(each, texts.emplace_back());
         });
}

bool ReadMembersField(const nlohmann::json& field, std::map<std::string, std::string>& texts) {
  if (!field.is_object()) return false;
  bool is_valid = true;
  for (const auto& [key, value] : field.items()) is_valid &= ReadMembersField(value, texts[key]);
  return is_valid;
}

}  // namespace

KnownMembers LearnMembers(KnownMembers known, const client::ClusterStatus& status,
                          EndpointAliases aliases) {
  const Uuid id = status.cluster_id.value_or(Uuid{});
  if (id != known.nodes.cluster_id) known.address_of.clear();
  known.nodes = {.cluster = status.cluster, .cluster_id = id};
  known.names.clear();
  std::vector<std::string>& members = known.nodes.addresses;
  for (const client::NodeStatus& node : status.nodes) {
    known.names.push_back(node.name);
    if (!HasAddress(members, node.address)) members.push_back(node.address);
  }
  for (const std::string& endpoint : known.endpoints) {
    const auto before = known.address_of.find(endpoint);
    if (before != known.address_of.end() && HasAddress(members, before->second)) continue;
    if (auto address = MemberAddressOf(endpoint, members, aliases)) {
      known.address_of[endpoint] = *std::move(address);
    }
  }
  return known;
}

KnownMembers WithoutRepointedNames(KnownMembers known, EndpointAliases aliases) {
  std::erase_if(known.address_of, [&](const auto& entry) {
    const auto& [endpoint, address] = entry;
    if (endpoint == address || HasAddress(known.nodes.addresses, address)) return false;
    const std::vector<std::string> found = aliases(endpoint);
    const auto is_resolved = [&](const std::string& alias) { return alias != entry.first; };
    return std::ranges::any_of(found, is_resolved) && !HasAddress(found, address);
  });
  return known;
}

client::Options WithKnownMembers(client::Options options, const KnownMembers& known) {
  if (known.address_of.empty()) return options;
  std::vector<std::string> further = known.nodes.addresses;
  std::vector<std::string> current;
  std::vector<std::string> former;
  for (const std::string& endpoint : options.endpoints) {
    const auto address = known.address_of.find(endpoint);
    const bool is_of_node = address != known.address_of.end();
    const bool has_left = is_of_node && !HasAddress(known.nodes.addresses, address->second);
    (has_left ? former : current).push_back(endpoint);
    if (is_of_node) std::erase(further, address->second);
  }
  std::erase_if(further, [&](const std::string& each) { return !MayDialMember(options, each); });
  if (further.empty() && (former.empty() || current.empty())) return options;
  if (current.empty()) {
    current = std::exchange(further, {});
    options.cluster_id = known.nodes.cluster_id;
  }
  further.insert(further.end(), former.begin(), former.end());
  options.endpoints = std::move(current);
  options.learned = {known.nodes.cluster, known.nodes.cluster_id, std::move(further)};
  return options;
}

std::string KnownMembersJson(const KnownMembers& known) {
  const nlohmann::ordered_json object = {
      {"endpoints", known.endpoints},       {"address_of", known.address_of},
      {"cluster", known.nodes.cluster},     {"cluster_id", known.nodes.cluster_id.ToString()},
      {"addresses", known.nodes.addresses}, {"names", known.names}};
  return object.dump(2, ' ', false, nlohmann::ordered_json::error_handler_t::replace) + "\n";
}

std::optional<KnownMembers> ParseKnownMembers(std::string_view text) {
  const auto object = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  const auto read = [&](const char* name, auto& into) {
    return object.contains(name) && ReadMembersField(object[name], into);
  };
  KnownMembers known;
  std::string id_text;
  const bool is_whole = read("endpoints", known.endpoints) &&
                        read("address_of", known.address_of) &&
                        read("cluster", known.nodes.cluster) && read("cluster_id", id_text) &&
                        read("addresses", known.nodes.addresses) && read("names", known.names);
  const auto id = Uuid::Parse(id_text);
  if (!is_whole || !id) return std::nullopt;
  known.nodes.cluster_id = *id;
  return known;
}

}  // namespace kvd::kvctl
