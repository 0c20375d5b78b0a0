// context: clusters saved under names.

#include <fmt/format.h>

#include <filesystem>
#include <nlohmann/json.hpp>
#include <system_error>
#include <utility>

#include "client/kvctl/cli/contexts.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/shell/commands.h"
#include "client/kvctl/term/layout.h"
#include "common/bytes.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

// The options of `line` to save in a context. Paths are made absolute, to work from any folder.
Contexts::Options OptionsOf(const CommandLine& line) {
  Contexts::Options options;
  for (const std::string_view name : kContextOptions) {
    const std::string* value = line.Value(name);
    if (value == nullptr) continue;
    const bool is_file = !value->empty() && name != "endpoints";
    options.emplace(
        name, is_file ? std::filesystem::absolute(*value).lexically_normal().string() : *value);
  }
  return options;
}

std::string AsTyped(const Contexts::Options& options) {
  std::string text;
  for (const auto& [name, value] : options) {
    text +=
        fmt::format("{}--{}{}{}", text.empty() ? "" : " ", name, value.empty() ? "" : " ", value);
  }
  return text;
}

// The TLS files of `old` that `given` does not replace. A certificate goes with its key.
Contexts::Options KeptTlsFiles(Contexts::Options old, const Contexts::Options& given) {
  if (given.contains("insecure")) return {};
  std::erase_if(old, [&](const auto& option) {
    if (option.first == "cacert") return given.contains("cacert");
    if (option.first != "cert" && option.first != "key") return true;
    return given.contains("cert") || given.contains("key");
  });
  return old;
}

std::string ListText(const Contexts& contexts, bool colour) {
  if (contexts.saved.empty()) return "no contexts; kvctl help context says how to add one\n";
  Table table;
  table.AddColumns({"CURRENT", "NAME", "OPTIONS"});
  for (const auto& [name, options] : contexts.saved) {
    table.AddRow({{name == contexts.current ? "*" : " "}, {name}, {AsTyped(options)}});
  }
  return table.Render(colour);
}

std::string ListJson(const Contexts& contexts) {
  std::string out;
  for (const auto& [name, options] : contexts.saved) {
    nlohmann::ordered_json object = {{"name", Visible(name)},
                                     {"current", name == contexts.current}};
    for (const auto& [option, value] : options) object[Visible(option)] = Visible(value);
    out += object.dump() + "\n";
  }
  return out;
}

class Editor {
 public:
  Editor(Session& session, const CommandLine& line, Contexts contexts)
      : session_(session), line_(line), contexts_(std::move(contexts)) {}

  Result<> Run() {
    const std::string& what = line_.arguments[0];
    if (what == "list") {
      return session_.Print(session_.json() ? ListJson(contexts_)
                                            : ListText(contexts_, session_.settings().out_colour));
    }
    if (what != "add" && what != "use" && what != "rm") {
      return Wrong(fmt::format("{} is not one of add, use, list, rm", config::InQuotes(what)));
    }
    if (line_.arguments.size() < 2)
      return Wrong(fmt::format("which one? kvctl context {} NAME", what));
    const std::string& name = line_.arguments[1];
    if (what == "add") return Add(name);
    if (!contexts_.saved.contains(name)) {
      return NotFoundFailure(fmt::format("there is no context {}; kvctl context list shows them",
                                         config::InQuotes(name)));
    }
    return what == "use" ? Use(name) : Remove(name);
  }

 private:
  static Failure Wrong(const std::string& why) { return UsageFailure("context: " + why); }

  // The file of contexts is JSON, which holds only UTF-8.
  static Failure NotText(const std::string& value) {
    return Wrong(fmt::format("{} is not UTF-8, and cannot be saved; give it another name",
                             config::InQuotes(value)));
  }

  Result<> Add(const std::string& name) {
    if (name.empty()) return Wrong("the name is empty");
    Contexts::Options options = OptionsOf(line_);
    if (!options.contains("endpoints") && !options.contains("cluster-file")) {
      return Wrong(fmt::format("where is it? kvctl context add {} -e HOST:PORT", name));
    }
    if (!IsUtf8(name)) return NotText(name);
    for (const auto& [option, value] : options) {
      if (!IsUtf8(value)) return NotText(value);
      if (*line_.Value(option) == "-") {
        return Wrong(fmt::format("--{}: standard input (-) cannot be saved; name a file", option));
      }
    }
    const Contexts::Options kept = KeptTlsFiles(contexts_.saved[name], options);
    options.insert(kept.begin(), kept.end());
    if (!kept.empty()) {
      session_.Note(fmt::format("{0} keeps {1}; to drop that, first run kvctl context rm {0}", name,
                                AsTyped(kept)));
    }
    ForgetMembers(name);  // The same endpoints may mean another cluster now.
    contexts_.saved[name] = std::move(options);
    if (contexts_.current == name) return Save("saved; it is the current one");
    return Save(fmt::format("saved; kvctl context use {} makes it the current one", name));
  }

  Result<> Use(const std::string& name) {
    contexts_.current = name;
    return Save(fmt::format("{} is asked from now on", name));
  }

  void ForgetMembers(const std::string& name) {
    const Settings& settings = session_.settings();
    std::error_code ignored;
    std::filesystem::remove(
        MembersFileOfContext(settings.contexts_file, settings.history_file, name), ignored);
  }

  Result<> Remove(const std::string& name) {
    ForgetMembers(name);
    contexts_.saved.erase(name);
    if (contexts_.current == name) contexts_.current.clear();
    return Save("removed");
  }

  Result<> Save(const std::string& done) {
    KVD_RETURN_IF_ERROR(FromLocal(SaveContexts(session_.settings().contexts_file, contexts_)));
    session_.Note(done);
    return Ok();
  }

  Session& session_;
  const CommandLine& line_;
  Contexts contexts_;
};

Result<> Context(Session& session, const CommandLine& line) {
  const std::string& file = session.settings().contexts_file;
  if (file.empty()) {
    return Failure{.exit_code = ExitCode::kError,
                   .reason = "LOCAL_FILE",
                   .message = "nowhere to save contexts: set HOME or XDG_CONFIG_HOME"};
  }
  auto contexts = LoadContexts(file);
  if (!contexts.ok()) return LocalFailure(contexts.status());
  return Editor(session, line, *std::move(contexts)).Run();
}

constexpr std::string_view kContextHelpText =
    "A context is a named set of connection options. \"add\" saves the options\n"
    "--endpoints, --cluster-file, --cacert, --cert, --key and --insecure from its\n"
    "command line. Contexts are stored in $XDG_CONFIG_HOME/kvctl/contexts.json.\n"
    "\n"
    "\"use\" selects the default context. It applies whenever no option or environment\n"
    "variable names endpoints or a cluster file. The four TLS options override only\n"
    "their own setting in the context. To use another context for a single command,\n"
    "give --context NAME.\n"
    "\n"
    "If you add a name that already exists, the context keeps the TLS files that you\n"
    "do not replace, unless you give --insecure. To drop those files, run \"rm\"\n"
    "before \"add\".\n"
    "\n"
    "A context learns the members of its cluster as you use it, so it keeps working\n"
    "after its original nodes have been replaced. Set KVCTL_MEMBERS_FILE=FILE to get\n"
    "the same behaviour with KVCTL_ENDPOINTS or KVCTL_CLUSTER_FILE.";

}  // namespace

CommandSpec ContextCommand() {
  return {.name = "context",
          .run = Context,
          .usage = "add NAME -e HOST:PORT[,..] ... | use NAME | list | rm NAME",
          .text = "save the connection settings of clusters under names",
          .more = kContextHelpText,
          .examples = {"kvctl context add prod -e 10.0.0.1:7400 --cacert ca.pem",
                       "kvctl context use prod", "kvctl --context prod status"},
          .min_arguments = 1,
          .max_arguments = 2,
          .choices = "add|use|list|rm CONTEXT"};
}

}  // namespace kvd::kvctl
