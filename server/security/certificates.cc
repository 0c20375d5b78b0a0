#include "server/security/certificates.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <fstream>
#include <memory>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "server/security/pem.h"

namespace kvd::security {
namespace {

using std::chrono::sys_seconds;

using Context = std::unique_ptr<SSL_CTX, Free<SSL_CTX_free>>;
using Trusted = std::unique_ptr<X509_STORE, Free<X509_STORE_free>>;
using Verification = std::unique_ptr<X509_STORE_CTX, Free<X509_STORE_CTX_free>>;

// Frees the stack, but not the certificates in it.
struct FreeStack {
  void operator()(STACK_OF(X509) * stack) const { sk_X509_free(stack); }
};
using Stack = std::unique_ptr<STACK_OF(X509), FreeStack>;

// A PEM file: its `path`, and the setting (`key`) in the cluster file that names it.
struct Source {
  std::string_view key;
  const std::string& path;

  [[nodiscard]] Status Bad(std::string_view why,
                           StatusCode code = StatusCode::kFailedPrecondition) const {
    return MakeStatus(code, fmt::format("{}: {}: {}", key, path, why));
  }
};

std::string TakeOpensslError() {
  const char* reason = ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  return reason != nullptr ? reason : "unknown error";
}

StatusOr<std::string> ReadText(const Source& source) {
  constexpr std::streamsize kMost = 1 << 20;
  errno = 0;
  std::ifstream in(source.path, std::ios::binary);
  std::string text(kMost, '\0');
  if (in.is_open()) in.read(text.data(), kMost);
  if (!in.is_open() || in.bad()) {
    const bool rights = errno == EACCES;
    return source.Bad(std::generic_category().message(errno) +
                          (rights ? "; give it to the user kvd runs as"
                                  : "; put the file there, or correct the path"),
                      rights ? StatusCode::kPermissionDenied : StatusCode::kFailedPrecondition);
  }
  text.resize(static_cast<size_t>(in.gcount()));
  return text;
}

StatusOr<Chain> ParseCertificates(const Source& source, const std::string& text) {
  Chain chain = ReadChain(text);
  // OpenSSL also reports the end of the input as an error.
  const bool ended = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  const std::string why = TakeOpensslError();
  if (!ended) return source.Bad("a certificate in it is damaged: " + why);
  if (chain.empty()) return source.Bad("there is no certificate in it (-----BEGIN CERTIFICATE)");
  return chain;
}

StatusOr<Key> ParseKey(const Source& source, const std::string& text) {
  // A daemon cannot prompt for a passphrase, so only record that the key is encrypted.
  const auto no_passphrase = [](char*, int, int, void* asked) {
    *static_cast<bool*>(asked) = true;
    return -1;
  };
  bool encrypted = false;
  Key key(PEM_read_bio_PrivateKey(Reader(text).get(), nullptr, no_passphrase, &encrypted));
  const std::string why = TakeOpensslError();
  if (encrypted) {
    return source.Bad("the key is encrypted; write it without a passphrase: openssl pkey");
  }
  if (key == nullptr) return source.Bad("there is no private key in it that can be read: " + why);
  return key;
}

Status CheckRights(const Source& key) {
  struct stat info {};
  if (stat(key.path.c_str(), &info) != 0) return OkStatus();  // ReadText() reports the error.
  if ((info.st_mode & S_IRWXO) == 0) return OkStatus();
  return key.Bad(fmt::format("the key is open to every user of this machine (mode {:04o}); "
                             "chmod 600 it, or 640 if a group shares it",
                             info.st_mode & 07777U),
                 StatusCode::kPermissionDenied);
}

std::string SubjectOf(const Certificate& certificate) {
  std::array<char, 256> text{};
  X509_NAME_oneline(X509_get_subject_name(certificate.get()), text.data(),
                    static_cast<int>(text.size()));
  return text.data();
}

sys_seconds ExpiryOf(const Certificate& certificate) {
  return ValidityOf(certificate).expires;
}

Status CheckTimes(const Source& source, const Chain& chain, sys_seconds now) {
  for (const Certificate& each : chain) {
    const sys_seconds begins = ValidityOf(each).issued;
    if (ExpiryOf(each) < now) {
      return source.Bad(
          fmt::format("expired at {}; have a new one issued", FormatTime(ExpiryOf(each))));
    }
    if (now < begins) {
      return source.Bad(fmt::format("valid only from {}; is the clock of this machine right?",
                                    FormatTime(begins)),
                        StatusCode::kUnavailable);  // The certificate will become valid later.
    }
  }
  return OkStatus();
}

// Checks that OpenSSL accepts the certificate and key. gRPC would fail without giving the reason.
Status CheckUsable(const Source& certificate, const Source& key, const Chain& chain,
                   const Key& private_key, SSL_CTX* context) {
  if (SSL_CTX_use_certificate(context, chain.front().get()) != 1) {
    return certificate.Bad("OpenSSL will not use it: " + TakeOpensslError());
  }
  if (X509_check_private_key(chain.front().get(), private_key.get()) != 1) {
    ERR_clear_error();
    return key.Bad(
        fmt::format("the key is of another certificate than the one in {}; issue the "
                    "two together",
                    certificate.path));
  }
  if (SSL_CTX_use_PrivateKey(context, private_key.get()) == 1) return OkStatus();
  return key.Bad("OpenSSL will not use it: " + TakeOpensslError());
}

// Verifies the chain as peers will, for both purposes: a node is a TLS server and a TLS client.
Status CheckTrusted(const Source& source, const Chain& chain, const Source& authorities,
                    const Chain& trusted, const SSL_CTX* context, sys_seconds now) {
  const Trusted store(X509_STORE_new());
  for (const Certificate& each : trusted) X509_STORE_add_cert(store.get(), each.get());
  const Stack between(sk_X509_new_null());
  for (const Certificate& each : chain) sk_X509_push(between.get(), each.get());
  for (const auto& [purpose, use] : {std::pair{X509_PURPOSE_SSL_SERVER, "serverAuth"},
                                     std::pair{X509_PURPOSE_SSL_CLIENT, "clientAuth"}}) {
    const Verification check(X509_STORE_CTX_new());
    X509_STORE_CTX_init(check.get(), store.get(), chain.front().get(), between.get());
    X509_VERIFY_PARAM* terms = X509_STORE_CTX_get0_param(check.get());
    X509_VERIFY_PARAM_set_time(terms, now.time_since_epoch().count());
    X509_VERIFY_PARAM_set_auth_level(terms, SSL_CTX_get_security_level(context));
    X509_STORE_CTX_set_purpose(check.get(), purpose);
    if (X509_verify_cert(check.get()) == 1) continue;
    const int error = X509_STORE_CTX_get_error(check.get());
    ERR_clear_error();
    if (error == X509_V_ERR_INVALID_PURPOSE) {
      return source.Bad(
          fmt::format("its extendedKeyUsage must have both serverAuth and clientAuth, "
                      "and lacks {}: a node also calls other nodes",
                      use));
    }
    if (error == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY) {
      return source.Bad(
          fmt::format("no authority in {} ({}) has issued it", authorities.path, authorities.key));
    }
    return source.Bad(fmt::format("not to be trusted by {} ({}): {}", authorities.path,
                                  authorities.key, X509_verify_cert_error_string(error)));
  }
  return OkStatus();
}

}  // namespace

StatusOr<Certificates> ReadCertificates(const CertificateFiles& files, const std::string& uri,
                                        sys_seconds now) {
  const Source ca{"tls.ca_file", files.authorities};
  const Source certificate{"tls.cert_file", files.certificate};
  const Source key{"tls.key_file", files.key};
  Certificates out;
  KVD_RETURN_IF_ERROR(CheckRights(key));
  KVD_ASSIGN_OR_RETURN(out.authorities, ReadText(ca));
  KVD_ASSIGN_OR_RETURN(out.chain, ReadText(certificate));
  KVD_ASSIGN_OR_RETURN(out.key, ReadText(key));
  KVD_ASSIGN_OR_RETURN(const Chain trusted, ParseCertificates(ca, out.authorities));
  KVD_ASSIGN_OR_RETURN(const Chain chain, ParseCertificates(certificate, out.chain));
  KVD_ASSIGN_OR_RETURN(const Key private_key, ParseKey(key, out.key));
  KVD_RETURN_IF_ERROR(CheckTimes(certificate, chain, now));
  const Context context(SSL_CTX_new(TLS_method()));
  KVD_RETURN_IF_ERROR(CheckUsable(certificate, key, chain, private_key, context.get()));
  KVD_RETURN_IF_ERROR(CheckTrusted(certificate, chain, ca, trusted, context.get(), now));
  if (const auto uris = UrisOf(chain.front()); std::ranges::find(uris, uri) == uris.end()) {
    return certificate.Bad(fmt::format(
        "it is not this node's: among its subject alternative names must be URI:{}", uri));
  }
  out.issued = ValidityOf(chain.front()).issued;
  out.expires = ExpiryOf(*std::ranges::min_element(chain, {}, ExpiryOf));
  for (const Certificate& each : trusted) {
    if (ExpiryOf(each) >= now) out.trusted.push_back({SubjectOf(each), ValidityOf(each)});
  }
  return out;
}

std::vector<NamedValidity> ExpiringAuthorities(const Certificates& certificates, sys_seconds now) {
  std::vector<NamedValidity> expiring = certificates.trusted;
  std::erase_if(expiring, [&](const NamedValidity& each) {
    return each.validity.is_short_lived() || !each.validity.EndsSoon(now, kAuthorityNotice);
  });
  return expiring;
}

bool IsValidFor(const Certificates& certificates, const std::string& host) {
  const Certificate own(
      PEM_read_bio_X509(Reader(certificates.chain).get(), nullptr, nullptr, nullptr));
  if (own == nullptr) return false;
  return X509_check_ip_asc(own.get(), host.c_str(), 0) == 1 ||
         X509_check_host(own.get(), host.data(), host.size(), 0, nullptr) == 1;
}

std::string FormatTime(sys_seconds time) {
  return absl::FormatTime("%Y-%m-%d %H:%M UTC",
                          absl::FromUnixSeconds(time.time_since_epoch().count()),
                          absl::UTCTimeZone());
}

}  // namespace kvd::security
