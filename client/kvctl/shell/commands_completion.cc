// completion, version, help; and the candidates that completion scripts ask for.

#include <fmt/format.h>

#include <chrono>
#include <nlohmann/json.hpp>
#include <vector>

#include "client/admin.h"
#include "client/kvctl/cli/contexts.h"
#include "client/kvctl/cli/help.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/jobs/render_jobs.h"
#include "client/kvctl/shell/commands.h"
#include "client/kvctl/term/layout.h"
#include "common/features.h"
#include "common/release.h"
#include "common/version/commit.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

// The timeout of RPCs for completion. Short, because the user is waiting after pressing Tab.
constexpr Duration kTimeout = std::chrono::milliseconds(500);
constexpr Duration kKeysTimeout = std::chrono::seconds(2);  // For all scans together.

std::vector<Candidate> KnownNodes(const client::Client& cluster) {
  std::vector<Candidate> found;
  const auto status = cluster.GetStatus({.timeout = kTimeout});
  if (!status.ok()) return found;
  for (const client::NodeStatus& node : status->nodes) {
    found.push_back(
        {node.name, fmt::format("{} at {}", client::StateName(node.state), node.address)});
  }
  return found;
}

std::vector<Candidate> KnownJobs(const client::Client& cluster) {
  std::vector<Candidate> found;
  const auto jobs = client::Admin(cluster).ListJobs(std::nullopt, {.timeout = kTimeout});
  if (!jobs.ok()) return found;
  for (const client::Job& job : *jobs) {
    found.push_back({job.id != 0 ? std::to_string(job.id) : job.nodes.back(), JobLine(job)});
  }
  return found;
}

std::vector<Candidate> SavedContexts(const Session& session) {
  std::vector<Candidate> found;
  const auto contexts = LoadContexts(session.settings().contexts_file);
  if (!contexts.ok()) return found;
  for (const auto& [name, options] : contexts->saved) {
    const auto place = options.find("endpoints");
    found.push_back({name, place == options.end() ? "" : place->second});
  }
  return found;
}

// Returns the first printable keys that begin with `prefix`. A shell inserts the prefix that all
// candidates share, which may be too long if only the first keys are listed. So after a full page,
// the scan also looks for a key that does not have that shared prefix.
std::vector<Candidate> KnownKeys(const client::Client& cluster, const std::string& prefix) {
  constexpr uint32_t kKeysShown = 50;
  const auto deadline = std::chrono::steady_clock::now() + kKeysTimeout;
  std::vector<Candidate> found;
  client::KeyRange range{.prefix = prefix};
  client::ScanOptions options{.want = client::Want::kKeys, .limit = kKeysShown, .atomic = false};
  while (true) {
    options.timeout = deadline - std::chrono::steady_clock::now();
    if (*options.timeout <= Duration::zero()) return {};
    const auto page = cluster.Scan(range, options);
    if (!page.ok()) return {};
    const size_t before = found.size();
    for (const client::ScanEntry& entry : page->entries) {
      if (Visible(entry.key) == entry.key) found.push_back({entry.key, ""});
    }
    if (page->next.empty()) return found;
    options.after = page->next;
    if (found.size() < kKeysShown || found.size() == before) continue;
    found.back().text = "and more";
    range.start = SharedBeginning(found);
    if (range.start.size() <= prefix.size()) return found;
    range.start += '\xff';  // Skips all text keys with that prefix: UTF-8 has no byte 0xFF.
    options.after.clear();
    options.limit = 1;
  }
}

// Whether `word` contains shell syntax. Bash inserts a completion unquoted, so a key such as
// $(reboot) would be run as a command.
bool NeedsQuotes(std::string_view word) {
  return word.find_first_of(" !\"#$&'()*,;<>?[\\]^`|~") != std::string_view::npos ||
         word.find("..") != std::string_view::npos;
}

std::vector<Candidate> Known(Session& session, std::string_view wanted, const std::string& begun) {
  if (wanted == "CONTEXT") return SavedContexts(session);
  if (wanted.empty() || wanted == "FILE") return {};
  if (session.Report(session.ConnectWithoutAsking()) != ExitCode::kDone) return {};
  if (wanted == "KEY") return KnownKeys(session.cluster(), begun);
  return wanted == "NODE" ? KnownNodes(session.cluster()) : KnownJobs(session.cluster());
}

Result<> PrintCompletionScript(Session& session, const CommandLine& line) {
  const std::string_view script = CompletionScript(line.arguments[0]);
  if (!script.empty()) return session.Print(script);
  return UsageFailure(fmt::format("completion: {} is not one of bash, zsh, fish",
                                  config::InQuotes(line.arguments[0])));
}

Result<> Help(Session& session, const CommandLine& line) {
  if (line.arguments.empty()) {
    const bool is_short = session.console().out_is_terminal() && !line.Has("all");
    return session.Print(is_short ? ShortHelp() : GeneralHelp());
  }
  const CommandSpec* command = FindCommand(line.arguments[0]);
  if (command == nullptr) return UnknownCommand(line.arguments[0]);
  return session.Print(CommandHelp(*command));
}

}  // namespace

std::vector<CommandSpec> InfoCommands() {
  return {
      {.name = "completion",
       .run = PrintCompletionScript,
       .usage = "bash|zsh|fish",
       .text = "print a tab completion script for bash, zsh or fish",
       .more = "The script completes commands, options and their values, as well as the keys,\n"
               "nodes and jobs of the cluster. If you installed kvctl from a package,\n"
               "completion is already set up.\n"
               "\n"
               "For bash, add this line to ~/.bashrc:\n"
               "  source <(kvctl completion bash)\n"
               "\n"
               "For zsh, add this line to ~/.zshrc, after compinit:\n"
               "  source <(kvctl completion zsh)\n"
               "\n"
               "For fish, run this command once:\n"
               "  kvctl completion fish > ~/.config/fish/completions/kvctl.fish",
       .examples = {"source <(kvctl completion bash)"},
       .min_arguments = 1,
       .max_arguments = 1,
       .choices = "bash|zsh|fish"},
      {.name = "version",
       .run = ShowVersion,
       .usage = "[--server]",
       .text = "print the version of kvctl",
       .examples = {"kvctl version --server"},
       .options = {{"server", 0, "", "", "also print the version of the node that answers"}}},
      {.name = "help",
       .run = Help,
       .usage = "[COMMAND | --all]",
       .text = "show the general help, or the help of a command",
       .examples = {"kvctl help put"},
       .max_arguments = 1,
       .choices = "COMMAND",
       .options = {{"all", 0, "", "", "show the full help, even on a terminal"}}},
  };
}

Result<> ShowVersion(Session& session, const CommandLine& line) {
  nlohmann::ordered_json object{
      {"kvctl", ReleaseVersion()}, {"commit", version::Commit()}, {"feature_level", kFeatureLevel}};
  std::string text = fmt::format("kvctl {}\n", version::VersionAndCommit());
  if (line.Has("server")) {
    KVD_RETURN_IF_ERROR(session.Connect());
    const auto server = session.cluster().Ping({.timeout = session.TimeLeft()});
    if (!server.ok()) return server.error();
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

ShellCompletion FindCompletion(Session& session, std::span<const std::string> words) {
  ShellCompletion completion = Complete(words);
  for (Candidate& known : Known(session, completion.wanted, completion.begun)) {
    if (!known.word.starts_with(completion.begun)) continue;
    completion.candidates.push_back({completion.typed + known.word, std::move(known.text)});
  }
  return completion;
}

Result<> PrintCompletion(Session& session, std::span<const std::string> words) {
  const ShellCompletion completion = FindCompletion(session, words);
  if (completion.wanted == "FILE") return session.Print(":file\n");
  std::string out;
  for (const auto& [word, text] : completion.candidates) {
    if (completion.wanted == "KEY" && NeedsQuotes(word)) continue;
    out += fmt::format("{}\t{}\n", Visible(word), Visible(text));
  }
  return session.Print(out);
}

}  // namespace kvd::kvctl
