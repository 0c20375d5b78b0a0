// put, del, incr, ttl: writes of single keys.

#include <fmt/format.h>

#include <charconv>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "client/kvctl/bulk/undo_recorder.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/keys/commands.h"
#include "client/kvctl/keys/lock_guard.h"
#include "client/kvctl/term/layout.h"
#include "common/bytes.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

std::optional<int64_t> ParseSummand(std::string_view text) {
  int64_t value = 0;
  if (text.starts_with('+')) text.remove_prefix(1);
  const char* end = text.data() + text.size();
  const auto [stopped_at, error] = std::from_chars(text.data(), end, value);
  if (error != std::errc() || stopped_at != end) return std::nullopt;
  return value;
}

// Returns `bytes`, or fails if they exceed kMaxValueBytes. Callers read at most one byte more.
Result<std::string> Bounded(StatusOr<std::string> bytes, const std::string& file) {
  if (!bytes.ok()) return LocalFailure(bytes.status());
  if (bytes->size() <= client::kMaxValueBytes) return *std::move(bytes);
  std::error_code error;
  const auto size = std::filesystem::file_size(file, error);  // Fails for what is not a file.
  return ValueTooLarge("value", !error && size > client::kMaxValueBytes
                                    ? FormatBytesBeside(size, client::kMaxValueBytes)
                                    : "more than " + FormatBytes(client::kMaxValueBytes));
}

// The lock's key may be in another partition, so this put is a transaction, which has no version.
Result<> PutUnderLock(Session& session, const std::string& key, const std::string& value,
                      const client::WriteOptions& write, const client::BatchItem& guard) {
  std::vector<client::BatchItem> items = {ItemOf(key, write), guard};
  items.front().value = value;
  const auto put = SendWrite([&] {
    return session.cluster().Transact(items, {write.timeout, write.request_id});
  });
  if (!put.ok()) return put.error();
  session.Trace("put", put->served);
  if (put->failed_key == guard.key) return GuardFailed(guard);
  if (!put->written()) return NotWritten("written", key, write, *put->actual_version);
  constexpr std::string_view kWritten = "the value was written";
  if (!session.json()) return session.PrintUnlessQuiet("OK\n", kWritten);
  return session.Print(KeyJson(key, {{"written", true}}, put->served), kWritten);
}

Result<> Put(Session& session, const CommandLine& line) {
  if (TakesValueFromInput(line, 1)) session.TakeInput();
  KVD_ASSIGN_OR_RETURN(const auto guard, GuardOf(session.settings(), line));
  if (guard && line.Has("print-version")) {
    return UsageFailure(
        "put: with --if-lock-held the version is not known; leave out --print-version");
  }
  KVD_ASSIGN_OR_RETURN(const std::string key, KeyOf(line.arguments[0], line));
  KVD_ASSIGN_OR_RETURN(const std::string value, ValueArgumentOf(session, line, 1, "put"));
  session.StartClock();
  KVD_ASSIGN_OR_RETURN(const client::WriteOptions write, PrepareWrite(session, line));
  if (guard) return PutUnderLock(session, key, value, write, *guard);
  const auto put = SendWrite([&] { return session.cluster().Put(key, value, write); });
  if (put.ok() && !put->written()) {
    session.Trace("put", put->served);
    return NotWritten("written", key, write, *put->actual_version);
  }
  return ReportPut(session, key, put, line.Has("print-version"));
}

Result<> DeleteOne(Session& session, const CommandLine& line, const std::string& key) {
  KVD_ASSIGN_OR_RETURN(const client::WriteOptions write, WriteOptionsOf(line, session.TimeLeft()));
  const auto deleted = SendWrite([&] { return session.cluster().Delete(key, write); });
  if (!deleted.ok()) {
    if (line.arguments.size() == 1) return deleted.error();
    return WithPrefix(fmt::format("del {}: ", ShowKey(key)), FromError(deleted.error()));
  }
  session.Trace("del", deleted->served);
  if (deleted->actual_version) return NotWritten("deleted", key, write, *deleted->actual_version);
  if (session.json()) {
    KVD_RETURN_IF_ERROR(
        session.Print(KeyJson(key, FlagAndVersion("deleted", deleted->version), deleted->served),
                      "the key was deleted"));
  }
  return deleted->version || line.Has("missing-ok") ? Ok() : NotFound(key);
}

Result<> Del(Session& session, const CommandLine& line) {
  KVD_ASSIGN_OR_RETURN(const std::vector<std::string> keys, KeysOf(line));
  const bool several = line.arguments.size() > 1 || line.Has("prefix");
  for (const std::string_view option : {"if-version", "if-value", "if-exists", "request-id"}) {
    if (several && line.Has(option)) {
      return UsageFailure(fmt::format("del: --{} goes with one KEY", option));
    }
  }
  if (line.Has("prefix")) return DeletePrefix(session, line);
  for (const std::string_view option :
       {"atomic", "no-atomic", "confirm", "dry-run", "undo", "undo-dir"}) {
    if (line.Has(option)) return UsageFailure(fmt::format("del: --{} goes with --prefix", option));
  }
  KVD_RETURN_IF_ERROR(session.Connect());
  const auto delete_one = [&](const std::string& key) { return DeleteOne(session, line, key); };
  KVD_RETURN_IF_ERROR(ForEachKey(session, keys, delete_one));
  return session.json() ? Ok() : session.PrintUnlessQuiet("OK\n", "the keys were deleted");
}

Result<> Incr(Session& session, const CommandLine& line) {
  KVD_ASSIGN_OR_RETURN(const std::string key, KeyOf(line.arguments[0], line));
  KVD_ASSIGN_OR_RETURN(const int64_t by, SummandOf(line));
  KVD_ASSIGN_OR_RETURN(const client::WriteOptions write, PrepareWrite(session, line));
  const auto sum = SendWrite([&] { return session.cluster().Increment(key, by, write); });
  if (!sum.ok()) return sum.error();
  session.Trace("incr", sum->served);
  if (!sum->written()) return NotWritten("written", key, write, *sum->actual_version);
  const std::string done = fmt::format("the sum {} was written", sum->value);
  if (!session.json()) return session.PrintUnlessQuiet(fmt::format("{}\n", sum->value), done);
  return session.Print(
      KeyJson(key, {{"value", sum->value}, {"version", sum->version}}, sum->served), done);
}

Result<> ShowTtl(Session& session, const std::string& key) {
  KVD_RETURN_IF_ERROR(session.Connect());
  const auto exists = session.cluster().Exists(key, {.timeout = session.TimeLeft()});
  if (!exists.ok()) return exists.error();
  session.Trace("ttl", exists->served);
  if (!exists->version) return NotFound(key);
  const auto& expires = exists->expires;
  if (!session.json()) return session.Print(expires ? FormatAge(expires->in) + "\n" : "none\n");
  return session.Print(KeyJson(key,
                               {{"expires", expires.has_value()}, {"version", *exists->version}},
                               exists->served, expires));
}

Result<> ChangeTtl(Session& session, const std::string& key, const client::WriteOptions& write) {
  KVD_RETURN_IF_ERROR(session.Connect());
  const auto touched = SendWrite([&] { return session.cluster().Touch(key, write); });
  if (!touched.ok()) return touched.error();
  session.Trace("ttl", touched->served);
  if (touched->actual_version) return NotWritten("changed", key, write, *touched->actual_version);
  if (!touched->version) return NotFound(key);
  constexpr std::string_view kDone = "the TTL was changed";
  if (!session.json()) return session.PrintUnlessQuiet("OK\n", kDone);
  return session.Print(KeyJson(key, FlagAndVersion("written", touched->version), touched->served),
                       kDone);
}

Result<> Ttl(Session& session, const CommandLine& line) {
  KVD_ASSIGN_OR_RETURN(const std::string key, KeyOf(line.arguments[0], line));
  KVD_ASSIGN_OR_RETURN(const client::WriteOptions write, WriteOptionsOf(line, session.TimeLeft()));
  if (HasExpiryOption(line)) return ChangeTtl(session, key, write);
  for (const std::string_view option : {"if-version", "if-value", "if-end", "request-id"}) {
    if (!line.Has(option)) continue;
    return UsageFailure(fmt::format("ttl: --{} goes with --set, --expires-at or --clear", option));
  }
  return ShowTtl(session, key);
}

constexpr std::string_view kDelHelpText =
    "Deletes the given keys. If one of them does not exist, the others are still\n"
    "deleted, and the exit code is 3. A condition or a request id can be used only\n"
    "with a single KEY. The exit code is 4 if the condition was not met.\n"
    "\n"
    "With --prefix, kvctl asks for confirmation unless you give --yes. It deletes up\n"
    "to 1000 keys in one transaction. If there are more keys, or they keep changing,\n"
    "it deletes them in batches until the prefix is empty. There is no time limit by\n"
    "default. The exit code is 12 if keys remain after three passes, or if you set\n"
    "--timeout and it expires. Run the command again to continue.\n"
    "\n"
    "With --atomic, kvctl either deletes the whole prefix in one transaction, or\n"
    "deletes nothing and exits with code 9. With --no-atomic, it makes a single\n"
    "pass, and keeps any key that is written after that pass has listed it.";

constexpr std::string_view kTtlHelpText =
    "Prints the time left until the key expires, or \"none\" if it never expires. With\n"
    "-o json, the time is given in milliseconds.\n"
    "\n"
    "Changing the expiry time keeps the value, and gives the key a new version. A\n"
    "TTL can be from 1ms to 100y. A TIME in the past deletes the key.\n"
    "\n"
    "--if-end makes the change depend on the key's current expiry time, its \"end\":\n"
    "  none     only if the key has no expiry time\n"
    "  set      only if the key has an expiry time\n"
    "  before   only if the change makes the key expire later\n"
    "  after    only if the change makes the key expire sooner\n"
    "\n"
    "The exit code is 3 if the key does not exist, and 4 if a condition was not met.";

}  // namespace

std::vector<CommandSpec> KeyCommands() {
  return {
      {.name = "put",
       .run = Put,
       .alias = "set",
       .usage = "KEY VALUE | KEY - | KEY --file FILE | KEY --empty",
       .text = "write the value of a key",
       .more = "Stores a value under KEY, and prints OK once the write is durable. Give the\n"
               "value as an argument, with --file or --empty, or as - to read it from standard\n"
               "input. kvctl never reads standard input unless you ask for it. Put -- before a\n"
               "key or value that begins with a dash.\n"
               "\n"
               "The key never expires unless you give an expiry option, even if it had an\n"
               "expiry time before. Use --keep-ttl to keep that time.\n"
               "\n"
               "The exit code is 4 if an --if condition was not met. It is 7 if kvctl cannot\n"
               "tell whether the value was written. The error then includes a request id. Retry\n"
               "with that id in --request-id, and the write is applied at most once.",
       .examples = {"kvctl put greeting \"hello world\"", "kvctl put photo:1 --file cat.jpg",
                    "date | kvctl put now -", "kvctl put lock me --if-absent",
                    "kvctl put session:7 alice --ttl 30m"},
       .min_arguments = 1,
       .max_arguments = 2,
       .choices = "KEY VALUE",
       .options = {{"file", 0, "FILE", "", "read the value from FILE, or from stdin if -"},
                   {"empty", 0, "", "", "write an empty value"},
                   kTtl,
                   kTtlIfNew,
                   kKeepTtl,
                   kExpiresAt,
                   kIfAbsent,
                   kIfExists,
                   kIfVersion,
                   kIfValue,
                   kIfLockHeld,
                   {"print-version", 0, "", "", "print the new version instead of OK"},
                   kRequestId,
                   kKeyEncoding}},
      GetCommand(),
      {.name = "del",
       .run = Del,
       .alias = "rm",
       .usage = "KEY... | --prefix PREFIX",
       .text = "delete keys, or all keys with a prefix",
       .more = kDelHelpText,
       .examples = {"kvctl del greeting", "kvctl del a b c --missing-ok",
                    "kvctl del lock --if-version 17", "kvctl del lock --if-value me",
                    "kvctl del --prefix cache/"},
       .min_arguments = 1,
       .max_arguments = CommandSpec::kAnyNumber,
       .instead_of_arguments = "prefix",
       .choices = "KEY",
       .options = {{"missing-ok", 0, "", "", "succeed even if a key does not exist"},
                   {"if-version", 0, "N", "", "only if the key is at version N"},
                   kIfValue,
                   kIfExists,
                   kKeyPrefix,
                   {"atomic", 0, "", "", "fail rather than delete PREFIX in batches"},
                   {"no-atomic", 0, "", "", "delete PREFIX in one pass of batches"},
                   {"confirm", 0, "CLUSTER", "", "the cluster's name, required to delete all keys"},
                   {"dry-run", 0, "", "", "count the keys of PREFIX, and delete none"},
                   {"undo", 0, "", "", "save the keys of PREFIX for kvctl undo"},
                   kUndoDir,
                   kRequestId,
                   kKeyEncoding}},
      {.name = "incr",
       .run = Incr,
       .usage = "KEY [BY]",
       .text = "atomically add to the number stored in a key",
       .more = "Adds BY, or 1 by default, to the value of KEY, and prints the sum. The value\n"
               "must be a decimal 64-bit integer. A key that does not exist counts as 0. The\n"
               "key keeps its expiry time, unless an option sets a new one.\n"
               "\n"
               "If the value is not a number or the sum would overflow, nothing is written, and\n"
               "the exit code is 2. The exit code is 4 if an --if condition was not met.",
       .examples = {"kvctl incr visits", "kvctl incr stock:42 -5",
                    "kvctl incr requests:alice --ttl-if-new 60s"},
       .min_arguments = 1,
       .max_arguments = 2,
       .takes_numbers = true,
       .choices = "KEY BY",
       .options = {kTtl, kTtlIfNew, kKeepTtl, kExpiresAt, kIfAbsent, kIfExists, kIfVersion,
                   kIfValue, kRequestId, kKeyEncoding}},
      ExistsCommand(),
      {.name = "ttl",
       .run = Ttl,
       .usage = "KEY [--set TTL | --expires-at TIME | --clear]",
       .text = "show or change when a key expires",
       .more = kTtlHelpText,
       .examples = {"kvctl ttl session:7", "kvctl ttl session:7 --set 10m",
                    "kvctl ttl session:7 --clear"},
       .min_arguments = 1,
       .max_arguments = 1,
       .choices = "KEY",
       .options = {kSetTtl, kExpiresAt, kClearTtl, kIfVersion, kIfValue, kIfEnd, kRequestId,
                   kKeyEncoding}},
  };
}

bool TakesValueFromInput(const CommandLine& line, size_t at) {
  const std::string* file = line.Value("file");
  return file != nullptr ? *file == "-" : line.arguments.size() > at && line.arguments[at] == "-";
}

Result<std::string> ValueArgumentOf(Session& session, const CommandLine& line, size_t at,
                                    std::string_view command) {
  const std::string* file = line.Value("file");
  const bool argument = line.arguments.size() > at;
  const int places = (argument ? 1 : 0) + (file != nullptr ? 1 : 0) + (line.Has("empty") ? 1 : 0);
  if (places == 0) {
    return UsageFailure(fmt::format(
        "{}: no value; give it as an argument, or - for standard input, --file FILE, or --empty",
        command));
  }
  if (places > 1) {
    return UsageFailure(
        fmt::format("{}: more than one value; give one of VALUE, --file, --empty", command));
  }
  if (line.Has("empty")) return std::string();
  if (TakesValueFromInput(line, at)) {
    return Bounded(session.console().ReadIn(client::kMaxValueBytes), "");
  }
  if (file != nullptr) return Bounded(ReadFile(*file, client::kMaxValueBytes), *file);
  return line.arguments[at];
}

Result<int64_t> SummandOf(const CommandLine& line) {
  if (const auto by = line.arguments.size() == 2 ? ParseSummand(line.arguments[1]) : 1) return *by;
  return UsageFailure(fmt::format("incr: {} is not a whole number of 64 bits",
                                  config::InQuotes(line.arguments[1])));
}

client::BatchItem ItemOf(const std::string& key, const client::WriteOptions& write) {
  return {.key = key,
          .if_version = write.if_version,
          .if_value = write.if_value,
          .if_exists = write.if_exists,
          .expiry = write.expiry,
          .if_end = write.if_end};
}

Result<client::WriteOptions> PrepareWrite(Session& session, const CommandLine& line) {
  KVD_ASSIGN_OR_RETURN(client::WriteOptions options, WriteOptionsOf(line, session.TimeLeft()));
  KVD_RETURN_IF_ERROR(session.Connect());
  return options;
}

Result<> ReportPut(Session& session, const std::string& key,
                   const client::Result<client::PutAnswer>& put, bool prints_version) {
  if (!put.ok()) return put.error();
  session.Trace("put", put->served);
  const std::string done = fmt::format("the value was written (version {})", put->version);
  if (session.json()) {
    return session.Print(KeyJson(key, FlagAndVersion("written", put->version), put->served), done);
  }
  if (prints_version) return session.Print(fmt::format("{}\n", put->version), done);
  return session.PrintUnlessQuiet("OK\n", done);
}

Result<> ForEachKey(Session& session, const std::vector<std::string>& keys,
                    const std::function<Result<>(const std::string& key)>& run) {
  ExitCode code = ExitCode::kDone;
  for (const std::string& key : keys) {
    Result<> result = run(key);
    if (result.ok()) continue;
    const bool is_absent = result.exit_code() == ExitCode::kNotFound;
    if (!is_absent && result.status().reason != "LARGE_COLLECTION") return result;
    const ExitCode reported = session.Report(result);
    if (!is_absent || code == ExitCode::kDone) code = reported;
  }
  return ExitWith(code);
}

}  // namespace kvd::kvctl
