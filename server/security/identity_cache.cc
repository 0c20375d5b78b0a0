#include "server/security/identity_cache.h"

#include <openssl/err.h>

#include "server/security/pem.h"

namespace kvd::security {

Identity IdentityCache::Of(std::string_view pem, std::chrono::sys_seconds now) {
  const auto known = known_.find(pem);
  Entry* entry = known != known_.end() ? &known->second : Add(pem);
  if (entry == nullptr) return {};
  if (std::chrono::abs(now - entry->reported_at) >= std::chrono::minutes(1)) {
    entry->reported_at = now;
    on_use_(entry->certificate, now);
  }
  return entry->certificate.identity;
}

IdentityCache::Entry* IdentityCache::Add(std::string_view pem) {
  constexpr size_t kMostKnown = 8192;
  std::string text(pem);
  const Chain chain = ReadChain(text);
  ERR_clear_error();  // Or this thread's next read of a TLS connection would report it.
  if (chain.empty()) return nullptr;
  if (known_.size() == kMostKnown) {
    // The neighbour is as good as a random choice, since a certificate begins with its serial
    // number.
    const auto next = known_.upper_bound(pem);
    known_.erase(next != known_.end() ? next : known_.begin());
  }
  Entry entry{AsClientCertificate(chain.front(), uri_prefix_)};
  return &known_.emplace(std::move(text), std::move(entry)).first->second;
}

}  // namespace kvd::security
