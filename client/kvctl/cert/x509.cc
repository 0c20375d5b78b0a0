#include "client/kvctl/cert/x509.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/sha.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <memory>
#include <utility>

#include "client/kvctl/term/console.h"

namespace kvd::kvctl {
namespace {

template <auto kFree>
struct FreeWith {
  void operator()(auto* it) const { kFree(it); }
};
template <typename T, auto kFree>
using SslPtr = std::unique_ptr<T, FreeWith<kFree>>;
using BioPtr = SslPtr<BIO, BIO_free_all>;
using KeyPtr = SslPtr<EVP_PKEY, EVP_PKEY_free>;
using NamesPtr = SslPtr<GENERAL_NAMES, GENERAL_NAMES_free>;
using X509Ptr = SslPtr<X509, X509_free>;

BioPtr BioOf(const std::string& text) {
  return BioPtr(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

std::string ContentOf(const BioPtr& bio) {
  std::string text(BIO_ctrl_pending(bio.get()), '\0');
  BIO_read(bio.get(), text.data(), static_cast<int>(text.size()));
  return text;
}

// Without this, OpenSSL would ask at the terminal.
int NoPassphrase(char* /*buffer*/, int /*size*/, int /*writes*/, void* /*context*/) {
  return -1;
}

// Empty if one of them is damaged.
std::vector<X509Ptr> CertificatesIn(const std::string& pem) {
  std::vector<X509Ptr> all;
  const BioPtr bio = BioOf(pem);
  while (X509* next = PEM_read_bio_X509(bio.get(), nullptr, NoPassphrase, nullptr)) {
    all.emplace_back(next);
  }
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) all.clear();
  ERR_clear_error();
  return all;
}

bool SetSerialAndName(X509* made, const std::string& name) {
  constexpr int kSerialBits = 127;
  const SslPtr<BIGNUM, BN_free> serial(BN_new());
  const std::string common = name.substr(0, ub_common_name);
  return BN_rand(serial.get(), kSerialBits, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
         BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(made)) != nullptr &&
         X509_NAME_add_entry_by_txt(X509_get_subject_name(made), "CN", MBSTRING_ASC,
                                    reinterpret_cast<const unsigned char*>(common.c_str()), -1, -1,
                                    0) == 1;
}

bool SetValidity(X509* made, const X509* issuer, int days) {
  if (X509_time_adj_ex(X509_getm_notBefore(made), -kBackdatedDays, 0, nullptr) == nullptr) {
    return false;
  }
  if (X509_time_adj_ex(X509_getm_notAfter(made), days, 0, nullptr) == nullptr) return false;
  const ASN1_TIME* latest = X509_get0_notAfter(issuer);
  return ASN1_TIME_compare(X509_get0_notAfter(made), latest) <= 0 ||
         X509_set1_notAfter(made, latest) == 1;
}

bool AddAlternativeNames(X509* made, const CertificateRequest& request) {
  const NamesPtr names(GENERAL_NAMES_new());
  const auto add = [&](int type, const std::string& text) {
    GENERAL_NAME* name = a2i_GENERAL_NAME(nullptr, nullptr, nullptr, type, text.c_str(), 0);
    return name != nullptr && sk_GENERAL_NAME_push(names.get(), name) > 0;
  };
  const auto add_host = [&](const std::string& host) {
    in_addr ipv4{};
    const bool is_address =
        host.find(':') != std::string::npos || inet_pton(AF_INET, host.c_str(), &ipv4) == 1;
    return add(is_address ? GEN_IPADD : GEN_DNS, host);
  };
  return add(GEN_URI, request.uri) && std::ranges::all_of(request.hosts, add_host) &&
         X509_add1_ext_i2d(made, NID_subject_alt_name, names.get(), 0, 0) == 1;
}

bool AddUsage(X509* made, X509* issuer, bool serves) {
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer, made, nullptr, nullptr, 0);
  const auto add = [&](int nid, const char* value) {
    const SslPtr<X509_EXTENSION, X509_EXTENSION_free> extension(
        X509V3_EXT_conf_nid(nullptr, &context, nid, value));
    return extension != nullptr && X509_add_ext(made, extension.get(), -1) == 1;
  };
  if (!add(NID_subject_key_identifier, "hash")) return false;
  if (made == issuer) {
    return add(NID_basic_constraints, "critical,CA:TRUE") &&
           add(NID_key_usage, "critical,keyCertSign,cRLSign");
  }
  return add(NID_authority_key_identifier, "keyid,issuer") &&
         add(NID_basic_constraints, "critical,CA:FALSE") &&
         add(NID_key_usage, "critical,digitalSignature") &&
         add(NID_ext_key_usage, serves ? "serverAuth,clientAuth" : "clientAuth");
}

// Without an issuer, the certificate is an authority and signs itself.
Result<CertificateAndKey> MakeSigned(const CertificateRequest& request, X509* issuer,
                                     EVP_PKEY* issuer_key) {
  const KeyPtr key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  const X509Ptr owned(X509_new());
  X509* made = owned.get();
  if (issuer == nullptr) {
    issuer = made;
    issuer_key = key.get();
  }
  const BioPtr certificate_pem(BIO_new(BIO_s_mem()));
  const BioPtr key_pem(BIO_new(BIO_s_mem()));
  const bool ok = key != nullptr && X509_set_version(made, X509_VERSION_3) == 1 &&
                  X509_set_pubkey(made, key.get()) == 1 && SetSerialAndName(made, request.name) &&
                  X509_set_issuer_name(made, X509_get_subject_name(issuer)) == 1 &&
                  SetValidity(made, issuer, request.days) && AddAlternativeNames(made, request) &&
                  AddUsage(made, issuer, !request.hosts.empty()) &&
                  X509_sign(made, issuer_key, EVP_sha256()) > 0 &&
                  PEM_write_bio_X509(certificate_pem.get(), made) == 1 &&
                  PEM_write_bio_PrivateKey(key_pem.get(), key.get(), nullptr, nullptr, 0, nullptr,
                                           nullptr) == 1;
  if (ok) return CertificateAndKey{ContentOf(certificate_pem), ContentOf(key_pem)};
  const char* why = ERR_reason_error_string(ERR_peek_last_error());
  return BadCertificate(fmt::format("OpenSSL cannot make the certificate of {}: {}", request.uri,
                                    why != nullptr ? why : "it gives no reason"));
}

std::chrono::sys_seconds FromAsn1(const ASN1_TIME* time) {
  std::tm parts{};
  if (ASN1_TIME_to_tm(time, &parts) != 1) return {};
  return std::chrono::sys_seconds(std::chrono::seconds(timegm(&parts)));
}

std::string HashOfDer(auto encode, auto* object) {
  const BioPtr bio(BIO_new(BIO_s_mem()));
  encode(bio.get(), object);
  const std::string der = ContentOf(bio);
  std::array<unsigned char, SHA256_DIGEST_LENGTH> hash{};
  SHA256(reinterpret_cast<const unsigned char*>(der.data()), der.size(), hash.data());
  return fmt::format("sha256:{:02x}", fmt::join(hash, ""));
}

void NoteAlternativeName(const GENERAL_NAME* name, CertificateFacts& facts) {
  int type = 0;
  const auto* value = static_cast<const ASN1_STRING*>(GENERAL_NAME_get0_value(name, &type));
  if (type != GEN_URI && type != GEN_DNS && type != GEN_IPADD) return;
  std::string text(reinterpret_cast<const char*>(ASN1_STRING_get0_data(value)),
                   static_cast<size_t>(ASN1_STRING_length(value)));
  if (type == GEN_IPADD && (text.size() == sizeof(in_addr) || text.size() == sizeof(in6_addr))) {
    std::array<char, INET6_ADDRSTRLEN> address{};
    const int family = text.size() == sizeof(in_addr) ? AF_INET : AF_INET6;
    text = inet_ntop(family, text.data(), address.data(), address.size());
  }
  (type == GEN_URI ? facts.uris : facts.hosts).push_back(std::move(text));
}

CertificateFacts FactsOfCertificate(X509* certificate) {
  const BioPtr issuer(BIO_new(BIO_s_mem()));
  X509_NAME_print_ex(issuer.get(), X509_get_issuer_name(certificate), 0, XN_FLAG_RFC2253);
  CertificateFacts facts{.issuer = ContentOf(issuer),
                         .key = HashOfDer(i2d_X509_PUBKEY_bio, X509_get_X509_PUBKEY(certificate)),
                         .valid_from = FromAsn1(X509_get0_notBefore(certificate)),
                         .valid_until = FromAsn1(X509_get0_notAfter(certificate)),
                         .is_authority = X509_check_ca(certificate) != 0,
                         .fingerprint = HashOfDer(i2d_X509_bio, certificate)};
  const NamesPtr names(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    NoteAlternativeName(sk_GENERAL_NAME_value(names.get(), i), facts);
  }
  return facts;
}

}  // namespace

Failure BadCertificate(std::string message) {
  return {.exit_code = ExitCode::kError, .reason = "LOCAL_FILE", .message = std::move(message)};
}

Result<CertificateAndKey> MakeAuthority(const CertificateRequest& request) {
  return MakeSigned(request, nullptr, nullptr);
}

Result<CertificateAndKey> IssueCertificate(const CertificateAndKey& authority,
                                           const CertificateRequest& request) {
  const KeyPtr key(
      PEM_read_bio_PrivateKey(BioOf(authority.key).get(), nullptr, NoPassphrase, nullptr));
  if (key == nullptr) {
    return BadCertificate("ca.key has no private key in PEM, or an encrypted one; restore it");
  }
  for (const X509Ptr& issuer : CertificatesIn(authority.certificate)) {
    if (X509_check_ca(issuer.get()) == 0) continue;
    if (X509_check_private_key(issuer.get(), key.get()) != 1) continue;
    if (X509_cmp_current_time(X509_get0_notAfter(issuer.get())) <= 0) {
      return BadCertificate("the authority has expired; make a new one in another --dir");
    }
    return MakeSigned(request, issuer.get(), key.get());
  }
  return BadCertificate("ca.key is not the key of an authority in ca.pem; restore both");
}

Result<std::vector<CertificateFacts>> ParseCertificates(const std::string& pem,
                                                        const std::string& name) {
  std::vector<CertificateFacts> all;
  for (const X509Ptr& each : CertificatesIn(pem)) all.push_back(FactsOfCertificate(each.get()));
  if (!all.empty()) return all;
  return BadCertificate(fmt::format(
      "{} has no certificate, or a damaged one; it should begin with -----BEGIN CERTIFICATE-----",
      name));
}

Result<std::string> ReadPem(const std::string& file) {
  constexpr size_t kMaxPemBytes = size_t{1} << 20U;
  return FromLocal(ReadFile(file, kMaxPemBytes));
}

Result<CertificateFacts> ReadCertificate(const std::string& file) {
  KVD_ASSIGN_OR_RETURN(const std::string pem, ReadPem(file));
  KVD_ASSIGN_OR_RETURN(const auto all, ParseCertificates(pem, file));
  return all.front();
}

}  // namespace kvd::kvctl
