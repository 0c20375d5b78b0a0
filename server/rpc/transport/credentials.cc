#include "server/rpc/transport/credentials.h"

#include <fmt/format.h>
#include <grpc/grpc.h>
#include <grpc/grpc_security.h>
#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_certificate_verifier.h>
#include <grpcpp/security/tls_credentials_options.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "common/check.h"
#include "common/compat.h"
#include "server/gateway/client_certificates.h"
#include "server/observability/metrics_page.h"
#include "server/security/identity.h"

namespace kvd::rpc {
namespace {

using security::Certificates;

// Checks the node name in a certificate, after the handshake has verified its authority.
class IsThatNode final : public grpc::experimental::ExternalCertificateVerifier {
 public:
  IsThatNode(std::string name, std::string uri_prefix)
      : name_(std::move(name)), uri_prefix_(std::move(uri_prefix)) {}

  bool Verify(grpc::experimental::TlsCustomVerificationCheckRequest* request,
              std::function<void(grpc::Status)> /*later*/, grpc::Status* now) override {
    std::vector<std::string> uris;
    for (const grpc::string_ref& uri : request->uri_names())
      uris.emplace_back(uri.data(), uri.size());
    const Proof proof{security::NodesOf(uris, uri_prefix_)};
    if (name_.empty() ? proof.IsOfSome() : proof.IsOf(name_)) return true;
    *now = {grpc::StatusCode::UNAUTHENTICATED,
            fmt::format("its certificate is not of {}",
                        security::NodeUri(uri_prefix_, name_.empty() ? "NAME" : name_))};
    return true;
  }

  void Cancel(grpc::experimental::TlsCustomVerificationCheckRequest* /*request*/) override {}

 private:
  const std::string name_;
  const std::string uri_prefix_;
};

}  // namespace

bool Proof::IsOf(const std::string& node) const {
  return !nodes || std::ranges::find(*nodes, node) != nodes->end();
}

// Supplies the certificates of one port. gRPC calls Ask() right before each TLS handshake.
class Credentials::Port {
 public:
  explicit Port(const Credentials& owner) : owner_(owner) {}

  [[nodiscard]] Handover& handover() { return handover_; }

  static grpc_ssl_certificate_config_reload_status Ask(
      void* port, grpc_ssl_server_certificate_config** config) {
    return static_cast<Port*>(port)->Give(config);
  }

 private:
  grpc_ssl_certificate_config_reload_status Give(grpc_ssl_server_certificate_config** config) {
    security::FollowNextHandshake(handover_.Take());
    auto current = owner_.current();
    {
      absl::MutexLock lock(&mu_);
      if (given_ == current) return GRPC_SSL_CERTIFICATE_CONFIG_RELOAD_UNCHANGED;
      given_ = current;
    }
    const grpc_ssl_pem_key_cert_pair pair{current->key.c_str(), current->chain.c_str()};
    *config = grpc_ssl_server_certificate_config_create(current->authorities.c_str(), &pair, 1);
    return GRPC_SSL_CERTIFICATE_CONFIG_RELOAD_NEW;
  }

  const Credentials& owner_;
  Handover handover_;
  absl::Mutex mu_;
  std::shared_ptr<const Certificates> given_ ABSL_GUARDED_BY(mu_);
};

Credentials::Credentials(std::optional<Tls> tls)
    : tls_(tls.has_value()),
      asks_clients_(tls && tls->asks_clients),
      uri_prefix_(tls ? tls->uri_prefix : ""),
      certificates_(tls ? std::make_shared<const Certificates>(std::move(tls->certificates))
                        : nullptr) {}

Credentials::~Credentials() = default;

void Credentials::Renew(Certificates certificates) {
  KVD_CHECK(tls_, "plaintext has no certificate");
  auto fresh = std::make_shared<const Certificates>(std::move(certificates));
  absl::MutexLock lock(&mu_);
  certificates_.swap(fresh);
}

std::shared_ptr<const Certificates> Credentials::current() const {
  absl::MutexLock lock(&mu_);
  return certificates_;
}

PortCredentials Credentials::ForClients() {
  return ForPort(asks_clients_);
}

PortCredentials Credentials::ForNodes() {
  return ForPort(/*asks=*/true);
}

PortCredentials Credentials::ForPort(bool asks) {
  if (!tls_) return {.grpc = grpc::InsecureServerCredentials()};
  security::EnableFollowingHandshakes();
  ports_.push_back(std::make_unique<Port>(*this));
  // Only gRPC's C interface has credentials that ask for the certificate at each handshake.
  auto* options = grpc_ssl_server_credentials_create_options_using_config_fetcher(
      asks ? GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY
           : GRPC_SSL_DONT_REQUEST_CLIENT_CERTIFICATE,
      &Port::Ask, ports_.back().get());
  return {.grpc = std::make_shared<compat::CoreServerCredentials>(
              grpc_ssl_server_credentials_create_with_options(options)),
          .handover = &ports_.back()->handover()};
}

std::shared_ptr<grpc::ChannelCredentials> Credentials::ToNode(const std::string& name) const {
  namespace tls = grpc::experimental;
  if (!tls_) return grpc::InsecureChannelCredentials();
  const auto now = current();
  tls::TlsChannelCredentialsOptions options;
  options.set_certificate_provider(std::make_shared<tls::StaticDataCertificateProvider>(
      now->authorities, std::vector<tls::IdentityKeyCertPair>{{now->key, now->chain}}));
  options.watch_root_certs();
  options.watch_identity_key_cert_pairs();
  options.set_certificate_verifier(
      tls::ExternalCertificateVerifier::Create<IsThatNode>(name, uri_prefix_));
  options.set_check_call_host(false);
  return tls::TlsCredentials(options);
}

Proof Credentials::ProofOf(const grpc::AuthContext& other_end) const {
  if (!tls_) return {};
  return {security::NodesOf(UrisOf(other_end), uri_prefix_)};
}

void Credentials::AddTo(observability::MetricsPage& page) const {
  const auto now = current();
  page.AddGauge("kvd_rpc_certificate_expires_timestamp_seconds",
                "When this node's certificate expires, in seconds since 1970; 0: there is no TLS.",
                now == nullptr ? 0 : static_cast<double>(now->expires.time_since_epoch().count()));
  page.AddGauge("kvd_rpc_certificate_issued_timestamp_seconds",
                "When it became valid, in seconds since 1970; 0: there is no TLS.",
                now == nullptr ? 0 : static_cast<double>(now->issued.time_since_epoch().count()));
  const size_t expiring =
      now == nullptr ? 0 : security::ExpiringAuthorities(*now, gateway::CertificateTime()).size();
  page.AddGauge("kvd_rpc_expiring_authorities", "Authorities in tls.ca_file that expire soon.",
                expiring);
}

Refusal NotCertified(const std::string& as) {
  return {.reason = Reason::kPermissionDenied,
          .message = "permission denied: this takes the certificate of " + as,
          .metadata = {{"needs", "the certificate of " + as}}};
}

std::vector<std::string> UrisOf(const grpc::AuthContext& other_end) {
  std::vector<std::string> uris;
  for (const grpc::string_ref& uri : other_end.FindPropertyValues(GRPC_PEER_URI_PROPERTY_NAME)) {
    uris.emplace_back(uri.data(), uri.size());
  }
  return uris;
}

std::string_view CertificateOf(const grpc::AuthContext& other_end) {
  const auto found = other_end.FindPropertyValues(GRPC_X509_PEM_CERT_PROPERTY_NAME);
  return found.empty() ? std::string_view() : std::string_view(found[0].data(), found[0].size());
}

}  // namespace kvd::rpc
