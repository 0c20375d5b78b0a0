#include "server/gateway/client_certificates.h"

#include <algorithm>
#include <iterator>

namespace kvd::gateway {

void ClientCertificates::OnUse(const security::ClientCertificate& certificate,
                               std::chrono::sys_seconds now) {
  const auto& [identity, validity] = certificate;
  if (validity.is_short_lived()) return;
  const absl::MutexLock lock(&mu_);
  const auto [own, is_new] = last_uses_.insert_or_assign(
      Id(identity.uri, validity.expires, identity.key), Use{certificate, now});
  auto earlier = last_uses_.lower_bound(
      Id(identity.uri, std::chrono::sys_seconds::min(), security::KeyHash{}));
  while (earlier != own) {
    const bool is_replaced = is_new || now - earlier->second.at > std::chrono::hours(1);
    earlier = is_replaced ? last_uses_.erase(earlier) : std::next(earlier);
  }
  if (last_uses_.size() > capacity_) PruneLocked(now);
}

std::vector<security::NamedValidity> ClientCertificates::Expiring(const security::Rules& rules,
                                                                  std::chrono::sys_seconds now) {
  const absl::MutexLock lock(&mu_);
  PruneLocked(now);
  std::vector<security::NamedValidity> expiring;
  for (const auto& [id, use] : last_uses_) {
    const auto& [identity, validity] = use.certificate;
    if (validity.EndsSoon(now) && !rules.IsRevoked(identity)) {
      expiring.push_back({identity.uri, validity});
    }
  }
  return expiring;
}

void ClientCertificates::PruneLocked(std::chrono::sys_seconds now) {
  const auto expiry = [](const auto& entry) { return entry.second.certificate.validity.expires; };
  std::erase_if(last_uses_, [&](const auto& entry) {
    return now - std::max(expiry(entry), entry.second.at) > std::chrono::days(1);
  });
  if (last_uses_.size() > capacity_) {
    last_uses_.erase(std::ranges::max_element(last_uses_, {}, expiry));
  }
}

}  // namespace kvd::gateway
