#include "client/kvctl/cli/grammar.h"

#include <algorithm>
#include <array>

#include "client/kvctl/cli/grammar_backup.h"
#include "client/kvctl/cli/grammar_data.h"

namespace kvd::kvctl {
namespace {

std::vector<OptionSpec> MakeGlobalOptions() {
  return {
      {"endpoints", 'e', "HOST:PORT[,..]", "KVCTL_ENDPOINTS", "default 127.0.0.1:7400", true},
      {"cluster-file", 0, "FILE", "KVCTL_CLUSTER_FILE", "endpoints and CA from a kvd cluster file"},
      {"cacert", 0, "FILE", "KVCTL_CACERT", "use TLS, trust this CA"},
      {"cert", 0, "FILE", "KVCTL_CERT", "client certificate"},
      {"key", 0, "FILE", "KVCTL_KEY", "its private key"},
      {"insecure", 0, "", "", "plaintext to other machines"},
      {"context", 0, "NAME", "KVCTL_CONTEXT", "a cluster saved with kvctl context add", false,
       "CONTEXT"},
      {"timeout", 't', "DUR", "KVCTL_TIMEOUT", "whole command, default 5s; 0: none"},
      {"output", 'o', "FORMAT", "KVCTL_OUTPUT", "text json table raw hex base64", false,
       "text|json|table|raw|hex|base64"},
      {"color", 0, "WHEN", "", "auto always never; NO_COLOR works too", false, "auto|always|never"},
      {"quiet", 'q', "", "", "no results of writes, only errors"},
      {"verbose", 'v', "", "", "time, owner and hops, on stderr"},
      {"debug", 0, "", "", "gRPC's own log, on stderr"},
      {"yes", 'y', "", "", "begin what would be asked about"},
      {"no-input", 0, "", "", "ask nothing, fail instead"},
      {"help", 'h', "", "", "help, also of one command"},
      {"version", 'V', "", "", "kvctl's version"},
  };
}

std::vector<CommandSpec> ClusterCommands() {
  return {
      {.name = "status",
       .alias = "",
       .usage = "[--watch]",
       .text = "the cluster on one screen",
       .more = "Says what is wrong, what that means for keys, and what to do next. A terminal\n"
               "gets as much of the nodes as fits into a line, -o json everything. rc 0 if it is\n"
               "healthy, 12 if it is degraded, 5 if nobody answers.",
       .examples = {"kvctl status", "kvctl status --watch"},
       .options = {{"watch", 0, "", "", "again every second, until --timeout, q or Ctrl-C"}}},
      {.name = "top",
       .alias = "",
       .usage = "[--interval DUR] [--count N]",
       .text = "what the nodes are doing, live",
       .more = "Reads per second by the node that was asked, writes by the one that owns their\n"
               "partition, and how long half of them and 99% took at most, about; how much the\n"
               "nodes hold, how fast that grows, and the partitions that are written most.\n"
               "q ends it.",
       .examples = {"kvctl top", "kvctl top --interval 5s --count 12 -o json"},
       .options = {{"interval", 0, "DUR", "", "between two looks, default 1s"},
                   {"count", 0, "N", "", "stop after N pages"}}},
      {.name = "doctor",
       .alias = "",
       .usage = "",
       .text = "examine the cluster, and say what to do",
       .more = "Asks every endpoint and every node, and checks versions, majorities, replicas,\n"
               "zones, balance and jobs. For each finding it says what it means and what to do\n"
               "next. rc 0, or 12 if something is wrong that needs doing; advice alone is 0.",
       .examples = {"kvctl doctor"},
       .options = {}},
      {.name = "ring",
       .alias = "locate",
       .usage = "[KEY]",
       .text = "the members and what they own, or where a key lives",
       .more = "The members, then a map with one letter per partition: letter and colour are\n"
               "the owner's, red if it is down. -o table prints one line per partition, -o json\n"
               "one object.",
       .examples = {"kvctl ring", "kvctl ring greeting", "kvctl ring -o json"},
       .max_arguments = 1,
       .choices = "KEY",
       .options = {kKeyEncoding}},
      {.name = "nodes",
       .alias = "",
       .usage = "",
       .text = "the nodes: state, zone, load, version",
       .more = "A terminal gets as much as fits into a line, -o json everything.",
       .examples = {"kvctl nodes", "kvctl nodes -o json"},
       .options = {}},
      {.name = "ping",
       .alias = "",
       .usage = "[NODE]",
       .text = "who answers, and how fast",
       .more = "Without NODE the first endpoint that answers; with NODE that node, at the\n"
               "address the cluster knows.",
       .examples = {"kvctl ping", "kvctl ping n2"},
       .max_arguments = 1,
       .choices = "NODE",
       .options = {}},
      {.name = "log-level",
       .alias = "",
       .usage = "NODE trace|debug|info|warn|error",
       .text = "how much a node writes to its log, from now on",
       .more = "Until the node restarts, or reads its file again (SIGHUP): that says how much\n"
               "it is then. Needs the right admin, and no majority.",
       .examples = {"kvctl log-level n2 debug"},
       .min_arguments = 2,
       .max_arguments = 2,
       .choices = "NODE trace|debug|info|warn|error",
       .options = {}},
      {.name = "wait",
       .alias = "",
       .usage = "--ready [--nodes N] | --job ID",
       .text = "return once the cluster is healthy, or a job done",
       .more = "Looks at the cluster every 100 ms until --timeout. Then rc 12 if it is not\n"
               "healthy, 5 if nobody answered. A job takes its time, unless --timeout is given:\n"
               "rc 12 if it was aborted, or not done by then.",
       .examples = {"kvctl wait --ready --nodes 3 --timeout 60s", "kvctl wait --job 1"},
       .options = {{"ready", 0, "", "", "every node is up, with all its replicas"},
                   {"nodes", 0, "N", "", "and there are at least N"},
                   {"job", 0, "ID", "", "the job has ended", false, "JOB"}}},
  };
}

// What is said of all of them.
constexpr const char* kChanges =
    "On a terminal shows what it would do, asks, and follows the job to its end.\n"
    "Ctrl-C detaches, and the job goes on. Elsewhere it needs --yes, and prints the\n"
    "job. rc 10 if it is refused because it is unsafe, 12 if the job was aborted.";

constexpr OptionSpec kPlan{.name = "plan", .text = "show what it would do, and stop"};
constexpr OptionSpec kWait{.name = "wait", .text = "follow the job to its end"};
constexpr OptionSpec kZone{
    .name = "zone", .value = "Z", .text = "where it will be, for the plan alone"};
constexpr OptionSpec kAddress{
    .name = "address", .value = "HOST:PORT", .text = "where to start it, for what is said of that"};
constexpr OptionSpec kFewerReplicas{.name = "accept-fewer-replicas",
                                    .text = "even if too few nodes remain"};

std::vector<CommandSpec> ChangeCommands() {
  return {
      {.name = "join",
       .alias = "",
       .usage = "NAME [--zone Z] [--address HOST:PORT]",
       .text = "add a node",
       .more = kChanges,
       .examples = {"kvctl join n4 --zone rack-d", "kvctl join n4 --plan"},
       .min_arguments = 1,
       .max_arguments = 1,
       .options = {kZone, kAddress, kPlan, kWait}},
      {.name = "leave",
       .alias = "decommission",
       .usage = "NODE [--accept-fewer-replicas]",
       .text = "let a node hand over what it has, and stop",
       .more = kChanges,
       .examples = {"kvctl leave n2", "kvctl leave n2 --yes --wait"},
       .min_arguments = 1,
       .max_arguments = 1,
       .choices = "NODE",
       .options = {kFewerReplicas, kPlan, kWait}},
      {.name = "remove",
       .alias = "",
       .usage = "NODE --confirm NODE [--accept-fewer-replicas]",
       .text = "give up a node that is lost",
       .more = "Its replicas are made anew from those of other nodes. On a terminal shows what\n"
               "it does, and follows the job to its end. Ctrl-C detaches, and the job goes on.\n"
               "rc 10 if it is refused because it is unsafe, 12 if the job was aborted.",
       .examples = {"kvctl remove n3 --confirm n3", "kvctl remove n3 --plan"},
       .min_arguments = 1,
       .max_arguments = 1,
       .choices = "NODE",
       .options = {{"confirm", 0, "NODE", "", "its name once more"}, kFewerReplicas, kPlan, kWait}},
      {.name = "replace",
       .alias = "",
       .usage = "OLD NEW [--zone Z] [--address HOST:PORT]",
       .text = "put a new node in the place of another",
       .more = kChanges,
       .examples = {"kvctl replace n3 n4"},
       .min_arguments = 2,
       .max_arguments = 2,
       .choices = "NODE",
       .options = {kZone, kAddress, kPlan, kWait}},
      {.name = "rebalance",
       .alias = "",
       .usage = "",
       .text = "spread the replicas as evenly as zones permit",
       .more = kChanges,
       .examples = {"kvctl rebalance --plan"},
       .options = {kPlan, kWait}},
      {.name = "jobs",
       .alias = "",
       .usage = "[ID|--node NODE] [--watch] [--abort]",
       .text = "the changes under way, and the latest that ended",
       .more = "With ID that one, with --node those of that node; rc 3 if there is none. A job\n"
               "that is aborted leads back to where it began. One that waits for its node to\n"
               "call in has no ID yet, and is withdrawn with --node.",
       .examples = {"kvctl jobs", "kvctl jobs 1 --watch", "kvctl jobs 1 --abort",
                    "kvctl jobs --node n4 --abort"},
       .max_arguments = 1,
       .choices = "JOB",
       .options = {{"node", 0, "NODE", "", "those that concern this node"},
                   {"watch", 0, "", "", "until it has ended, or all have"},
                   {"abort", 0, "", "", "undo what it has done so far"}}},
  };
}

CommandSpec BenchCommand() {
  return {.name = "bench",
          .alias = "",
          .usage = "[--workload NAME] [--threads N] [--duration D] [--rate N]",
          .text = "put a load on the cluster, and measure it",
          .more =
              "Loads records first, unless they are there; then runs a workload of YCSB:\n"
              "  a  50% read 50% update     b  95% read 5% update     c  100% read\n"
              "  d  95% read 5% insert, of the latest records         f  50% read 50% rmw\n"
              "  e  95% scan 5% insert; a scan reads 1 to 100 records in key order\n"
              "rmw writes only over the version that it read, and begins again if somebody\n"
              "else wrote.\n"
              "\n"
              "What it writes are the keys bench/000000000000000000 and on, as many as there\n"
              "are records (d and e add some). It touches no other key, and leaves the\n"
              "records for the next run; --clean deletes them, those of an earlier run too.\n"
              "\n"
              "Without --rate a thread does one operation after another. With it so many are\n"
              "due per second, and their latency counts from when they were due, whether or not\n"
              "a thread was free. Latencies are of what was answered, failures are counted\n"
              "beside them: then rc is 7 if the outcome of a write is unknown, else that of the\n"
              "first error. --timeout is of each operation. Ctrl-C ends the run and prints the\n"
              "figures so far.",
          .examples = {"kvctl bench --workload b --threads 32 --duration 30s",
                       "kvctl bench --workload c --threads 1,16,64 --pipeline",
                       "kvctl bench --mix read=80,update=20 --keys uniform --rate 5000",
                       "kvctl bench --no-load --no-run --clean"},
          .options = {{"workload", 0, "NAME", "", "a to f; default a", false, "a|b|c|d|e|f"},
                      {"mix", 0, "KIND=%,..", "", "or shares of read, update, insert, rmw, scan"},
                      {"keys", 0, "HOW", "", "zipf uniform latest; default as in YCSB", false,
                       "zipf|uniform|latest"},
                      {"records", 0, "N", "", "default 100000"},
                      {"key-size", 0, "SIZE", "", "default 24"},
                      {"value-size", 0, "SIZE", "", "default 1KiB; random letters"},
                      {"ttl", 0, "DUR", "", "what the run writes expires after so long"},
                      {"threads", 0, "N[,N..]", "", "at once, default 16; several: a run each"},
                      {"duration", 0, "DUR", "", "of each run, default 10s"},
                      {"rate", 0, "N", "", "operations per second, of all threads together"},
                      {"pipeline", 0, "", "", "on a stream to each owner; else calls of one node"},
                      {"seed", 0, "N", "", "the same seed, the same operations; default 1"},
                      {"prefix", 0, "TEXT", "", "of the keys, bench/ or longer; default bench/"},
                      {"no-load", 0, "", "", "the records are there"},
                      {"no-run", 0, "", "", "only load, or clean"},
                      {"clean", 0, "", "", "delete the records afterwards"}}};
}

std::vector<CommandSpec> ToolCommands() {
  return {
      BenchCommand(),
      {.name = "shell",
       .alias = "",
       .usage = "",
       .text = "one command after the other, with completion",
       .more = "Commands as usual, without kvctl before them; what was said to the shell of\n"
               "where the cluster is goes for all of them. Quotes, backslashes, comments and ~\n"
               "are those of sh. Its operators, such as ; and |, and $NAME are refused, and end\n"
               "a script.\n"
               "\n"
               "Each line of a script waits for the one before. If more than 100 puts without\n"
               "options follow each other, the further ones are sent together and applied in\n"
               "any order, which takes a fraction of the time; with --unordered all of them.\n"
               "The last put, a second put of the same key, and other commands wait for them.\n"
               "Lines are remembered, values too: in $XDG_STATE_HOME/kvctl/history, which only\n"
               "you may read. rc is that of the last command.",
       .examples = {"kvctl shell -e 10.0.0.1:7400", "echo status | kvctl shell",
                    "cat puts.txt | kvctl shell -q", "kvctl shell --stop-on-error < puts.txt"},
       .options = {{"stop-on-error", 0, "", "",
                    "end a script at the first command whose rc is not 0"},
                   {"unordered", 0, "", "", "send puts of a script together, in any order"}}},
      {.name = "context",
       .alias = "",
       .usage = "add NAME -e HOST:PORT[,..] ... | use NAME | list | rm NAME",
       .text = "save where clusters are, under names",
       .more = "add saves what the same line says of --endpoints, --cluster-file, --cacert,\n"
               "--cert, --key and --insecure; use makes it the one that is asked when neither\n"
               "options nor variables say where the cluster is. --context NAME is for one\n"
               "command. They are in $XDG_CONFIG_HOME/kvctl/contexts.json.",
       .examples = {"kvctl context add prod -e 10.0.0.1:7400 --cacert ca.pem",
                    "kvctl context use prod", "kvctl --context prod status"},
       .min_arguments = 1,
       .max_arguments = 2,
       .choices = "add|use|list|rm CONTEXT",
       .options = {}},
      {.name = "completion",
       .alias = "",
       .usage = "bash|zsh|fish",
       .text = "a script with which the shell completes commands",
       .more = "It completes commands, options, what options can be, and the keys, nodes and\n"
               "jobs of the cluster. To have it in every new shell, for bash a line in\n"
               "~/.bashrc: source <(kvctl completion bash). For zsh the same in ~/.zshrc,\n"
               "after compinit. For fish: kvctl completion fish\n"
               "> ~/.config/fish/completions/kvctl.fish. Packages have installed it already.",
       .examples = {"source <(kvctl completion bash)"},
       .min_arguments = 1,
       .max_arguments = 1,
       .choices = "bash|zsh|fish",
       .options = {}},
      {.name = "version",
       .alias = "",
       .usage = "[--server]",
       .text = "kvctl's version",
       .more = "",
       .examples = {"kvctl version --server"},
       .options = {{"server", 0, "", "", "and that of the node that answers"}}},
      {.name = "help",
       .alias = "",
       .usage = "[COMMAND]",
       .text = "this page, or a command's",
       .more = "",
       .examples = {"kvctl help put"},
       .max_arguments = 1,
       .choices = "COMMAND",
       .options = {}},
  };
}

std::vector<CommandSpec> MakeCommands() {
  constexpr auto kGroups =
      std::to_array<std::pair<std::string_view, std::vector<CommandSpec> (*)()>>({
          {"Keys", DataCommands},
          {"Keys", CoordinationCommands},
          {"Many keys", RangeCommands},
          {"Backups", BackupCommands},
          {"State of the cluster", ClusterCommands},
          {"Changes of the cluster", ChangeCommands},
          {"Tools", ToolCommands},
      });
  std::vector<CommandSpec> all;
  for (const auto& [group, commands] : kGroups) {
    for (CommandSpec& command : commands()) {
      command.group = group;
      all.push_back(std::move(command));
    }
  }
  return all;
}

}  // namespace

std::span<const OptionSpec> GlobalOptions() {
  static const std::vector<OptionSpec> options = MakeGlobalOptions();
  return options;
}

std::span<const CommandSpec> Commands() {
  static const std::vector<CommandSpec> commands = MakeCommands();
  return commands;
}

const CommandSpec* FindCommand(std::string_view name) {
  const auto commands = Commands();
  const auto it = std::ranges::find_if(commands, [&](const CommandSpec& command) {
    return command.name == name || (!command.alias.empty() && command.alias == name);
  });
  return it == commands.end() ? nullptr : &*it;
}

}  // namespace kvd::kvctl
