#include "client/kvctl/shell/commands_tools.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "client/kvctl/cli/help.h"
#include "client/kvctl/term/layout.h"
#include "common/features.h"
#include "common/release.h"
#include "common/version/commit.h"

namespace kvd::kvctl {

ExitCode ShowVersion(Session& session, const CommandLine& line) {
  nlohmann::ordered_json object{
      {"kvctl", ReleaseVersion()}, {"commit", version::Commit()}, {"feature_level", kFeatureLevel}};
  std::string text = fmt::format("kvctl {}\n", version::VersionAndCommit());
  if (line.Has("server")) {
    const client::Client* cluster = session.Cluster();
    if (cluster == nullptr) return ExitCode::kUsage;
    const auto server = cluster->Ping({.timeout = session.TimeLeft()});
    if (!server.ok()) return session.Fail(server.error());
    object["server"] = {{"kvd", Visible(server->version)},
                        {"node", Visible(server->node)},
                        {"endpoint", server->endpoint},
                        {"feature_level", server->feature_level}};
    text += Visible(fmt::format("kvd   {} ({} at {})", server->version, server->node,
                                server->endpoint)) +
            "\n";
  }
  return session.Print(session.json() ? object.dump() + "\n" : text);
}

ExitCode Help(Session& session, const CommandLine& line) {
  if (line.arguments.empty()) return session.Print(GeneralHelp());
  const CommandSpec* command = FindCommand(line.arguments[0]);
  if (command == nullptr) return session.Fail(UnknownCommand(line.arguments[0]));
  return session.Print(CommandHelp(*command));
}

}  // namespace kvd::kvctl
