#include "server/security/pem.h"

#include <openssl/sha.h>

#include <chrono>
#include <ctime>

#include "common/check.h"

namespace kvd::security {
namespace {

std::chrono::sys_seconds ToTime(const ASN1_TIME* time) {
  std::tm parts{};
  if (ASN1_TIME_to_tm(time, &parts) != 1) return {};
  return std::chrono::sys_seconds(std::chrono::seconds(timegm(&parts)));
}

KeyHash KeyHashOf(const Certificate& certificate) {
  unsigned char* der = nullptr;
  const int size = i2d_X509_PUBKEY(X509_get_X509_PUBKEY(certificate.get()), &der);
  KVD_CHECK(size > 0, "a key that was parsed can be encoded");
  KeyHash hash{};
  SHA256(der, static_cast<size_t>(size), hash.data());
  OPENSSL_free(der);
  return hash;
}

}  // namespace

Bio Reader(const std::string& text) {
  return Bio(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

Chain ReadChain(const std::string& text) {
  const Bio in = Reader(text);
  Chain chain;
  while (X509* next = PEM_read_bio_X509(in.get(), nullptr, nullptr, nullptr)) {
    chain.emplace_back(next);
  }
  return chain;
}

std::vector<std::string> UrisOf(const Certificate& certificate) {
  using Names = std::unique_ptr<GENERAL_NAMES, Free<GENERAL_NAMES_free>>;
  const Names names(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate.get(), NID_subject_alt_name, nullptr, nullptr)));
  std::vector<std::string> uris;
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type != GEN_URI) continue;
    const ASN1_IA5STRING* uri = name->d.uniformResourceIdentifier;
    uris.emplace_back(reinterpret_cast<const char*>(ASN1_STRING_get0_data(uri)),
                      static_cast<size_t>(ASN1_STRING_length(uri)));
  }
  return uris;
}

Validity ValidityOf(const Certificate& certificate) {
  return {.issued = ToTime(X509_get0_notBefore(certificate.get())),
          .expires = ToTime(X509_get0_notAfter(certificate.get()))};
}

ClientCertificate AsClientCertificate(const Certificate& certificate, std::string_view uri_prefix) {
  ClientCertificate out{IdentityOf(UrisOf(certificate), uri_prefix), ValidityOf(certificate)};
  out.identity.key = KeyHashOf(certificate);
  return out;
}

}  // namespace kvd::security
