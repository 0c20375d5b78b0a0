// Checks what depends on the time: certificates that expire soon, and the clocks of the nodes.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "client/kvctl/health/checks.h"

namespace kvd::kvctl {
namespace {

using ExpiringCertificates = client::Activity::ExpiringCertificates;

struct CertificateKind {
  std::vector<client::Activity::Certificate> ExpiringCertificates::*list;
  const char* owner;
  const char* meaning;
  const char* next;
};

constexpr std::array kCertificateKinds = {
    CertificateKind{&ExpiringCertificates::nodes, "node ",
                    "after that, neither clients nor other nodes can connect to such a node",
                    "kvctl cert issue node/NAME --config CLUSTER-FILE --renew"},
    CertificateKind{&ExpiringCertificates::authorities, "the authority ",
                    "after that, all certificates that it has issued are refused",
                    "change the authority as SECURITY.md says, and remove it from tls.ca_file"},
    CertificateKind{&ExpiringCertificates::clients, "", "after that, such a client cannot connect",
                    "kvctl cert issue ROLE/NAME --renew, and let the client connect again; for a "
                    "certificate that is no longer used: kvctl access revoke --certificate FILE"},
};

// A phrase for each certificate, the most urgent first.
std::vector<std::string> DescribeExpiring(const Survey& survey, const CertificateKind& kind) {
  std::map<std::pair<absl::Time, std::string>, std::set<std::string>> reporters;
  for (const auto& [node, expiring] : survey.activity.expiring) {
    for (const auto& [name, expires] : expiring.*kind.list) {
      reporters[{absl::FromUnixSeconds(expires.time_since_epoch().count()), name}].insert(node);
    }
  }
  std::vector<std::string> phrases;
  for (const auto& [certificate, nodes] : reporters) {
    const auto& [expires, name] = certificate;
    phrases.push_back(
        fmt::format("the certificate of {}{} expires at {}", kind.owner, name,
                    absl::FormatTime("%Y-%m-%d %H:%M UTC", expires, absl::UTCTimeZone())));
    if (!nodes.contains(name)) phrases.back() += " (seen by " + absl::StrJoin(nodes, ", ") + ")";
  }
  return phrases;
}

void CheckCertificates(const Survey& survey, Health& health) {
  if (survey.activity.expiring.empty()) return;
  health.AddFine(fmt::format("{} of {} nodes report on certificates, and none expires soon",
                             survey.activity.expiring.size(), survey.status.nodes.size()));
  for (const CertificateKind& kind : kCertificateKinds) {
    const std::string what = absl::StrJoin(DescribeExpiring(survey, kind), "; ");
    if (!what.empty()) health.AddAdvice({.what = what, .meaning = kind.meaning, .next = kind.next});
  }
}

// Compares the clock that each node uses for expiry with its machine's wall clock. A suspend can
// shift all nodes alike, which comparing the nodes would miss.
void CheckWallClocks(const Survey& survey, Health& health) {
  std::vector<std::string> off;
  for (const auto& node : survey.status.nodes) {
    if (!Reports(node)) continue;
    const double lead = std::chrono::duration<double>(node.load->wall_clock_ahead).count();
    if (std::abs(lead) < 1) continue;
    off.push_back(fmt::format("{} is {:.1f} s {} its machine's clock", node.name, std::abs(lead),
                              lead > 0 ? "behind" : "ahead of"));
  }
  if (off.empty()) return;
  health.AddAdvice(
      {.what = absl::StrJoin(off, ", "),
       .meaning = "the machine slept or its clock was set; keys expire by the node's own time",
       .next = "if the machine's clock is right, restart its node"});
}

// Compares the nodes' clocks with their median, since the answering node's clock may be wrong.
void CheckNodeClocks(const Survey& survey, Health& health) {
  std::vector<std::pair<double, std::string>> clocks;  // Seconds ahead, and the node.
  for (const auto& node : survey.status.nodes) {
    if (node.state != client::NodeState::kUp || !node.clock_ahead) continue;
    clocks.emplace_back(std::chrono::duration<double>(*node.clock_ahead).count(), node.name);
  }
  if (clocks.size() < 2) return;
  std::ranges::sort(clocks);
  const auto& [median, reference] = clocks[(clocks.size() - 1) / 2];
  std::vector<std::string> off;
  for (const auto& [ahead, name] : clocks) {
    const double seconds = std::abs(ahead - median);
    if (seconds < 1) continue;
    off.push_back(fmt::format("{} is {:.1f} s {} {}", name, seconds,
                              ahead > median ? "ahead of" : "behind", reference));
  }
  if (off.empty()) return health.AddFine("none is off by a second");
  health.AddAdvice({.what = absl::StrJoin(off, ", "),
                    .meaning = "keys expire at the wrong time if most replicas have a wrong clock",
                    .next = "correct the clock of that machine (NTP), then restart its node"});
}

}  // namespace

HealthChecks TimeChecks() {
  return {
      {"tls", CheckScope::kDoctor, CheckCertificates},
      {"clocks", CheckScope::kDoctor, CheckWallClocks},
      {"clocks", CheckScope::kDoctor, CheckNodeClocks},
  };
}

}  // namespace kvd::kvctl
