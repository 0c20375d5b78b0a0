#include "client/kvctl/cli/settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/str_split.h"
#include "client/kvctl/cli/cluster_traces.h"
#include "client/kvctl/cli/contexts.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/term/layout.h"
#include "common/machine/user_path.h"
#include "config/choices.h"
#include "config/load.h"
#include "config/parse.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

struct Given {
  std::string value;
  std::string source;  // "--timeout" or "KVCTL_TIMEOUT".
  bool by_flag = false;
};

std::optional<Given> Find(std::string_view option, const CommandLine& line,
                          const Surroundings& around) {
  if (const std::string* value = line.Value(option)) {
    return Given{*value, fmt::format("--{}", option), true};
  }
  const auto global = GlobalOptions();
  const auto spec = std::ranges::find(global, option, &OptionSpec::name);
  if (spec == global.end() || spec->environment.empty()) return std::nullopt;
  const auto value = around.environment(spec->environment);
  if (!value || value->empty()) return std::nullopt;
  return Given{*value, std::string(spec->environment), false};
}

constexpr std::array<config::NamedValue<Format>, 6> kFormats = {{
    {"text", Format::kText},
    {"json", Format::kJson},
    {"table", Format::kTable},
    {"raw", Format::kRaw},
    {"hex", Format::kHex},
    {"base64", Format::kBase64},
}};

bool IsForValues(Format format) {
  return format == Format::kRaw || format == Format::kHex || format == Format::kBase64;
}

// Splits at commas and at white space, because addresses are pasted from all kinds of lists.
std::vector<std::string> SplitEndpoints(const std::string& text) {
  return absl::StrSplit(text, absl::ByAnyChar(", \t\r\n"), absl::SkipEmpty());
}

// NO_COLOR (no-color.org) overrides CLICOLOR_FORCE, which overrides the test for a terminal.
bool IsColourful(bool is_terminal, const Surroundings& around) {
  const auto is_set = [&](std::string_view name) {
    const auto value = around.environment(name);
    return value && !value->empty() && !(name == "CLICOLOR_FORCE" && *value == "0");
  };
  if (is_set("NO_COLOR")) return false;
  if (is_set("CLICOLOR_FORCE")) return true;
  return is_terminal && around.environment("TERM").value_or("") != "dumb";
}

// USER@HOST, truncated at a character boundary.
std::string WhoAsks(const Surroundings& around) {
  constexpr size_t kMaxBytes = 128;
  const auto user = around.environment("USER");
  std::string who = Visible(fmt::format("{}@{}", user && !user->empty() ? *user : "somebody",
                                        around.host.empty() ? "somewhere" : around.host));
  size_t end = std::min(who.size(), kMaxBytes);
  while (end < who.size() && (static_cast<unsigned char>(who[end]) & 0xC0U) == 0x80U) --end;
  who.resize(end);
  return who;
}

class SettingsMaker {
 public:
  SettingsMaker(const CommandLine& line, const Surroundings& around)
      : line_(line), around_(around) {}

  Result<Settings> Run() {
    settings_.quiet = line_.Has("quiet");
    settings_.verbose = line_.Has("verbose");
    settings_.yes = line_.Has("yes");
    settings_.asked_by = WhoAsks(around_);
    settings_.home = around_.environment("HOME").value_or("");
    settings_.lock_guard = around_.environment("KVCTL_LOCK_GUARD").value_or("");
    TakeContext();
    settings_.client.insecure = line_.Has("insecure") || context_.contains("insecure");
    TakeOutput();
    TakeColour();
    TakeTerminal();
    TakeTimeout();
    TakeClusterFile();
    TakeEndpoints();
    TakeTls();
    TakeMembers();
    const bool is_named = Find("endpoints") || Find("cluster-file");
    if (!is_named) settings_.unread_cluster_file = ClusterFileOfKvd(around_.environment);
    settings_.knows_of_cluster = is_named || !context_.empty() || settings_.client.tls ||
                                 HasTracesOfCluster(around_.environment);
    if (failure_) return *std::move(failure_);
    return std::move(settings_);
  }

 private:
  [[nodiscard]] std::optional<Given> Find(std::string_view option) const {
    auto said = kvctl::Find(option, line_, around_);
    if (context_.empty() || !IsOfContexts(option)) return said;
    if (said && (said->by_flag || !is_context_named_)) return said;
    const auto saved = context_.find(option);
    if (saved == context_.end()) return std::nullopt;
    return Given{saved->second, fmt::format("{} of the context", option)};
  }

  // Resolves a path, where - means standard input. Returns "" after a failure.
  std::string FileOf(const Given& given) {
    auto file = given.value == "-" && around_.input_file
                    ? around_.input_file()
                    : machine::ResolveUserPath(given.value, settings_.home);
    if (file.ok()) return *std::move(file);
    Fail(given.source + ": " + Message(file.status()));
    return {};
  }

  static bool IsOfContexts(std::string_view option) {
    return std::ranges::find(kContextOptions, option) != kContextOptions.end();
  }

  // A named context overrides the environment variables. The current context is used only if no
  // option or variable says where the cluster is, and the others override their part of it.
  void TakeContext() {
    settings_.contexts_file = ContextsFile(around_.environment);
    settings_.history_file = HistoryFile(around_.environment);
    if (line_.command != nullptr && line_.command->name == "context") return;
    const auto named = Find("context");
    is_context_named_ = named.has_value();
    if (!named && (Find("endpoints") || Find("cluster-file"))) return;
    const auto contexts = LoadContexts(settings_.contexts_file);
    if (!contexts.ok()) return Fail(Message(contexts.status()));
    const std::string& name = named ? named->value : contexts->current;
    const auto it = contexts->saved.find(name);
    if (it != contexts->saved.end()) {
      context_ = it->second;
      context_name_ = name;
      if (context_.contains("cacert") || context_.contains("cert")) settings_.tls_context = name;
    } else if (named) {
      Fail(fmt::format("{}: there is no context {}; kvctl context list shows them", named->source,
                       config::InQuotes(name)));
    }
  }

  void Fail(std::string message) {
    if (!failure_) failure_ = UsageFailure(std::move(message));
  }

  void TakeOutput() {
    const auto given = Find("output");
    if (!given) return;
    const auto format = config::ByName(kFormats, given->value);
    if (!format) {
      return Fail(fmt::format("{}: {} is not one of text, json, table, raw, hex, base64",
                              given->source, config::InQuotes(given->value)));
    }
    const bool fits =
        !IsForValues(*format) || line_.command == nullptr || line_.command->prints_bytes;
    if (fits) {
      settings_.output = *format;
    } else if (given->by_flag) {
      Fail(fmt::format("{} has no {} output; use text, table or json", line_.command->name,
                       given->value));
    }
  }

  void TakeColour() {
    settings_.out_colour = IsColourful(around_.out_is_terminal, around_);
    settings_.err_colour = IsColourful(around_.err_is_terminal, around_);
    const std::string* when = line_.Value("color");
    if (when == nullptr || *when == "auto") return;
    if (*when != "always" && *when != "never") {
      return Fail(
          fmt::format("--color: {} is not one of auto, always, never", config::InQuotes(*when)));
    }
    settings_.out_colour = settings_.err_colour = *when == "always";
  }

  // REQUIRES: TakeOutput() has run.
  void TakeTerminal() {
    settings_.on_terminal = around_.in_is_terminal && around_.out_is_terminal;
    settings_.may_ask =
        settings_.on_terminal && !line_.Has("no-input") && settings_.output != Format::kJson;
    settings_.animated =
        around_.err_is_terminal && around_.environment("TERM").value_or("") != "dumb";
  }

  void TakeTimeout() {
    const auto given = Find("timeout");
    if (!given) return;
    const auto timeout = config::ParseDuration(given->value);
    if (!timeout.ok()) return Fail(given->source + ": " + Message(timeout.status()));
    settings_.client.timeout = *timeout;
    settings_.timeout_given = true;
  }

  void TakeClusterFile() {
    const auto given = Find("cluster-file");
    if (!given) return;
    const std::string name = FileOf(*given);
    if (failure_) return;
    const auto text = config::Load(name);
    if (!text.ok()) return Fail(given->source + ": " + Message(text.status()));
    const auto parsed = config::Parse(*text);
    if (!parsed.file) {
      return Fail(
          fmt::format("{}: {} is not a valid cluster file; kvd --config {} --check-config "
                      "says why",
                      given->source, given->value, given->value));
    }
    settings_.client.endpoints.clear();
    for (const auto& node : parsed.file->nodes) {
      settings_.client.endpoints.push_back(node.address.ToString());
    }
    const auto& tls = parsed.file->tls;
    if (tls.mode == config::TlsMode::kDisabled) {
      settings_.client.insecure |= tls.allow_insecure;
    } else {
      settings_.client.tls = client::Tls{.ca_file = tls.ca_file};
    }
  }

  void TakeEndpoints() {
    const auto given = Find("endpoints");
    if (!given) return;
    settings_.client.endpoints = SplitEndpoints(given->value);
    if (settings_.client.endpoints.empty()) Fail(given->source + " names no endpoint");
  }

  void TakeTls() {
    const std::array<std::pair<std::string_view, std::string client::Tls::*>, 3> files = {{
        {"cacert", &client::Tls::ca_file},
        {"cert", &client::Tls::cert_file},
        {"key", &client::Tls::key_file},
    }};
    for (const auto& [option, member] : files) {
      const auto given = Find(option);
      if (!given) continue;
      if (!settings_.client.tls) settings_.client.tls.emplace();
      (*settings_.client.tls).*member = FileOf(*given);
    }
  }

  // Endpoints on the command line mean those nodes and no others. REQUIRES: TakeTls() has run.
  void TakeMembers() {
    if (failure_ || line_.Has("endpoints") || line_.Has("cluster-file")) return;
    const std::string named = around_.environment("KVCTL_MEMBERS_FILE").value_or("");
    settings_.is_members_file_named = context_.empty() && !named.empty();
    std::string path;
    if (settings_.is_members_file_named) {
      auto resolved = machine::ResolveUserPath(named, settings_.home);
      if (!resolved.ok()) return Fail("KVCTL_MEMBERS_FILE: " + Message(resolved.status()));
      path = *std::move(resolved);
    } else if (!context_.empty()) {
      path = MembersFileOfContext(settings_.contexts_file, settings_.history_file, context_name_);
    }
    if (path.empty()) return;
    settings_.members.emplace(path, settings_.client.endpoints);
    settings_.client = WithKnownMembers(std::move(settings_.client), settings_.members->known());
  }

  const CommandLine& line_;
  const Surroundings& around_;
  Contexts::Options context_;
  std::string context_name_;
  bool is_context_named_ = false;
  Settings settings_;
  std::optional<Failure> failure_;
};

// --to stands for --endpoints, and --to-NAME for --NAME. The variables of kvctl and the other
// options describe the source, so none of them applies to the target.
Result<Settings> TargetSettingsOf(const CommandLine& line, Surroundings around) {
  CommandLine of_target;
  for (const auto& [name, value] : line.options) {
    if (name == "to") of_target.options["endpoints"] = value;
    if (name.starts_with("to-")) of_target.options[name.substr(3)] = value;
  }
  around.environment = [all = around.environment](std::string_view name) {
    return name.starts_with("KVCTL_") ? std::nullopt : all(name);
  };
  Result<Settings> target = SettingsMaker(of_target, around).Run();
  if (!target.ok()) return UsageFailure("the target: " + target.status().message);
  return target;
}

bool NamesTarget(const CommandLine& line) {
  return line.command != nullptr &&
         (line.command->name == "replicate" || line.command->name == "compare") &&
         (line.Has("to") || line.Has("to-context") || line.Has("to-cluster-file"));
}

}  // namespace

Result<Settings> MakeSettings(const CommandLine& line, const Surroundings& around) {
  KVD_ASSIGN_OR_RETURN(Settings settings, SettingsMaker(line, around).Run());
  if (NamesTarget(line)) {
    KVD_ASSIGN_OR_RETURN(const Settings target, TargetSettingsOf(line, around));
    settings.target = target.client;
    settings.target_members = target.members;
    settings.knows_of_cluster = true;
    // It may be the target that does not answer.
    settings.unread_cluster_file.clear();
    settings.tls_context.clear();
  }
  return settings;
}

}  // namespace kvd::kvctl
