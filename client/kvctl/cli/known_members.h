// What kvctl knows of the members behind a saved list of endpoints, and how that changes where it
// connects. The list thus goes on working when all the nodes that it names have been replaced.
//
// The members are used only if an endpoint is, or once was, the address of a member. Other lists
// lead to a balancer or a tunnel, from which the members' own addresses may be out of reach.
//
// Pure. Threading: no shared state.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "client/client.h"

namespace kvd::kvctl {

struct KnownMembers {
  std::vector<std::string> endpoints{};  // As the user has saved them.

  // For each endpoint that has ever been a member's address, that address as the cluster writes it.
  std::map<std::string, std::string> address_of{};

  client::LearnedNodes nodes{};
  std::vector<std::string> names{};  // The names of the members.

  friend bool operator==(const KnownMembers&, const KnownMembers&) = default;
};

// Returns the other spellings of an endpoint, such as the IP addresses of its host name.
using EndpointAliases = absl::FunctionRef<std::vector<std::string>(const std::string& endpoint)>;

// Returns `known` with the members of `status`. REQUIRES: `status` has a cluster id.
[[nodiscard]] KnownMembers LearnMembers(KnownMembers known, const client::ClusterStatus& status,
                                        EndpointAliases aliases);

// Returns `known` without the endpoints whose node has left, and whose host name has been pointed
// elsewhere since. Whoever changed the name wants it to be followed, also to another cluster.
[[nodiscard]] KnownMembers WithoutRepointedNames(KnownMembers known, EndpointAliases aliases);

// Returns the options with which to connect. If the endpoints are exactly the members, nothing
// changes. Otherwise the further members are added as learned addresses, which a client uses only
// if they lead to the same cluster. An endpoint whose node has left is demoted to such an address,
// because it may belong to another cluster by now. If that leaves no endpoint, the members take
// their place, and the cluster's id is pinned.
[[nodiscard]] client::Options WithKnownMembers(client::Options options, const KnownMembers& known);

[[nodiscard]] std::string KnownMembersJson(const KnownMembers& known);
[[nodiscard]] std::optional<KnownMembers> ParseKnownMembers(std::string_view text);

}  // namespace kvd::kvctl
