#include "client/kvctl/cli/kept_tls.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <thread>

#include "client/kvctl/cli/contexts.h"

namespace kvd::kvctl {
namespace {

enum class KeptFiles : uint8_t { kNeeded, kInTheWay, kUnknown };

// `waits`: the command waits for a cluster that has yet to start.
KeptFiles ProbeKeptFiles(const Session& session, const KeptTls& kept, bool waits) {
  constexpr Duration kProbeTime = std::chrono::seconds(2);
  constexpr Duration kTimeForCommand = std::chrono::milliseconds(500);
  client::Options options = kept.is_target ? *session.settings().target : session.settings().client;
  const auto with = client::Client::Open(options);
  options.tls = kept.without;
  const auto without = client::Client::Open(options);  // Refuses plaintext that is not allowed.
  if (!without.ok()) return KeptFiles::kUnknown;
  while (true) {
    const client::CallOptions call{
        .timeout = std::min(kProbeTime, session.TimeLeft().value_or(Duration::max()) / 4)};
    const auto answer = with.ok() ? with->Ping(call) : with.error();
    if (answer.ok()) return KeptFiles::kNeeded;
    const auto other = without->Ping(call);
    if (other.ok()) return KeptFiles::kInTheWay;
    const bool is_down = answer.error().metadata.contains(client::kConnectionRefused) ||
                         other.error().metadata.contains(client::kConnectionRefused);
    const bool has_time = session.TimeLeft().value_or(Duration::max()) > kTimeForCommand;
    if (!waits || !is_down || !has_time) return KeptFiles::kUnknown;
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
}

// If this fails, the next command probes again.
void ConfirmKeptFiles(const std::string& file, const std::string& name) {
  auto contexts = LoadContexts(file);
  if (!contexts.ok() || !contexts->saved.contains(name)) return;
  contexts->saved[name].erase(kKeptOptions);
  (void)SaveContexts(file, *contexts).ok();
}

}  // namespace

void CheckKeptTls(Session& session, const CommandLine& line, ShellState* shell) {
  if (line.command == nullptr || line.WantsHelp()) return;
  for (const KeptTls& kept : session.settings().kept_tls) {
    const bool is_remembered = shell != nullptr && kept.has_own_endpoints;
    if (is_remembered && shell->without_kept_tls.contains(kept.context)) {
      session.LeaveOut(kept);
      continue;
    }
    const KeptFiles files = ProbeKeptFiles(session, kept, /*waits=*/line.command->name == "wait");
    if (files == KeptFiles::kNeeded && kept.has_own_endpoints) {
      ConfirmKeptFiles(session.settings().contexts_file, kept.context);
    }
    if (files != KeptFiles::kInTheWay) continue;
    session.LeaveOut(kept);
    if (is_remembered) shell->without_kept_tls.insert(kept.context);
    session.Warn("TLS_FILES_UNUSED",
                 fmt::format("the cluster does not answer with the TLS files that the context {0} "
                             "has kept from its earlier endpoints, so this command {1}. If that is "
                             "right, run kvctl context rm {0}, and add it again",
                             kept.context, kept.without ? "leaves them out" : "uses no TLS"));
  }
}

}  // namespace kvd::kvctl
