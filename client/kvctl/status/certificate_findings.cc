#include "client/kvctl/status/certificate_findings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/time/time.h"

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
std::vector<std::string> DescribeExpiring(const Examination& found, const CertificateKind& kind) {
  std::map<std::pair<absl::Time, std::string>, std::set<std::string>> reporters;
  for (const auto& [node, expiring] : found.expiring) {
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
    if (!nodes.contains(name))
      phrases.back() += fmt::format(" (seen by {})", fmt::join(nodes, ", "));
  }
  return phrases;
}

}  // namespace

std::vector<Finding> DiagnoseCertificates(const Examination& found) {
  std::vector<Finding> findings;
  for (const CertificateKind& kind : kCertificateKinds) {
    const std::vector<std::string> phrases = DescribeExpiring(found, kind);
    if (phrases.empty()) continue;
    findings.push_back({.grade = Finding::Grade::kAdvice,
                        .subject = "tls",
                        .what = fmt::format("{}", fmt::join(phrases, "; ")),
                        .meaning = kind.meaning,
                        .next = kind.next});
  }
  if (findings.empty() && !found.expiring.empty()) {
    findings.push_back(
        {.subject = "tls",
         .what = fmt::format("{} of {} nodes report on certificates, and none expires soon",
                             found.expiring.size(), found.status.nodes.size())});
  }
  return findings;
}

}  // namespace kvd::kvctl
