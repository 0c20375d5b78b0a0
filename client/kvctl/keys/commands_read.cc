// get, exists: reads of single keys.

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <optional>
#include <vector>

#include "client/files/file.h"
#include "client/kvctl/bulk/large_string.h"
#include "client/kvctl/bulk/whole_key.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/keys/commands.h"
#include "client/kvctl/term/escape.h"
#include "common/bytes.h"
#include "common/collection_format.h"

namespace kvd::kvctl {
namespace {

Result<> WriteToFile(Session& session, const std::string& file, const EntryView& entry,
                     bool with_meta) {
  const Format format = session.settings().output;
  const Format as = session.json() || format == Format::kTable ? Format::kRaw : format;
  KVD_RETURN_IF_ERROR(
      FromLocal(files::WriteFile(file, RenderValue(*entry.value, as, /*as_line=*/false))));
  EntryView meta = entry;
  meta.value = std::nullopt;
  if (session.json()) return session.Print(EntryJson(meta));
  return with_meta ? session.Print(RenderMeta(meta, format)) : Ok();
}

// Outputs one result of get. With several keys, each value gets a line. A single value is written
// exactly as stored, plus a newline if it goes to a terminal and --out is not given.
Result<> WriteEntry(Session& session, const CommandLine& line, EntryView entry) {
  const std::string* out = line.Value("out");
  const Format format = session.settings().output;
  const bool with_meta = line.Has("with-meta") || format == Format::kTable;
  if (out != nullptr && *out != "-") return WriteToFile(session, *out, entry, with_meta);
  if (session.json()) return session.Print(EntryJson(entry));
  const bool to_terminal = out == nullptr && session.console().out_is_terminal();
  const bool for_people = to_terminal && (format == Format::kText || format == Format::kTable);
  const auto elements = for_people ? RenderCollection(*entry.value) : std::nullopt;
  if (elements) entry.value = *elements;
  if (with_meta) return session.Print(RenderMeta(entry, format));
  const bool bytes = format == Format::kText || format == Format::kRaw;
  if (to_terminal && bytes && !IsUtf8(*entry.value)) {
    return Failure{
        .exit_code = ExitCode::kError,
        .reason = "NOT_TEXT",
        .message = fmt::format("the value ({}) is not UTF-8 text and is not written to a terminal; "
                               "use -o hex, -o base64 or --out FILE",
                               FormatBytes(entry.value->size()))};
  }
  const bool as_line = to_terminal || (out == nullptr && line.arguments.size() > 1);
  const std::string value = RenderValue(*entry.value, format, as_line);
  if (to_terminal) return session.Print(TextOnTerminal(value));
  const bool may_lack_newline = format == Format::kText && out == nullptr && !as_line;
  return may_lack_newline ? session.PrintValue(value) : session.Print(value);
}

// Describes the key, except where a program would take the description for the value.
Result<> ShowLargeCollection(Session& session, const CommandLine& line, const EntryView& entry) {
  const Format format = session.settings().output;
  const std::string description = DescribeLargeCollection(*entry.root);
  if (!line.Has("out")) {
    if (session.json()) return session.Print(EntryJson(entry));
    if (line.Has("with-meta") || format == Format::kTable)
      return session.Print(RenderMeta(entry, format));
    if (session.console().out_is_terminal()) return session.Print(description + "\n");
  }
  return MoreThanOneValue(entry.key, *entry.root);
}

// Whether get reads its keys together, so that they are of one moment.
bool ReadsTogether(const CommandLine& line) {
  const std::string* consistency = line.Value("consistency");
  if (line.Has("no-atomic") || (consistency != nullptr && *consistency == "stale")) return false;
  return line.arguments.size() > 1 || line.Has("atomic");
}

// The parts are those of one moment, so the string may be newer than `entry`.
Result<> ShowLargeString(Session& session, const CommandLine& line, EntryView entry) {
  const std::string key(entry.key);
  WholeKeyReader reader = BulkKeyReader(session);
  KVD_ASSIGN_OR_RETURN(
      const client::KeyRoot whole,
      ReadListedString(reader, key, ReadsTogether(line) ? entry.version : std::nullopt));
  entry.version = whole.version;
  entry.value = whole.value;
  return WriteEntry(session, line, entry);
}

Result<> ShowAnswer(Session& session, const CommandLine& line, const std::string& key,
                    const client::GetAnswer& get) {
  session.Trace("get", get.served);
  EntryView entry{.key = key,
                  .value = {},
                  .version = {},
                  .stale_by = get.stale_by,
                  .served = get.served,
                  .expires = get.expires};
  if (get.entry) {
    entry.version = get.entry->version;
    if (get.entry->has_parts) {
      if (collection::LengthOfLargeString(get.entry->root)) {
        return ShowLargeString(session, line, entry);
      }
      entry.root = get.entry->root;
      return ShowLargeCollection(session, line, entry);
    }
    entry.value = get.entry->value;
  } else if (const std::string* text = line.Value("default")) {
    entry.value = *text;
  } else {
    return NotFound(key);
  }
  return WriteEntry(session, line, entry);
}

Result<> GetOne(Session& session, const CommandLine& line, const std::string& key) {
  KVD_ASSIGN_OR_RETURN(const client::ReadOptions options, ReadOptionsOf(line, session.TimeLeft()));
  const auto get = session.cluster().Get(key, options);
  if (!get.ok()) return get.error();
  return ShowAnswer(session, line, key, *get);
}

Result<> GetAtOnce(Session& session, const CommandLine& line,
                   const std::vector<std::string>& keys) {
  KVD_ASSIGN_OR_RETURN(const client::ReadOptions options, ReadOptionsOf(line, session.TimeLeft()));
  const auto answers = session.cluster().GetMany(keys, options);
  size_t shown = 0;
  return ForEachKey(session, keys, [&](const std::string& key) -> Result<> {
    const auto& answer = answers[shown++];
    if (!answer.ok()) return answer.error();
    return ShowAnswer(session, line, key, *answer);
  });
}

Result<> Get(Session& session, const CommandLine& line) {
  KVD_ASSIGN_OR_RETURN(const std::vector<std::string> keys, KeysOf(line));
  if (line.arguments.size() > 1 && line.Has("out")) {
    return UsageFailure("get: --out goes with one KEY");
  }
  KVD_RETURN_IF_ERROR(session.Connect());

  const auto get_one = [&](const std::string& key) { return GetOne(session, line, key); };
  Result<> result =
      ReadsTogether(line) ? GetAtOnce(session, line, keys) : ForEachKey(session, keys, get_one);
  const bool only_values = !line.Has("with-meta") && session.settings().output != Format::kTable;
  if (keys.size() > 1 && only_values && result.exit_code() == ExitCode::kNotFound) {
    session.Note("an absent key has no line, so later values move up; use --default '' or -o json");
  }
  return result;
}

Result<> Exists(Session& session, const CommandLine& line) {
  KVD_ASSIGN_OR_RETURN(const std::vector<std::string> keys, KeysOf(line));
  KVD_RETURN_IF_ERROR(session.Connect());

  ExitCode result = ExitCode::kDone;
  for (const std::string& key : keys) {
    const auto exists = session.cluster().Exists(key, {.timeout = session.TimeLeft()});
    if (!exists.ok()) return exists.error();
    session.Trace("exists", exists->served);
    if (!exists->version) result = ExitCode::kNotFound;
    if (!session.json()) continue;
    KVD_RETURN_IF_ERROR(session.Print(
        KeyJson(key, FlagAndVersion("exists", exists->version), exists->served, exists->expires)));
  }
  return ExitWith(result);
}

constexpr std::string_view kGetHelpText =
    "Prints exactly the bytes that were stored. On a terminal, kvctl adds a newline,\n"
    "escapes control characters, and refuses to print binary data. The exit code is\n"
    "3 if a key does not exist.\n"
    "\n"
    "Up to 16,384 keys are read atomically, unless you ask for a stale read. With\n"
    "several keys, and in kvctl shell, each value ends with a newline, except with\n"
    "-o raw. A missing key produces no line, so the later values move up. A script\n"
    "that reads values by position should therefore use --default '', or -o json,\n"
    "which includes the keys.\n"
    "\n"
    "On a terminal, a Redis hash or other collection is shown with one element per\n"
    "line, and a large collection only as its type and size. A large collection\n"
    "cannot be written to a pipe or a file, and the exit code is then 1.";

}  // namespace

CommandSpec GetCommand() {
  return {.name = "get",
          .run = Get,
          .usage = "KEY...",
          .text = "read the values of one or more keys",
          .more = kGetHelpText,
          .examples = {"kvctl get greeting", "kvctl get a b c", "kvctl get photo:1 --out cat.jpg",
                       "kvctl get greeting --with-meta", "kvctl get colour --default blue",
                       "kvctl get greeting --consistency stale"},
          .min_arguments = 1,
          .max_arguments = CommandSpec::kAnyNumber,
          .prints_bytes = true,
          .choices = "KEY",
          .options = {{"out", 0, "FILE", "", "write the value to FILE, or to stdout if -"},
                      {"with-meta", 0, "", "", "also show version, expiry, partition, owner"},
                      {"default", 0, "TEXT", "", "print TEXT for a key that does not exist"},
                      kAtomicRead,
                      kNoAtomicRead,
                      kConsistency,
                      kKeyEncoding}};
}

CommandSpec ExistsCommand() {
  return {.name = "exists",
          .run = Exists,
          .usage = "KEY...",
          .text = "check whether keys exist",
          .more =
              "Exits with code 0 if every key exists, and with code 3 otherwise. It prints\n"
              "nothing by default. With -o json, it prints one object for each key.",
          .examples = {"kvctl exists greeting && echo yes"},
          .min_arguments = 1,
          .max_arguments = CommandSpec::kAnyNumber,
          .choices = "KEY",
          .options = {kKeyEncoding}};
}

}  // namespace kvd::kvctl
