#include "client/kvctl/cert/bundle.h"

#include <filesystem>
#include <optional>
#include <set>
#include <string_view>
#include <system_error>

#include "client/kvctl/cert/cert_options.h"
#include "config/node_settings.h"

namespace kvd::kvctl {
namespace {

std::optional<std::string> BelowEtcKvd(const std::filesystem::path& file) {
  constexpr std::string_view kEtcKvd = "/etc/kvd/";
  const std::string normal = file.lexically_normal();
  if (!normal.starts_with(kEtcKvd)) return std::nullopt;
  return normal.substr(kEtcKvd.size());
}

std::filesystem::path PlaceInBundle(const std::string& identity,
                                    const std::filesystem::path& file) {
  return identity + "/" + BelowEtcKvd(file).value_or("tls/" + file.filename().string());
}

// Nodes check only each other's URI, so peer addresses are not needed.
std::vector<std::string> HostsForClients(const config::NodeSettings& node,
                                         const std::vector<std::string>& more) {
  std::set<std::string> hosts(more.begin(), more.end());
  hosts.insert(node.address.host);
  for (const auto& at :
       {std::optional(node.listen), node.resp_listen, node.resp_advertise, node.sentinel_listen}) {
    if (at && !at->is_wildcard()) hosts.insert(at->host);
  }
  return {hosts.begin(), hosts.end()};
}

std::vector<std::filesystem::path> UserFoldersBeside(const std::filesystem::path& own) {
  const std::filesystem::path root = own.parent_path().parent_path().parent_path();
  std::error_code error;
  if (!std::filesystem::exists(root / "ca.pem", error)) return {};
  std::vector<std::filesystem::path> folders;
  for (const char* role : {"admin", "client"}) {
    std::filesystem::directory_iterator folder(root / role, error);
    for (; folder != end(folder); folder.increment(error)) folders.push_back(folder->path());
  }
  return folders;
}

}  // namespace

Result<Bundle> Issuer::ForUser(const std::string& identity) const {
  KVD_ASSIGN_OR_RETURN(const auto made,
                       IssueCertificate(authority, {identity, uri_prefix + identity, {}, days}));
  KVD_ASSIGN_OR_RETURN(const auto facts, ParseCertificates(made.certificate, identity));
  return Bundle{identity,
                facts.front(),
                {{identity + "/key.pem", made.key, 0600},
                 {identity + "/cert.pem", made.certificate},
                 {identity + "/ca.pem", authority.certificate}}};
}

// The key is for the group of the service, too.
Result<Bundle> Issuer::ForNode(const ClusterText& cluster, size_t node) const {
  const config::NodeSettings settings = config::Resolve(cluster.file, node);
  const std::string identity = "node/" + settings.name;
  const auto key = PlaceInBundle(identity, settings.key_file);
  const auto certificate = PlaceInBundle(identity, settings.cert_file);
  const auto ca = PlaceInBundle(identity, settings.ca_file);
  if (key == certificate || key == ca || certificate == ca) {
    return UsageFailure("cert: give tls.ca_file, cert_file and key_file three different names");
  }
  const CertificateRequest request{identity, uri_prefix + identity,
                                   HostsForClients(settings, more_hosts), days};
  KVD_ASSIGN_OR_RETURN(const auto made, IssueCertificate(authority, request));
  KVD_ASSIGN_OR_RETURN(const auto facts, ParseCertificates(made.certificate, identity));
  return Bundle{identity,
                facts.front(),
                {{key, made.key, 0640},
                 {certificate, made.certificate},
                 {ca, authority.certificate},
                 // It may hold the hashes of passwords.
                 {identity + "/cluster.yaml", cluster.text,
                  cluster.file.resp.users.empty() ? 0644U : 0640U}}};
}

std::vector<std::string> IssuedBeside(const std::filesystem::path& own) {
  std::vector<std::string> identities;
  for (const std::filesystem::path& folder : UserFoldersBeside(own)) {
    const std::string identity = folder.parent_path().filename() / folder.filename();
    if (CheckNewIdentity(identity).ok()) identities.push_back(identity);
  }
  return identities;
}

std::map<std::string, CertificateFacts> CertificatesBeside(const std::filesystem::path& own) {
  std::map<std::string, CertificateFacts> certificates;
  for (const std::filesystem::path& folder : UserFoldersBeside(own)) {
    const std::string file = folder / "cert.pem";
    if (const auto facts = ReadCertificate(file); facts.ok()) certificates.emplace(file, *facts);
  }
  return certificates;
}

bool FitsEtcKvd(const config::TlsSettings& tls) {
  return BelowEtcKvd(tls.ca_file) && BelowEtcKvd(tls.cert_file) && BelowEtcKvd(tls.key_file);
}

}  // namespace kvd::kvctl
