#include "server/daemon/process/manual.h"

#include <array>
#include <utility>

#include "common/manual_page.h"
#include "config/print.h"
#include "server/daemon/process/exit_code.h"
#include "server/daemon/process/options.h"

namespace kvd::daemon {
namespace {

constexpr std::array<std::pair<ExitCode, std::string_view>, 11> kExitCodes = {{
    {kOk, "a clean stop, or the node left its cluster"},
    {kNotConfirmed, "kvd recover was not told --accept-data-loss; nothing was done"},
    {kUsage, "usage"},
    {kDataDamaged, "data damaged; with an empty data directory the node returns as a new one"},
    {kPortInUse, "a port is in use"},
    {kInternal, "a fault in kvd"},
    {kCannotCreate, "the data directory cannot be created"},
    {kIoError, "the disk failed"},
    {kLocked, "the data directory is in use by another process, or a certificate is not valid yet"},
    {kNoPermission, "permissions of the data directory, or of a file"},
    {kConfiguration, "the cluster file is wrong, or does not fit the data directory"},
}};

std::string DaemonPage(std::string_view date) {
  ManualPage page({.name = "kvd",
                   .section = "8",
                   .date = date,
                   .text = "a node of a distributed key-value store"});
  page.Section("SYNOPSIS");
  page.Typed("kvd [--config FILE] [--node NAME] [--background | --stop] [OPTIONS]");
  page.Typed("kvd --dev [--nodes N] [--listen ADDR] [--background | --stop]");
  page.Typed("kvd recover --data-dir DIR ... [--accept-data-loss]");
  page.Section("DESCRIPTION");
  page.Text(
      "kvd runs one node of a cluster. All nodes share one file, kvd.yaml(5), copied unchanged;\n"
      "which entry of it a node is, --node says, or else the host's name or address. Nodes listed\n"
      "there found the cluster once all of them are up; later ones join it by themselves, or as\n"
      "--join says. kvctl(1) reads and writes it, and changes its shape while it serves.\n"
      "\n"
      "kvd recover works offline: it makes a cluster again of what is left when a majority is "
      "lost\n"
      "for good. kvd recover --help says how.");
  page.Section("OPTIONS");
  for (const auto& [typed, text] : OptionHelp()) page.Item(typed, text);
  page.Section("ENVIRONMENT");
  page.Text(
      "Where the option is not given: KVD_CONFIG, KVD_NODE, KVD_DATA_DIR, KVD_LISTEN,\n"
      "KVD_PEER_LISTEN, KVD_HTTP_LISTEN, KVD_RESP_LISTEN, KVD_LOG_LEVEL, KVD_LOG_FORMAT,\n"
      "KVD_MAX_FEATURE_LEVEL, KVD_ALL_NODES_STOPPED=1.");
  page.Text(
      "KVD_NOTES_DIR names a private folder on a tmpfs, in which the Redis port records its\n"
      "unanswered pops. The default is a folder in /dev/shm. A dot stands for the data directory.");
  page.Section("SIGNALS");
  page.Item(
      "TERM, INT",
      "Hand ownership over, finish what is underway, and end with 0. A second one ends at once, "
      "safely.");
  page.Item("HUP",
            "Read the file again, and apply log level, limits, timeouts, certificates and rules.");
  page.Item("USR1", "Open the log file again, after it was rotated.");
  page.Item("USR2", "Write the node's state to the log.");
  page.Section("FILES");
  page.Item("/etc/kvd/cluster.yaml",
            "The cluster file, if there is no cluster.yaml in the working directory.");
  page.Item("~/.local/state/kvd/",
            "The pid files and logs of --background; $XDG_STATE_HOME moves them.");
  page.Item("/var/lib/kvd/", "The nodes' data directories, unless the cluster file has others.");
  page.Section("EXIT STATUS");
  for (const auto& [code, text] : kExitCodes) page.Item(std::to_string(code), text);
  page.Section("EXAMPLES");
  page.Text(
      "One node to try, without a file:\n"
      "  kvd --dev\n"
      "\n"
      "For tests, on free ports. It prints its address when it serves:\n"
      "  kvd --dev --listen 127.0.0.1:0\n"
      "\n"
      "Is the file right, also for this node?\n"
      "  kvd --config cluster.yaml --node n1 --check-config");
  page.Section("SEE ALSO");
  page.Text("kvctl(1), kvd.yaml(5)");
  return page.text();
}

std::string FilePage(std::string_view date) {
  ManualPage page(
      {.name = "kvd.yaml", .section = "5", .date = date, .text = "the cluster file of kvd"});
  page.Section("DESCRIPTION");
  page.Text(
      "One YAML file describes a cluster, and is copied unchanged to every node: kvd(8) reads it\n"
      "from --config, ./cluster.yaml or /etc/kvd/cluster.yaml. Unknown and repeated keys are\n"
      "mistakes; kvd --check-config lists all mistakes at once, with line and column.\n"
      "\n"
      "What follows is such a file, with every key explained; kvd --print-config=sample prints "
      "it.");
  page.Section("THE FILE");
  page.Verbatim(config::Sample());
  page.Section("SEE ALSO");
  page.Text("kvd(8), kvctl(1)");
  return page.text();
}

}  // namespace

std::string Manual(std::string_view page, std::string_view date) {
  if (page == "kvd.8") return DaemonPage(date);
  if (page == "kvd.yaml.5") return FilePage(date);
  return {};
}

}  // namespace kvd::daemon
