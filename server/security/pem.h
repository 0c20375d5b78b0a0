// OpenSSL's certificates and keys as owning pointers. Only for this module.
//
// Threading: no shared state.
#pragma once

#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "server/security/identity.h"

namespace kvd::security {

template <auto kFree>
struct Free {
  template <typename T>
  void operator()(T* it) const {
    kFree(it);
  }
};
using Bio = std::unique_ptr<BIO, Free<BIO_free_all>>;
using Certificate = std::unique_ptr<X509, Free<X509_free>>;
using Chain = std::vector<Certificate>;
using Key = std::unique_ptr<EVP_PKEY, Free<EVP_PKEY_free>>;

// REQUIRES: `text` outlives the result.
[[nodiscard]] Bio Reader(const std::string& text);

// The certificates up to the end of `text`, or to a damaged one. OpenSSL's last error says which.
[[nodiscard]] Chain ReadChain(const std::string& text);

// The URIs among the subject alternative names.
[[nodiscard]] std::vector<std::string> UrisOf(const Certificate& certificate);

[[nodiscard]] Validity ValidityOf(const Certificate& certificate);

[[nodiscard]] ClientCertificate AsClientCertificate(const Certificate& certificate,
                                                    std::string_view uri_prefix);

}  // namespace kvd::security
