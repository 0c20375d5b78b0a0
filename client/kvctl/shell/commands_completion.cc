#include "client/kvctl/shell/commands_completion.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <vector>

#include "client/admin.h"
#include "client/kvctl/cli/contexts.h"
#include "client/kvctl/jobs/render_jobs.h"
#include "client/kvctl/term/layout.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

// Somebody has pressed a key, and waits.
constexpr Duration kTimeout = std::chrono::milliseconds(500);
constexpr Duration kKeysTimeout = std::chrono::seconds(2);  // Of several scans.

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

// The first keys that begin with `prefix` and can be typed. Shells insert what all candidates
// share, so after a full page the search goes on behind that shared beginning.
std::vector<Candidate> KnownKeys(const client::Client& cluster, const std::string& prefix) {
  constexpr uint32_t kKeysShown = 50;
  const auto deadline = std::chrono::steady_clock::now() + kKeysTimeout;
  std::vector<Candidate> found;
  client::KeyRange range{.prefix = prefix};
  client::ScanOptions options{.want = client::Want::kKeys, .limit = kKeysShown};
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
    range.start += '\xff';  // No text has this byte.
    options.after.clear();
    options.limit = 1;
  }
}

// Bash inserts a candidate as it is, and would run a key such as $(reboot).
bool NeedsQuotes(std::string_view word) {
  return word.find_first_of(" !\"#$&'()*,;<>?[\\]^`|~") != std::string_view::npos ||
         word.find("..") != std::string_view::npos;
}

std::vector<Candidate> Known(Session& session, std::string_view wanted, const std::string& begun) {
  if (wanted == "CONTEXT") return SavedContexts(session);
  if (wanted.empty() || wanted == "FILE" || session.Cluster() == nullptr) return {};
  if (wanted == "KEY") return KnownKeys(*session.Cluster(), begun);
  return wanted == "NODE" ? KnownNodes(*session.Cluster()) : KnownJobs(*session.Cluster());
}

}  // namespace

ExitCode PrintCompletionScript(Session& session, const CommandLine& line) {
  const std::string_view script = CompletionScript(line.arguments[0]);
  if (!script.empty()) return session.Print(script);
  return session.Fail(UsageFailure(fmt::format("completion: {} is not one of bash, zsh, fish",
                                               config::InQuotes(line.arguments[0]))));
}

ShellCompletion FindCompletion(Session& session, std::span<const std::string> words) {
  ShellCompletion completion = Complete(words);
  for (Candidate& known : Known(session, completion.wanted, completion.begun)) {
    if (!known.word.starts_with(completion.begun)) continue;
    completion.candidates.push_back({completion.typed + known.word, std::move(known.text)});
  }
  return completion;
}

ExitCode PrintCompletion(Session& session, std::span<const std::string> words) {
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
