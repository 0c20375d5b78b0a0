// Checks and reads the words of `kvctl cert`.
//
// Threading: no shared state.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "client/kvctl/cert/bundle.h"
#include "client/kvctl/cli/command_line.h"
#include "client/kvctl/cli/result.h"

namespace kvd::kvctl {

inline constexpr int kAuthorityDays = 3650;

struct CertOptions {
  std::filesystem::path folder = "kvd-certs";
  int days = 365;
  std::vector<std::string> hosts{};
};

// Also refuses an unknown subcommand, and the options of another one.
Result<CertOptions> CertOptionsOf(const CommandLine& line, const std::string& home);

// Accepts ROLE/NAME, with a name that is fit for a URI and for a folder.
Result<> CheckNewIdentity(const std::string& identity);

// Fails unless the file is valid and has TLS.
Result<ClusterText> LoadClusterWithTls(const std::string& file);

}  // namespace kvd::kvctl
