#include "client/kvctl/health/node_texts.h"

#include <algorithm>
#include <array>

#include "common/link_failure.h"
#include "common/phrases.h"

namespace kvd::kvctl {
namespace {

using Proof = LinkFailure::Proof;

constexpr std::string_view kLetPacketsPass =
    "let packets pass from {from} to {address} and back: look at names, routes and firewalls";
constexpr std::string_view kSeeWhyNoLink =
    "see why {to} opens no link ({log}), and restart it if it hangs";

// The first also stands for any reason that a newer release adds.
constexpr auto kLinkFailures = std::to_array<LinkFailure>({
    {link_failure::kSilent, Proof::kNothing, 1, kLetPacketsPass},
    {link_failure::kNotHeard, Proof::kListener, 2, kLetPacketsPass, /*is_one_way=*/true},
    {link_failure::kRefused, Proof::kNothing, 2,
     "open {address} for {from} in the firewalls, and check that {to} listens there (peer_address, "
     "peer_listen)"},
    {link_failure::kUnresolved, Proof::kNoPath, 2,
     "make {host} resolve on {from} (getent hosts {host}), or correct the peer_address of {to}"},
    {link_failure::kNoRoute, Proof::kNoPath, 2,
     "let {from} send to {host}: look at the routes and the firewall there"},
    {link_failure::kHandshake, Proof::kListener, 2,
     "check certificate, tls.ca_file and clock on {from} and on {to}: kvctl cert show"},
    {link_failure::kRejected, Proof::kListener, 2, kSeeWhyNoLink},
    {link_failure::kNotDialled, Proof::kListener, 0, kSeeWhyNoLink},
});

}  // namespace

const LinkFailure& LinkFailureOf(std::string_view silent_reason) {
  const auto* const known = std::ranges::find(kLinkFailures, silent_reason, &LinkFailure::reason);
  return known != kLinkFailures.end() ? *known : kLinkFailures.front();
}

bool HasStuckShard(const Survey& survey, const client::NodeStatus& node) {
  if (!node.load || node.load->stall_cause != link_failure::kStuckShard) return false;
  return node.silent_reason == link_failure::kNotHeard ||
         PresenceOf(survey, node) == Presence::kRuns;
}

bool WaitsForDamagedNode(const client::Job& job, const std::string& node) {
  return job.state == client::JobState::kWaiting &&
         job.reason.starts_with(node + phrases::kIsDamaged);
}

bool SaysNothingCanChange(const client::Error& error) {
  return error.message.ends_with(phrases::kNothingCanChange);
}

std::string WithoutAddress(const std::string& message, const std::string& address) {
  const size_t at = message.find(address + " ");
  return at == std::string::npos ? message : message.substr(at + address.size() + 1);
}

}  // namespace kvd::kvctl
