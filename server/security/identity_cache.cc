#include "server/security/identity_cache.h"

#include <openssl/err.h>

#include "server/security/pem.h"

namespace kvd::security {

Identity IdentityCache::Of(std::string_view pem) {
  constexpr size_t kMostKnown = 8192;
  if (const auto known = known_.find(pem); known != known_.end()) return known->second;
  std::string text(pem);
  const Chain chain = ReadChain(text);
  ERR_clear_error();  // Or this thread's next read of a TLS connection would report it.
  if (chain.empty()) return {};
  Identity identity = IdentityOf(UrisOf(chain.front()), uri_prefix_);
  identity.key = KeyHashOf(chain.front());
  if (known_.size() == kMostKnown) {
    // The neighbour is as good as a random choice, since a certificate begins with its serial
    // number.
    const auto next = known_.upper_bound(pem);
    known_.erase(next != known_.end() ? next : known_.begin());
  }
  known_.emplace(std::move(text), identity);
  return identity;
}

}  // namespace kvd::security
