// What the folder of a node, admin or client holds before a renewal, and what a renewal loses of
// it.
//
// Threading: no shared state.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "client/kvctl/cert/x509.h"

namespace kvd::kvctl {

struct BundleFacts {
  std::optional<CertificateFacts> own;  // The newest, if there are several.
  std::vector<CertificateFacts> authorities;
};

// Looks into every file, because the cluster file may have named them differently at the time.
[[nodiscard]] BundleFacts ReadBundleFacts(const std::filesystem::path& folder,
                                          const std::string& uri);

// The value of --days that gives a certificate the same lifetime.
[[nodiscard]] int DaysOfIssue(const CertificateFacts& facts);

// A sentence for each loss, with its remedy. `has_days`: the user has chosen the new lifetime.
[[nodiscard]] std::vector<std::string> LossesOfRenewal(const BundleFacts& before,
                                                       const BundleFacts& after, bool has_days);

}  // namespace kvd::kvctl
