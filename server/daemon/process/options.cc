#include "server/daemon/process/options.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <cstdlib>
#include <cstring>
#include <sstream>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "common/machine/user_path.h"
#include "common/version/commit.h"
#include "config/choices.h"
#include "config/host_port.h"
#include "config/units.h"

namespace kvd::daemon {
namespace {

constexpr std::string_view kDescription = R"(kvd: one node of a distributed key-value store.

To begin:
  kvd --dev --background                    a node to try, with temporary data
  kvd --dev --stop                          stop it
  kvd -c cluster.yaml -n n1 --background    node n1 of a cluster
  systemctl enable --now kvd@n1             the same as a service of systemd,
                                            with /etc/kvd/cluster.yaml)";

constexpr std::string_view kFooter = R"(More examples:
  kvd --dev --listen 127.0.0.1:0            for tests: take free ports, and
                                            print the address when it serves
  kvd -c cluster.yaml --check-config        is the file right?
  kvd -c new.yaml --check-access client/billing
                                            what would its rules allow?
  kvd -c n4.yaml --join 10.0.0.1:7401       join the cluster of the node at that
                                            peer_address
  kvd recover --help                        when a majority is lost for good

Environment, where the flag is not given: KVD_CONFIG, KVD_NODE, KVD_DATA_DIR,
KVD_LISTEN, KVD_PEER_LISTEN, KVD_HTTP_LISTEN, KVD_RESP_LISTEN, KVD_LOG_LEVEL,
KVD_LOG_FORMAT, KVD_MAX_FEATURE_LEVEL, KVD_ALL_NODES_STOPPED=1.

Signals: TERM and INT stop cleanly (a second one stops at once), HUP reads the
file again.

Exit codes: 0 clean stop, 64 usage, 65 data damaged, 69 port in use, 73 cannot
create the data directory, 74 I/O error, 75 data directory locked, 77 rights,
78 configuration.

Documentation: man kvd, README.md)";

// The text of a setting and its source, so that an error can name the flag or variable.
struct Typed {
  std::string text;
  std::string source;  // "--listen" or "KVD_LISTEN"; empty: not given.
  bool is_flag = false;

  [[nodiscard]] bool given() const { return !source.empty(); }
};

// The unparsed values of all options.
struct Texts {
  Typed config, node, data_dir, listen, peer_listen, http_listen, resp_listen, log_level,
      log_format, max_feature_level;
  std::string print_config, join, check_access, key;
  bool check_config = false;
  bool dev = false;
  std::string pid_file, log_file;
};

// A setting that has both a flag and an environment variable.
struct Setting {
  const char* flags;
  const char* variable;
  Typed Texts::*text;
  const char* placeholder;
  const char* help;
};
constexpr std::array<Setting, 10> kSettings = {{
    {"-c,--config", "KVD_CONFIG", &Texts::config, "FILE",
     "The cluster file (default: cluster.yaml, then /etc/kvd/cluster.yaml)"},
    {"-n,--node", "KVD_NODE", &Texts::node, "NAME", "Which node of the file this is"},
    {"-d,--data-dir", "KVD_DATA_DIR", &Texts::data_dir, "DIR", "Where this node keeps its data"},
    {"--listen", "KVD_LISTEN", &Texts::listen, "ADDR", "Bind here for clients"},
    {"--peer-listen", "KVD_PEER_LISTEN", &Texts::peer_listen, "ADDR", "Bind here for peers"},
    {"--http-listen", "KVD_HTTP_LISTEN", &Texts::http_listen, "ADDR",
     "Bind here for metrics and health; \"\" turns it off"},
    {"--resp-listen", "KVD_RESP_LISTEN", &Texts::resp_listen, "ADDR",
     "Bind here for Redis clients; \"\" turns it off"},
    {"--log-level", "KVD_LOG_LEVEL", &Texts::log_level, "LEVEL",
     "trace, debug, info, warn or error"},
    {"--log-format", "KVD_LOG_FORMAT", &Texts::log_format, "FORMAT", "text, json, journal or auto"},
    {"--max-feature-level", "KVD_MAX_FEATURE_LEVEL", &Texts::max_feature_level, "N",
     "Hold an upgrade open: the cluster does not rise above this feature level"},
}};

void Describe(CLI::App& app, Texts& texts, NodeCommandLine& line) {
  app.footer(std::string(kFooter));
  app.set_version_flag("-V,--version", "kvd " + version::VersionAndCommit());
  for (const Setting& each : kSettings) {
    app.add_option(each.flags, (texts.*each.text).text, each.help)->option_text(each.placeholder);
  }
  app.add_flag("--background", line.in_background,
               "Return when the node serves, or with its error and exit code");
  app.add_flag("--stop", line.stops,
               "Stop the node that the same options have started, and wait for its end");
  app.add_option("--pid-file", texts.pid_file,
                 "With --background or --stop (default: ~/.local/state/kvd/NODE-PORT.pid)")
      ->option_text("FILE");
  app.add_option(
         "--log-file", texts.log_file,
         "Instead of log.file (default with --background: ~/.local/state/kvd/NODE-PORT.log)")
      ->option_text("FILE");
  app.add_option(
         "--join", texts.join,
         "Blank node: ask the cluster of the nodes at these peer addresses to take this one "
         "in; never found one")
      ->option_text("HOST:PORT[,..]");
  app.add_flag("--stay", line.stays,
               "For Kubernetes: a node that left waits to be stopped, and joins anew when started "
               "again");
  app.add_flag("--all-nodes-stopped", line.all_nodes_stopped,
               fmt::format("Open the data of a release before {}. Stop every node of that release "
                           "first; there is no way back",
                           kLowestRelease));
  app.add_flag("--check-config", texts.check_config,
               "Check the cluster file, with --node also what that node needs, and stop");
  auto* access =
      app.add_option(
             "--check-access", texts.check_access,
             "Say what the rules of the cluster file allow a client or an admin, by the URI "
             "of its certificate or its end, like client/NAME, and stop")
          ->option_text("IDENTITY");
  app.add_option("--key", texts.key, "With --check-access: on this key only")
      ->needs(access)
      ->option_text("KEY");
  app.add_option("--print-config", texts.print_config,
                 "Print the configuration in force, or a sample, and stop")
      ->option_text("[=effective|sample]")
      ->expected(0, 1)
      ->default_str("effective")
      ->check(CLI::IsMember({"effective", "sample"}));
  auto* dev = app.add_flag("--dev", texts.dev, "Try kvd: no file, loopback, temporary data");
  app.add_option("--nodes", line.dev_nodes, "With --dev: how many nodes")
      ->needs(dev)
      ->check(CLI::Range(1, 7))
      ->option_text("N");
}

// A flag wins over the variable; a variable that is empty counts as not given.
void FindSources(const CLI::App& app, Texts& texts) {
  for (const Setting& each : kSettings) {
    Typed& typed = texts.*each.text;
    const char* flag = std::strstr(each.flags, "--");
    if (app.count(flag) > 0) {
      typed.source = flag;
      typed.is_flag = true;
      continue;
    }
    const char* value = std::getenv(each.variable);
    if (value == nullptr || *value == '\0') continue;
    typed.text = value;
    typed.source = each.variable;
  }
}

template <typename T>
std::optional<std::string> ParseInto(std::optional<T>& out, const Typed& typed) {
  if (!typed.given()) return std::nullopt;
  auto parsed = T::Parse(typed.text);
  if (!parsed.ok()) return fmt::format("{}: {}", typed.source, Message(parsed.status()));
  out = *parsed;
  return std::nullopt;
}

template <typename T, size_t N>
std::optional<std::string> ChooseInto(std::optional<T>& out, const Typed& typed,
                                      const std::array<config::NamedValue<T>, N>& choices) {
  if (!typed.given()) return std::nullopt;
  out = config::ByName(choices, typed.text);
  if (out) return std::nullopt;
  std::vector<std::string_view> names;
  for (const auto& choice : choices) names.push_back(choice.name);
  return fmt::format("{}: '{}' is none of {}", typed.source, typed.text, fmt::join(names, ", "));
}

// Parses the options that override the cluster file into `out`. Returns the first error, if any.
std::optional<std::string> ReadOverrides(const Texts& texts, config::Overrides& out) {
  for (const Typed* path : {&texts.config, &texts.data_dir}) {
    if (path->given() && path->text.empty()) return fmt::format("{}: names no path", path->source);
  }
  if (texts.data_dir.given()) out.data_dir = texts.data_dir.text;
  if (auto wrong = ParseInto(out.listen, texts.listen)) return wrong;
  if (auto wrong = ParseInto(out.peer_listen, texts.peer_listen)) return wrong;
  if (auto wrong = ParseInto(out.http_listen, texts.http_listen)) return wrong;
  if (auto wrong = ParseInto(out.resp_listen, texts.resp_listen)) return wrong;
  if (auto wrong = ChooseInto(out.log_level, texts.log_level, config::kLogLevels)) return wrong;
  return ChooseInto(out.log_format, texts.log_format, config::kLogFormats);
}

// A level beyond this release's is no error: the setting may be meant for a later release.
std::optional<std::string> ReadMaxFeatureLevel(const Typed& typed, uint32_t& out) {
  if (!typed.given()) return std::nullopt;
  const auto level = config::ParseNumber(typed.text);
  if (!level.ok() || *level == 0) {
    return fmt::format("{}: {} is no feature level; kvctl ping -o json shows the cluster's",
                       typed.source, config::InQuotes(typed.text));
  }
  out = static_cast<uint32_t>(std::min<uint64_t>(*level, kFeatureLevel));
  return std::nullopt;
}

std::optional<std::string> ReadAllNodesStopped(const CLI::App& app, bool& out) {
  const char* value = std::getenv("KVD_ALL_NODES_STOPPED");
  if (app.count("--all-nodes-stopped") > 0 || value == nullptr || *value == '\0') {
    return std::nullopt;
  }
  if (absl::SimpleAtob(value, &out)) return std::nullopt;
  return fmt::format("KVD_ALL_NODES_STOPPED: {} is neither 1 nor 0", config::InQuotes(value));
}

// Parses the addresses of --join. Returns the first error, if any.
std::optional<std::string> ReadJoin(const std::string& text, std::vector<config::HostPort>& out) {
  for (const std::string& word : std::vector<std::string>(absl::StrSplit(text, ','))) {
    auto address = config::HostPort::Parse(word);
    if (!address.ok()) return fmt::format("--join: {}", Message(address.status()));
    if (address->port == 0) {
      return fmt::format("--join: {} has no port to dial", address->ToString());
    }
    if (address->is_wildcard()) {
      return fmt::format("--join: {} is where to listen, nobody can be dialled there",
                         address->ToString());
    }
    out.push_back(*std::move(address));
  }
  return std::nullopt;
}

// Returns an error if a flag conflicts with --dev. Environment variables are simply overridden.
std::optional<std::string> ContradictsDev(const Texts& texts, const NodeCommandLine& line) {
  for (const Typed* typed :
       {&texts.config, &texts.node, &texts.data_dir, &texts.peer_listen, &texts.http_listen}) {
    if (!typed->is_flag) continue;
    return fmt::format(
        "--dev takes no {}: it runs on loopback, with a file and data of its own in a temporary "
        "directory",
        typed->source);
  }
  if (!line.join.empty()) return "--dev founds a cluster of its own, it takes no --join";
  if (line.action != NodeCommandLine::Action::kRun) {
    return "--dev has no cluster file to check or print; leave one of the two out";
  }
  const auto resp = line.overrides.resp_listen.value_or(config::RespListen()).at;
  if (resp && (!resp->is_loopback() || resp->port + (line.dev_nodes - 1) * kDevPortStep > 65535)) {
    return fmt::format(
        "--dev serves Redis clients on loopback only, each node {} ports further; {} {} cannot be "
        "the first",
        kDevPortStep, texts.resp_listen.source, resp->ToString());
  }
  const auto& listen = line.overrides.listen;
  if (!listen) return std::nullopt;
  const int last = listen->port + (line.dev_nodes - 1) * kDevPortStep + config::kPeerPortOffset;
  if (listen->host != "127.0.0.1" || last > 65535) {
    return fmt::format(
        "--dev listens on 127.0.0.1 only, each node on two ports, {} apart; {} {} cannot be the "
        "first",
        kDevPortStep, texts.listen.source, listen->ToString());
  }
  if (line.stops && listen->port == 0 && !line.pid_file) {
    return "port 0 does not tell --stop which cluster to stop; give --listen the first address "
           "that the start has printed";
  }
  return std::nullopt;
}

// Reads --pid-file and --log-file, and checks --background and --stop. Returns the first error, if
// any.
std::optional<std::string> ReadBackground(const CLI::App& app, const Texts& texts,
                                          NodeCommandLine& line) {
  if (app.count("--pid-file") > 0) line.pid_file = texts.pid_file;
  if (app.count("--log-file") > 0) line.log_file = texts.log_file;
  const bool is_of_background = line.in_background || line.stops;
  if (line.pid_file && !is_of_background) return "--pid-file goes with --background or --stop";
  if (is_of_background && line.action != NodeCommandLine::Action::kRun) {
    return "--background and --stop neither check nor print; leave one of the options out";
  }
  if (line.pid_file == "" || line.log_file == "") return "the name of a file is empty";
  return std::nullopt;
}

std::optional<std::string> ResolvePaths(NodeCommandLine& line) {
  const char* home = std::getenv("HOME");
  for (auto* path : {&line.config_path, &line.overrides.data_dir, &line.pid_file, &line.log_file}) {
    if (!*path || (*path)->starts_with("${node}")) continue;
    auto resolved = machine::ResolveUserPath(**path, home == nullptr ? "" : home);
    if (!resolved.ok()) return Message(resolved.status());
    *path = *std::move(resolved);
  }
  return std::nullopt;
}

// What other servers call the option for running in the background.
std::string AdviceOn(const std::vector<std::string>& unknown) {
  for (const std::string& word : unknown) {
    if (word.starts_with("--daemon") || word == "--detach" || word == "--fork" || word == "-D") {
      return "; use --background, or with systemd: systemctl enable --now kvd@NODE";
    }
  }
  return "";
}

Ended UsageError(const std::string& message) {
  return {.code = kUsage, .out = {}, .error = fmt::format("kvd: {}. See kvd --help.\n", message)};
}

}  // namespace

std::variant<NodeCommandLine, Ended> ParseCommandLine(int argc, const char* const* argv) {
  CLI::App app(std::string(kDescription), "kvd");
  Texts texts;
  NodeCommandLine line;
  Describe(app, texts, line);
  try {
    app.parse(argc, argv);
  } catch (const CLI::CallForHelp&) {
    return Ended{.out = HelpOf(app), .error = {}};
  } catch (const CLI::ParseError& error) {
    std::ostringstream out;
    std::ostringstream mistake;
    if (app.exit(error, out, mistake) == 0) return Ended{.out = out.str(), .error = {}};
    return UsageError(error.what() + AdviceOn(app.remaining()));
  }
  FindSources(app, texts);
  using Action = NodeCommandLine::Action;
  if (texts.check_config) line.action = Action::kCheckConfig;
  if (app.count("--check-access") > 0) {
    if (texts.check_access.empty()) return UsageError("--check-access: names nobody");
    line.action = Action::kCheckAccess;
    line.access_of = texts.check_access;
    if (app.count("--key") > 0) line.access_key = texts.key;
  }
  if (app.count("--print-config") > 0) {
    line.action = texts.print_config == "sample" ? Action::kPrintSample : Action::kPrintEffective;
  }
  if (texts.config.given()) line.config_path = texts.config.text;
  if (texts.node.given()) {
    (texts.node.is_flag ? line.node_flag : line.node_environment) = texts.node.text;
  }
  if (const auto wrong = ReadOverrides(texts, line.overrides)) return UsageError(*wrong);
  if (const auto wrong = ReadMaxFeatureLevel(texts.max_feature_level, line.max_feature_level)) {
    return UsageError(*wrong);
  }
  if (const auto wrong = ReadAllNodesStopped(app, line.all_nodes_stopped)) {
    return UsageError(*wrong);
  }
  if (app.count("--join") > 0) {
    if (const auto wrong = ReadJoin(texts.join, line.join)) return UsageError(*wrong);
  }
  if (const auto wrong = ReadBackground(app, texts, line)) return UsageError(*wrong);
  if (const auto wrong = ResolvePaths(line)) return UsageError(*wrong);
  if (!texts.dev) return line;
  if (const auto wrong = ContradictsDev(texts, line)) return UsageError(*wrong);
  line.action = Action::kDev;
  return line;
}

std::vector<OptionText> OptionHelp() {
  CLI::App app;
  Texts texts;
  NodeCommandLine line;
  Describe(app, texts, line);
  return OptionsOf(app);
}

}  // namespace kvd::daemon
