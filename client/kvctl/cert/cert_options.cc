#include "client/kvctl/cert/cert_options.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "client/kvctl/cli/arguments.h"
#include "common/machine/user_path.h"
#include "config/choices.h"
#include "config/load.h"
#include "config/parse.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

Result<> CheckCertSubcommand(const CommandLine& line) {
  const std::map<std::string_view, std::set<std::string_view>> options = {
      {"init", {"dir", "days", "host", "admin"}},
      {"issue", {"dir", "days", "host", "config", "renew"}},
      {"show", {}}};
  const std::string& name = line.arguments[0];
  const auto own = options.find(name);
  if (own == options.end()) {
    return UsageFailure(
        fmt::format("cert: {} is not one of init, issue, show", config::InQuotes(name)));
  }
  for (const OptionSpec& option : line.command->options) {
    if (!line.Has(option.name) || own->second.contains(option.name)) continue;
    return UsageFailure(fmt::format("cert {} has no --{}; leave it out", name, option.name));
  }
  return Ok();
}

Result<std::vector<std::string>> ParseHostList(const std::string& list) {
  std::vector<std::string> hosts = absl::StrSplit(list, ',');
  for (std::string& host : hosts) {
    const auto parsed = config::HostPort::Parse(config::HostPort{host, 1}.ToString());
    if (!parsed.ok()) {
      return UsageFailure(fmt::format("--host: {} is not a name or an IP address without a port",
                                      config::InQuotes(host)));
    }
    host = parsed->host;
  }
  return hosts;
}

}  // namespace

Result<CertOptions> CertOptionsOf(const CommandLine& line, const std::string& home) {
  KVD_RETURN_IF_ERROR(CheckCertSubcommand(line));
  CertOptions options;
  if (const std::string* folder = line.Value("dir")) {
    if (folder->empty() || *folder == "-") return UsageFailure("--dir: name a folder");
    KVD_ASSIGN_OR_RETURN(options.folder,
                         FromOption("dir", machine::ResolveUserPath(*folder, home)));
  }
  if (const std::string* text = line.Value("days")) {
    KVD_ASSIGN_OR_RETURN(const uint64_t days, FromOption("days", config::ParseNumber(*text)));
    if (days == 0 || days > kAuthorityDays) {
      return UsageFailure(fmt::format("--days: from 1 to {}", kAuthorityDays));
    }
    options.days = static_cast<int>(days);
  }
  if (const std::string* list = line.Value("host")) {
    KVD_ASSIGN_OR_RETURN(options.hosts, ParseHostList(*list));
  }
  return options;
}

Result<> CheckNewIdentity(const std::string& identity) {
  constexpr size_t kLongestName = 63;
  const size_t slash = identity.find('/');
  if (slash == std::string::npos || !config::ByName(config::kRoles, identity.substr(0, slash))) {
    return UsageFailure(fmt::format("cert: {} is not client/NAME, admin/NAME or node/NAME",
                                    config::InQuotes(identity)));
  }
  const std::string name = identity.substr(slash + 1);
  const auto is_allowed = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.';
  };
  if (!name.empty() && name.size() <= kLongestName && name[0] != '.' &&
      std::ranges::all_of(name, is_allowed)) {
    return Ok();
  }
  return UsageFailure(fmt::format(
      "cert: the name in {} must be 1 to {} letters, digits, '-', '_' and '.', with no '.' first",
      config::InQuotes(identity), kLongestName));
}

Result<ClusterText> LoadClusterWithTls(const std::string& file) {
  auto text = config::Load(file == "-" ? "/dev/stdin" : file);
  if (!text.ok()) return LocalFailure(text.status());
  auto parsed = config::Parse(*text, {.joins = true});
  // The only error with a hint is that of plaintext, whose lines a failure cannot show.
  if (!parsed.file && parsed.diagnostics.front().hint.empty()) {
    const std::string errors = config::Render(parsed.diagnostics, *text, file);
    return UsageFailure(errors.substr(0, errors.find('\n')));
  }
  if (!parsed.file || parsed.file->tls.mode == config::TlsMode::kDisabled) {
    return UsageFailure(file +
                        " has no TLS; write tls: { mode: mutual, ca_file: /etc/kvd/tls/ca.pem, "
                        "cert_file: /etc/kvd/tls/node.pem, key_file: /etc/kvd/tls/node.key }");
  }
  return ClusterText{*std::move(text), *std::move(parsed.file)};
}

}  // namespace kvd::kvctl
