// The folder that one node, admin or client gets: its certificate, its key and the authority's
// certificate. A node's folder is laid out like /etc/kvd, and has the cluster file too.
//
// Threading: no shared state.
#pragma once

#include <cstddef>
#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "client/kvctl/cert/new_files.h"
#include "client/kvctl/cert/x509.h"
#include "config/cluster_file.h"

namespace kvd::kvctl {

struct Bundle {
  std::string identity;  // "client/billing", which is also its folder.
  CertificateFacts certificate;
  std::vector<NewFile> files;
};

struct ClusterText {
  std::string text;
  config::ClusterFile file;
};

struct Issuer {
  Result<Bundle> ForUser(const std::string& identity) const;
  Result<Bundle> ForNode(const ClusterText& cluster, size_t node) const;

  CertificateAndKey authority;
  std::string uri_prefix;
  int days = 0;
  std::vector<std::string> more_hosts;  // For each node, beside those of the cluster file.
};

// The admins and clients that have a folder beside that of the certificate `own`. Empty unless it
// lies in an authority's folder.
[[nodiscard]] std::vector<std::string> IssuedBeside(const std::filesystem::path& own);

// The certificates of those folders by their files, with the ones from before a renewal.
[[nodiscard]] std::map<std::string, CertificateFacts> CertificatesBeside(
    const std::filesystem::path& own);

// Whether a node finds its TLS files once its folder is copied to /etc/kvd.
[[nodiscard]] bool FitsEtcKvd(const config::TlsSettings& tls);

}  // namespace kvd::kvctl
