#include "client/kvctl/keys/commands_read.h"

#include <fmt/format.h>

#include <optional>
#include <variant>
#include <vector>

#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/term/layout.h"
#include "common/bytes.h"

namespace kvd::kvctl {
namespace {

ExitCode WriteToFile(Session& session, const std::string& file, const EntryView& entry,
                     bool with_meta) {
  const Format format = session.settings().output;
  const Format as = session.json() || format == Format::kTable ? Format::kRaw : format;
  const Status written = WriteFile(file, RenderValue(*entry.value, as, /*as_line=*/false));
  if (!written.ok()) return session.Fail(LocalFailure(written));
  EntryView meta = entry;
  meta.value = std::nullopt;
  if (session.json()) return session.Print(EntryJson(meta));
  return with_meta ? session.Print(RenderMeta(meta, format)) : ExitCode::kDone;
}

// The values of several keys are a line each. The value of one key is written as it is stored, and
// on a terminal as a line, unless --out names where it goes.
ExitCode WriteEntry(Session& session, const CommandLine& line, const EntryView& entry) {
  const std::string* out = line.Value("out");
  const Format format = session.settings().output;
  const bool with_meta = line.Has("with-meta") || format == Format::kTable;
  if (out != nullptr && *out != "-") return WriteToFile(session, *out, entry, with_meta);
  if (session.json()) return session.Print(EntryJson(entry));
  if (with_meta) return session.Print(RenderMeta(entry, format));
  const bool to_terminal = out == nullptr && session.console().out_is_terminal();
  const bool bytes = format == Format::kText || format == Format::kRaw;
  if (to_terminal && bytes && !IsUtf8(*entry.value)) {
    return session.Fail({.exit_code = ExitCode::kError,
                         .reason = "NOT_TEXT",
                         .message = fmt::format(
                             "the value ({}) is not UTF-8 text and is not written to a terminal; "
                             "use -o hex, -o base64 or --out FILE",
                             FormatBytes(entry.value->size()))});
  }
  const bool as_line = to_terminal || (out == nullptr && line.arguments.size() > 1);
  const std::string value = RenderValue(*entry.value, format, as_line);
  if (to_terminal) return session.Print(TextOnTerminal(value));
  const bool may_lack_newline = format == Format::kText && out == nullptr && !as_line;
  return may_lack_newline ? session.PrintValue(value) : session.Print(value);
}

ExitCode GetOne(Session& session, const CommandLine& line, const client::Client& cluster,
                const std::string& key) {
  const auto options = ReadOptionsOf(line, session.TimeLeft());
  if (const auto* failure = std::get_if<Failure>(&options)) return session.Fail(*failure);
  const auto get = cluster.Get(key, std::get<client::ReadOptions>(options));
  if (!get.ok()) return session.Fail(get.error());
  session.Trace("get", get->served);
  EntryView entry{.key = key,
                  .value = {},
                  .version = {},
                  .stale_by = get->stale_by,
                  .served = get->served,
                  .expires = get->expires};
  if (get->entry) {
    entry.value = get->entry->value;
    entry.version = get->entry->version;
  } else if (const std::string* text = line.Value("default")) {
    entry.value = *text;
  } else {
    return session.Fail(NotFound(key));
  }
  return WriteEntry(session, line, entry);
}

}  // namespace

ExitCode Get(Session& session, const CommandLine& line) {
  const auto keys = KeysOf(line);
  if (const auto* failure = std::get_if<Failure>(&keys)) return session.Fail(*failure);
  if (line.arguments.size() > 1 && line.Has("out")) {
    return session.Fail(UsageFailure("get: --out goes with one KEY"));
  }
  const client::Client* cluster = session.Cluster();
  if (cluster == nullptr) return ExitCode::kUsage;

  ExitCode result = ExitCode::kDone;
  for (const std::string& key : std::get<std::vector<std::string>>(keys)) {
    const ExitCode got = GetOne(session, line, *cluster, key);
    if (got != ExitCode::kDone && got != ExitCode::kNotFound) return got;
    if (got == ExitCode::kNotFound) result = got;
  }
  return result;
}

ExitCode Exists(Session& session, const CommandLine& line) {
  const auto keys = KeysOf(line);
  if (const auto* failure = std::get_if<Failure>(&keys)) return session.Fail(*failure);
  const client::Client* cluster = session.Cluster();
  if (cluster == nullptr) return ExitCode::kUsage;

  ExitCode result = ExitCode::kDone;
  for (const std::string& key : std::get<std::vector<std::string>>(keys)) {
    const auto exists = cluster->Exists(key, {.timeout = session.TimeLeft()});
    if (!exists.ok()) return session.Fail(exists.error());
    session.Trace("exists", exists->served);
    if (!exists->version) result = ExitCode::kNotFound;
    if (!session.json()) continue;
    const ExitCode printed = session.Print(KeyFactJson({.key = key,
                                                        .flag = "exists",
                                                        .holds = exists->version.has_value(),
                                                        .version = exists->version,
                                                        .served = exists->served,
                                                        .expires = exists->expires}));
    if (printed != ExitCode::kDone) return printed;
  }
  return result;
}

ExitCode ShowTtl(Session& session, const std::string& key) {
  const client::Client* cluster = session.Cluster();
  if (cluster == nullptr) return ExitCode::kUsage;
  const auto exists = cluster->Exists(key, {.timeout = session.TimeLeft()});
  if (!exists.ok()) return session.Fail(exists.error());
  session.Trace("ttl", exists->served);
  if (!exists->version) return session.Fail(NotFound(key));
  if (!session.json()) {
    return session.Print(exists->expires ? FormatAge(exists->expires->in) + "\n" : "none\n");
  }
  return session.Print(KeyFactJson({.key = key,
                                    .flag = "expires",
                                    .holds = exists->expires.has_value(),
                                    .version = exists->version,
                                    .served = exists->served,
                                    .expires = exists->expires}));
}

}  // namespace kvd::kvctl
