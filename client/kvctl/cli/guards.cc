#include "client/kvctl/cli/guards.h"

#include <fmt/format.h>

#include <string>

#include "config/units.h"

namespace kvd::kvctl {

std::optional<Failure> ConfirmCluster(Session& session, const CommandLine& line,
                                      std::string_view danger) {
  const std::string_view command = line.command->name;
  const std::string* name = line.Value("confirm");
  if (name == nullptr) {
    return UsageFailure(
        fmt::format("{}: {}; to go on, name the cluster: --confirm CLUSTER", command, danger));
  }
  const auto ping = session.Cluster()->Ping({.timeout = session.TimeLeft()});
  if (!ping.ok()) return FromError(ping.error());
  if (*name == ping->cluster) return std::nullopt;
  return UsageFailure(fmt::format("{}: --confirm says {}, and the cluster is {}", command,
                                  config::InQuotes(*name), config::InQuotes(ping->cluster)));
}

}  // namespace kvd::kvctl
