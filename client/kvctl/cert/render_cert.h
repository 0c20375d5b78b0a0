// How certificates look on standard output.
//
// Pure. Threading: no shared state.
#pragma once

#include <chrono>
#include <string>

#include "client/kvctl/cert/x509.h"

namespace kvd::kvctl {

// `path` is the certificate's file, or the folder that was made for it.
[[nodiscard]] std::string RenderCertificate(const std::string& path, const CertificateFacts& facts,
                                            std::chrono::system_clock::time_point now);
[[nodiscard]] std::string CertificateJson(const std::string& path, const CertificateFacts& facts);

// "2027-12-30"
[[nodiscard]] std::string ExpiryDateOf(const CertificateFacts& facts);

}  // namespace kvd::kvctl
