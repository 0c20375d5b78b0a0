#include "client/kvctl/replicate/second_cluster.h"

#include <fmt/format.h>

#include <utility>

namespace kvd::kvctl {

std::vector<OptionSpec> WithTargetOptions(std::initializer_list<OptionSpec> own) {
  std::vector<OptionSpec> options = {
      {"to", 0, "HOST:PORT[,..]", "", "addresses of nodes of the target cluster", true},
      {"to-context", 0, "NAME", "", "use this saved context as the target", false, "CONTEXT"},
      {"to-cluster-file", 0, "FILE", "", "read the target from this cluster file"},
      {"to-cacert", 0, "FILE", "", "use TLS to the target, and trust this CA"},
      {"to-cert", 0, "FILE", "", "client certificate for the target"},
      {"to-key", 0, "FILE", "", "private key of that client certificate"},
      {"to-insecure", 0, "", "", "allow plaintext to a remote target"}};
  options.insert(options.end(), own);
  return options;
}

Result<std::unique_ptr<Session>> ConnectBoth(Session& session, const CommandLine& line) {
  if (!session.settings().target) {
    return UsageFailure(
        fmt::format("{}: to where? Add --to HOST:PORT, or --to-context NAME", line.command->name));
  }
  KVD_RETURN_IF_ERROR(session.Connect());
  Settings settings = session.settings();
  settings.client = *session.settings().target;
  settings.members = settings.target_members;
  settings.is_members_file_named = false;
  auto target = std::make_unique<Session>(std::move(settings), session.console());
  target->LiftTimeout();
  if (const Result<> opened = target->Connect(); !opened.ok()) {
    return UsageFailure(
        fmt::format("the target: {}. Its options begin with --to-", opened.status().message));
  }
  return target;
}

client::Result<Uuid> AskClusterId(const Session& session, Duration timeout) {
  const auto ping = session.cluster().Ping({.timeout = timeout});
  if (!ping.ok()) return ping.error();
  if (ping->cluster_id) return *ping->cluster_id;
  return client::Error{.kind = client::ErrorKind::kRefused,
                       .reason = Reason::kNodeJoining,
                       .message = ping->endpoint + " is not in a founded cluster yet"};
}

Result<> CheckTwoClusters(const CommandLine& line, const Uuid& source, const Uuid& target) {
  if (source != target) return Ok();
  return UsageFailure(
      fmt::format("{}: the target is the source, the cluster {}; name another cluster with --to",
                  line.command->name, source.ToString()));
}

}  // namespace kvd::kvctl
