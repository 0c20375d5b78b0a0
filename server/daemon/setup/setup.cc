#include "server/daemon/setup/setup.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "common/machine/cpus.h"
#include "common/text.h"
#include "config/diagnostic.h"
#include "config/load.h"
#include "config/parse.h"
#include "config/print.h"
#include "config/which_node.h"
#include "server/daemon/process/started_by.h"
#include "server/daemon/setup/access.h"
#include "server/daemon/setup/certificates.h"
#include "server/daemon/setup/module_options.h"
#include "server/daemon/setup/reach.h"
#include "server/daemon/setup/rights.h"
#include "server/storage/data_dir.h"
#include "server/topology/topology.h"

namespace kvd::daemon {
namespace {

// Whether the command line has an option that applies to a single node.
bool IsForOneNode(const NodeCommandLine& line) {
  const config::Overrides& overrides = line.overrides;
  return line.node_flag || line.node_environment || overrides.data_dir || overrides.listen ||
         overrides.peer_listen || overrides.http_listen || overrides.resp_listen;
}

ExitError Misconfigured(std::string message) {
  return {kConfiguration, std::move(message)};
}

std::string HostName() {
  std::array<char, 256> name{};
  gethostname(name.data(), name.size() - 1);
  return name.data();
}

std::string WithDomain(const std::string& name) {
  addrinfo hints{};
  hints.ai_flags = AI_CANONNAME;
  addrinfo* list = nullptr;
  if (getaddrinfo(name.c_str(), nullptr, &hints, &list) != 0) return name;
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owned(list, freeaddrinfo);
  return list->ai_canonname != nullptr ? list->ai_canonname : name;
}

std::vector<std::string> LocalAddresses() {
  ifaddrs* list = nullptr;
  if (getifaddrs(&list) != 0) return {};  // E.g. under systemd hardening; --node is then needed.
  const std::unique_ptr<ifaddrs, decltype(&freeifaddrs)> owned(list, freeifaddrs);
  std::vector<std::string> addresses;
  for (const ifaddrs* at = list; at != nullptr; at = at->ifa_next) {
    if (at->ifa_addr == nullptr) continue;
    const int family = at->ifa_addr->sa_family;
    if (family != AF_INET && family != AF_INET6) continue;
    std::array<char, NI_MAXHOST> host{};
    const socklen_t size = family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
    if (getnameinfo(at->ifa_addr, size, host.data(), host.size(), nullptr, 0, NI_NUMERICHOST) ==
        0) {
      addresses.emplace_back(host.data());
    }
  }
  return addresses;
}

// Looks up host names only if the node is not otherwise determined, because a resolver may be slow.
config::Whereabouts Here(const NodeCommandLine& line, const config::ClusterFile& file) {
  config::Whereabouts here{.node_flag = line.node_flag, .node_environment = line.node_environment};
  if (line.node_flag || line.node_environment || file.nodes.size() == 1) return here;
  const std::string name = HostName();
  here.short_host_name = name.substr(0, name.find('.'));
  here.full_host_name = WithDomain(name);
  here.local_addresses = LocalAddresses();
  return here;
}

struct Loaded {
  std::string path;
  std::string text;
  config::ClusterFile file;
  std::string warnings;
};

Ended Ends(const ExitError& failure) {
  const bool several_lines = failure.message.ends_with('\n');
  return {.code = failure.code,
          .out = {},
          .error = several_lines ? failure.message : "kvd: " + failure.message + "\n"};
}

bool IsBoundToCluster(const NodeCommandLine& line, const config::ClusterFile& file,
                      const std::string& path) {
  const auto index = config::WhichNode(file, path, Here(line, file));
  if (!index.ok()) return false;
  const auto identity =
      storage::PeekIdentity(config::Resolve(file, *index, line.overrides).data_dir);
  return identity.ok() && identity->has_value() && !(*identity)->cluster_id.is_nil();
}

// Returns the topology in the node's data directory, if that can be read and lists the node.
std::optional<topology::Topology> PeekTopology(const config::NodeSettings& node) {
  const auto record = storage::PeekRecord(node.data_dir, storage::KeptRecord::kTopology);
  if (!record.ok() || !*record) return std::nullopt;
  auto stored = topology::DecodeAsStored(**record);
  if (!stored.ok() || stored->FindName(node.name) == nullptr) return std::nullopt;
  return *std::move(stored);
}

// Checks the settings that are fixed at founding against the data of the node `named`. Without a
// name it takes each node that has data on this machine, where another cluster may use the path.
Status CheckAgainstData(const config::ClusterFile& file,
                        const std::optional<config::NodeSettings>& named) {
  for (size_t i = 0; i < (named ? 1 : file.nodes.size()); ++i) {
    const config::NodeSettings node = named ? *named : config::Resolve(file, i);
    const auto stored = PeekTopology(node);
    if (!stored || (!named && stored->cluster_name != file.cluster.name)) continue;
    KVD_RETURN_IF_ERROR(
        Annotate(topology::CheckTerms(TermsOf(file), *stored),
                 fmt::format("{} would not start on {}", node.name, node.data_dir)));
  }
  return OkStatus();
}

OrFailure<Loaded> LoadFile(const NodeCommandLine& line) {
  const StatusOr<std::string> path = line.config_path ? *line.config_path : config::FindDefault();
  if (!path.ok()) return Misconfigured(Message(path.status()));
  const auto text = config::Load(*path);
  if (!text.ok()) return Misconfigured(Message(text.status()));
  config::ParseResult parsed = config::Parse(*text, {.joins = !line.join.empty()});
  if (!parsed.file) {
    // The file of a cluster that has shrunk may list too few nodes for its old cluster.replication.
    config::ParseResult of_member = config::Parse(*text, {.joins = true});
    if (of_member.file && IsBoundToCluster(line, *of_member.file, *path))
      parsed = std::move(of_member);
  }
  std::string rendered = config::Render(parsed.diagnostics, *text, *path);
  if (!parsed.file) return Misconfigured(std::move(rendered));
  return Loaded{*path, *text, *std::move(parsed.file), std::move(rendered)};
}

}  // namespace

OrFailure<Setup> MakeSetup(const NodeCommandLine& line, std::optional<uint64_t> memory_limit) {
  KVD_ASSIGN_OR_FAIL(Loaded loaded, LoadFile(line));
  auto index = config::WhichNode(loaded.file, loaded.path, Here(line, loaded.file));
  if (!index.ok()) return Misconfigured(Message(index.status()));
  Setup setup{.file = std::move(loaded.file),
              .node = {},
              .path = loaded.path,
              .join = line.join,
              .stays = line.stays,
              .warnings = loaded.warnings,
              .max_feature_level = line.max_feature_level,
              .all_nodes_stopped = line.all_nodes_stopped,
              .started_by = std::string(StartedBy(Origin::OfThisProcess(line.in_background)))};
  if (line.log_file) setup.file.log.file = *line.log_file;
  setup.memory = ShrinkDefaults(setup.file, loaded.text, memory_limit.value_or(0));
  setup.node = config::Resolve(setup.file, *index, line.overrides);
  setup.threads = CountThreads(machine::UsableCpus(), setup.node.shards);
  if (const Status fits = config::CheckOverridden(setup.file, setup.node); !fits.ok()) {
    return Misconfigured(Message(fits));
  }
  return setup;
}

std::string AbsoluteDataDir(const Setup& setup) {
  std::error_code error;
  const auto path = std::filesystem::absolute(setup.node.data_dir, error);
  return error ? setup.node.data_dir : path.string();
}

Ended CheckConfig(const NodeCommandLine& line) {
  const auto loaded = LoadFile(line);
  if (const auto* failure = std::get_if<ExitError>(&loaded)) return Ends(*failure);
  const auto& [path, text, file, warnings] = std::get<Loaded>(loaded);
  Ended ended{.out = {}, .error = warnings};
  std::optional<config::NodeSettings> named;
  if (line.node_flag || line.node_environment) {
    auto setup = MakeSetup(line);
    if (const auto* failure = std::get_if<ExitError>(&setup)) return Ends(*failure);
    const auto& made = std::get<Setup>(setup);
    named = made.node;
    if (const auto wrong = WhatIsOutOfReach(made)) return Ends({kConfiguration, *wrong});
    if (const auto why = WhyNobodyGetsHere(made)) {
      ended.error += fmt::format("{}: warning: {}\n", made.path, *why);
    }
    const auto certificates = CertificatesOf(made);
    if (const auto* failure = std::get_if<ExitError>(&certificates)) {
      return Ends({kConfiguration, failure->message});
    }
    if (const auto& own = std::get<MaybeCertificates>(certificates)) {
      const auto refused = WhatClientsRefuse(made, *own);
      if (refused) ended.error += fmt::format("{}: warning: {}\n", made.path, *refused);
    }
  }
  if (const Status fits = CheckAgainstData(file, named); !fits.ok()) {
    return Ends({kConfiguration, fmt::format("{}: {}", path, Message(fits))});
  }
  ended.out =
      fmt::format("{}: ok, cluster {}, {}, {}\n", path, file.cluster.name,
                  Plural(file.nodes.size(), "node"), Plural(file.cluster.partitions, "partition"));
  return ended;
}

Ended CheckAccess(const NodeCommandLine& line) {
  auto loaded = LoadFile(line);
  if (const auto* failure = std::get_if<ExitError>(&loaded)) return Ends(*failure);
  const auto& [path, text, file, warnings] = std::get<Loaded>(loaded);
  return {.out = DescribeAccess(file, line.access_of, line.access_key),
          .error = warnings + DescribeWhatFileOmits(file)};
}

namespace {

Ended PrintClusterWide(const NodeCommandLine& line) {
  auto loaded = LoadFile(line);
  if (const auto* failure = std::get_if<ExitError>(&loaded)) return Ends(*failure);
  auto& [path, text, file, warnings] = std::get<Loaded>(loaded);
  file.log.level = line.overrides.log_level.value_or(file.log.level);
  file.log.format = line.overrides.log_format.value_or(file.log.format);
  return {.out = config::PrintClusterWide(file), .error = warnings};
}

}  // namespace

Ended PrintConfig(const NodeCommandLine& line) {
  if (line.action == NodeCommandLine::Action::kPrintSample) {
    return {.out = std::string(config::Sample()), .error = {}};
  }
  auto setup = MakeSetup(line);
  if (const auto* failure = std::get_if<ExitError>(&setup)) {
    return IsForOneNode(line) ? Ends(*failure) : PrintClusterWide(line);
  }
  const auto& made = std::get<Setup>(setup);
  return {.out = config::PrintEffective(made.file, made.node), .error = made.warnings};
}

}  // namespace kvd::daemon
