#include "client/kvctl/cli/cluster_traces.h"

#include <filesystem>
#include <system_error>

#include "config/load.h"

namespace kvd::kvctl {
namespace {

// The folder of kvd's logs lies beside that of kvctl's history.
bool HasLogOfNode(const std::filesystem::path& history) {
  if (history.empty()) return false;
  std::error_code error;
  for (std::filesystem::directory_iterator at(history.parent_path().parent_path() / "kvd", error);
       !error && at != std::filesystem::directory_iterator(); at.increment(error)) {
    if (!at->path().filename().string().starts_with("dev-")) return true;
  }
  return false;
}

}  // namespace

std::string ClusterFileOfKvd(const Variables& environment) {
  const std::string named = environment("KVD_CONFIG").value_or("");
  return named.empty() ? config::FindDefault().value_or("") : named;
}

bool HasTracesOfCluster(const Variables& environment) {
  const auto contexts = LoadContexts(ContextsFile(environment));
  std::error_code ignored;
  return !contexts.ok() || !contexts->saved.empty() || !ClusterFileOfKvd(environment).empty() ||
         std::filesystem::exists("/var/lib/kvd", ignored) ||
         std::filesystem::exists(".kvd-demo", ignored) || HasLogOfNode(HistoryFile(environment));
}

}  // namespace kvd::kvctl
