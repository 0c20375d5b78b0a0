#include "client/kvctl/cert/renewal.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <system_error>

#include "client/kvctl/cert/cert_options.h"

namespace kvd::kvctl {
namespace {

Result<std::vector<CertificateFacts>> ReadAllCertificates(const std::string& file) {
  KVD_ASSIGN_OR_RETURN(const std::string pem, ReadPem(file));
  return ParseCertificates(pem, file);
}

}  // namespace

BundleFacts ReadBundleFacts(const std::filesystem::path& folder, const std::string& uri) {
  BundleFacts bundle;
  std::error_code error;
  std::filesystem::recursive_directory_iterator file(folder, error);
  for (; file != end(file); file.increment(error)) {
    if (!file->is_regular_file(error)) continue;
    const auto all = ReadAllCertificates(file->path().string());
    if (!all.ok()) continue;
    for (const CertificateFacts& facts : *all) {
      if (std::ranges::count(facts.uris, uri) > 0) {
        if (!bundle.own || bundle.own->valid_from < facts.valid_from) bundle.own = facts;
      } else if (facts.is_authority) {
        bundle.authorities.push_back(facts);
      }
    }
  }
  return bundle;
}

int DaysOfIssue(const CertificateFacts& facts) {
  const auto lifetime = std::chrono::round<std::chrono::days>(facts.valid_until - facts.valid_from);
  return std::clamp(static_cast<int>(lifetime.count()) - kBackdatedDays, 1, kAuthorityDays);
}

std::vector<std::string> LossesOfRenewal(const BundleFacts& before, const BundleFacts& after,
                                         bool has_days) {
  std::vector<std::string> losses;
  const CertificateFacts old = before.own.value_or(CertificateFacts{});
  const CertificateFacts fresh = after.own.value_or(CertificateFacts{});
  if (!before.own && !fresh.hosts.empty()) {
    losses.emplace_back("the old certificate cannot be read; give its further names with --host");
  }
  for (const std::string& host : old.hosts) {
    if (std::ranges::count(fresh.hosts, host) > 0) continue;
    losses.push_back(fmt::format(
        "the new certificate lacks {}; if clients dial that name, add it to --host", host));
  }
  if (before.own && !has_days && DaysOfIssue(fresh) > DaysOfIssue(old)) {
    losses.push_back(fmt::format(
        "the new certificate is valid for {} days, longer than the old one; --days {} keeps that",
        DaysOfIssue(fresh), DaysOfIssue(old)));
  }
  for (const CertificateFacts& authority : before.authorities) {
    if (std::ranges::count(after.authorities, authority.key, &CertificateFacts::key) > 0) continue;
    losses.push_back(fmt::format(
        "the new folder lacks an authority of the old one ({}); append it if it is still in use",
        authority.issuer));
  }
  return losses;
}

}  // namespace kvd::kvctl
