#include "client/kvctl/keys/commands_data.h"

#include <fmt/format.h>

#include <charconv>
#include <filesystem>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/keys/commands_read.h"
#include "client/kvctl/keys/delete_prefix.h"
#include "client/kvctl/term/interrupt.h"
#include "common/bytes.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

// A decimal 64-bit integer.
std::optional<int64_t> ParseSummand(std::string_view text) {
  int64_t value = 0;
  if (text.starts_with('+')) text.remove_prefix(1);
  const char* end = text.data() + text.size();
  const auto [stopped_at, error] = std::from_chars(text.data(), end, value);
  if (error != std::errc() || stopped_at != end) return std::nullopt;
  return value;
}

Failure TooLarge(const std::string& size) {
  return {.exit_code = ExitCode::kLimit,
          .reason = "VALUE_TOO_LARGE",
          .message = fmt::format("value is {}, no cluster takes more than {}", size,
                                 FormatBytes(client::kMaxValueBytes)),
          .metadata = {{"field", "value"}, {"limit", std::to_string(client::kMaxValueBytes)}}};
}

// Reads one byte more than is allowed, which is enough to know.
std::variant<std::string, Failure> Bounded(StatusOr<std::string> bytes, const std::string& file) {
  if (!bytes.ok()) return LocalFailure(bytes.status());
  if (bytes->size() <= client::kMaxValueBytes) return *std::move(bytes);
  std::error_code error;
  const auto size = std::filesystem::file_size(file, error);  // Fails for what is not a file.
  return TooLarge(!error && size > client::kMaxValueBytes
                      ? FormatBytesBeside(size, client::kMaxValueBytes)
                      : "more than " + FormatBytes(client::kMaxValueBytes));
}

bool TakesInput(const CommandLine& line) {
  const std::string* file = line.Value("file");
  return file != nullptr ? *file == "-" : line.arguments.size() == 2 && line.arguments[1] == "-";
}

// The value comes from exactly one place.
std::variant<std::string, Failure> ValueOf(Session& session, const CommandLine& line) {
  const std::string* file = line.Value("file");
  const bool argument = line.arguments.size() == 2;
  const int places = (argument ? 1 : 0) + (file != nullptr ? 1 : 0) + (line.Has("empty") ? 1 : 0);
  if (places == 0) {
    return UsageFailure(
        "put: no value; give it as an argument, or - for standard input, --file FILE, "
        "or --empty");
  }
  if (places > 1)
    return UsageFailure("put: more than one value; give one of VALUE, --file, --empty");
  if (line.Has("empty")) return std::string();
  if (TakesInput(line)) return Bounded(session.console().ReadIn(client::kMaxValueBytes), "");
  if (file != nullptr) return Bounded(ReadFile(*file, client::kMaxValueBytes), *file);
  return line.arguments[1];
}

}  // namespace

std::variant<client::WriteOptions, ExitCode> PrepareWrite(Session& session,
                                                          const CommandLine& line) {
  auto options = WriteOptionsOf(line, session.TimeLeft());
  if (const auto* failure = std::get_if<Failure>(&options)) return session.Fail(*failure);
  if (session.Cluster() == nullptr) return ExitCode::kUsage;
  return std::get<client::WriteOptions>(std::move(options));
}

ExitCode Put(Session& session, const CommandLine& line) {
  if (TakesInput(line)) session.TakeInput();
  const auto key = KeyOf(line.arguments[0], line);
  if (const auto* failure = std::get_if<Failure>(&key)) return session.Fail(*failure);
  const auto value = ValueOf(session, line);
  if (const auto* failure = std::get_if<Failure>(&value)) return session.Fail(*failure);
  session.StartClock();
  const auto prepared = PrepareWrite(session, line);
  if (const auto* code = std::get_if<ExitCode>(&prepared)) return *code;
  const auto& write = std::get<client::WriteOptions>(prepared);

  const auto put = [&] {
    const LastWords words(kInterrupted);
    return session.Cluster()->Put(std::get<std::string>(key), std::get<std::string>(value), write);
  }();
  if (put.ok() && !put->written()) {
    session.Trace("put", put->served);
    return session.Fail(
        NotWritten("written", std::get<std::string>(key), write, *put->actual_version));
  }
  return ReportPut(session, std::get<std::string>(key), put, line.Has("print-version"));
}

ExitCode ReportPut(Session& session, const std::string& key,
                   const client::Result<client::PutAnswer>& put, bool prints_version) {
  if (!put.ok()) return session.Fail(put.error());
  session.Trace("put", put->served);
  const std::string done = fmt::format("the value was written (version {})", put->version);
  if (session.json()) {
    return session.Print(KeyFactJson({.key = key,
                                      .flag = "written",
                                      .holds = true,
                                      .version = put->version,
                                      .served = put->served}),
                         done);
  }
  if (prints_version) return session.Print(fmt::format("{}\n", put->version), done);
  return session.settings().quiet ? ExitCode::kDone : session.Print("OK\n", done);
}

namespace {

ExitCode DeleteOne(Session& session, const CommandLine& line, const client::Client& cluster,
                   const std::string& key) {
  const auto options = WriteOptionsOf(line, session.TimeLeft());
  if (const auto* failure = std::get_if<Failure>(&options)) return session.Fail(*failure);
  const auto& write = std::get<client::WriteOptions>(options);
  const auto deleted = [&] {
    const LastWords words(kInterrupted);
    return cluster.Delete(key, write);
  }();
  if (!deleted.ok()) {
    Failure failure = FromError(deleted.error());
    if (line.arguments.size() > 1) {
      failure.message = fmt::format("del {}: {}", ShowKey(key), failure.message);
    }
    return session.Fail(failure);
  }
  session.Trace("del", deleted->served);
  if (deleted->actual_version) {
    return session.Fail(NotWritten("deleted", key, write, *deleted->actual_version));
  }
  if (session.json()) {
    const ExitCode printed = session.Print(KeyFactJson({.key = key,
                                                        .flag = "deleted",
                                                        .holds = deleted->version.has_value(),
                                                        .version = deleted->version,
                                                        .served = deleted->served}),
                                           "the key was deleted");
    if (printed != ExitCode::kDone) return printed;
  }
  if (deleted->version || line.Has("missing-ok")) return ExitCode::kDone;
  return session.Fail(NotFound(key));
}

}  // namespace

ExitCode Del(Session& session, const CommandLine& line) {
  const auto keys = KeysOf(line);
  if (const auto* failure = std::get_if<Failure>(&keys)) return session.Fail(*failure);
  const bool several = line.arguments.size() > 1 || line.Has("prefix");
  for (const std::string_view option : {"if-version", "if-value", "if-exists", "request-id"}) {
    if (several && line.Has(option)) {
      return session.Fail(UsageFailure(fmt::format("del: --{} goes with one KEY", option)));
    }
  }
  if (line.Has("prefix")) return DeletePrefix(session, line);
  if (line.Has("confirm")) return session.Fail(UsageFailure("del: --confirm goes with --prefix"));
  const client::Client* cluster = session.Cluster();
  if (cluster == nullptr) return ExitCode::kUsage;

  ExitCode result = ExitCode::kDone;
  for (const std::string& key : std::get<std::vector<std::string>>(keys)) {
    const ExitCode deleted = DeleteOne(session, line, *cluster, key);
    if (deleted != ExitCode::kDone && deleted != ExitCode::kNotFound) return deleted;
    if (deleted == ExitCode::kNotFound) result = deleted;
  }
  if (result != ExitCode::kDone || session.json() || session.settings().quiet) return result;
  return session.Print("OK\n", "the keys were deleted");
}

ExitCode Incr(Session& session, const CommandLine& line) {
  const auto decoded = KeyOf(line.arguments[0], line);
  if (const auto* failure = std::get_if<Failure>(&decoded)) return session.Fail(*failure);
  const auto& key = std::get<std::string>(decoded);
  const auto by = line.arguments.size() == 2 ? ParseSummand(line.arguments[1]) : 1;
  if (!by) {
    return session.Fail(UsageFailure(fmt::format("incr: {} is not a whole number of 64 bits",
                                                 config::InQuotes(line.arguments[1]))));
  }
  const auto prepared = PrepareWrite(session, line);
  if (const auto* code = std::get_if<ExitCode>(&prepared)) return *code;
  const auto& write = std::get<client::WriteOptions>(prepared);

  const auto sum = [&] {
    const LastWords words(kInterrupted);
    return session.Cluster()->Increment(key, *by, write);
  }();
  if (!sum.ok()) return session.Fail(sum.error());
  session.Trace("incr", sum->served);
  if (!sum->written()) return session.Fail(NotWritten("written", key, write, *sum->actual_version));
  const std::string done = fmt::format("the sum {} was written", sum->value);
  if (session.json()) return session.Print(SumJson(key, *sum), done);
  return session.settings().quiet ? ExitCode::kDone
                                  : session.Print(fmt::format("{}\n", sum->value), done);
}

namespace {

ExitCode ChangeTtl(Session& session, const std::string& key, const client::WriteOptions& write) {
  const client::Client* cluster = session.Cluster();
  if (cluster == nullptr) return ExitCode::kUsage;
  const auto touched = [&] {
    const LastWords words(kInterrupted);
    return cluster->Touch(key, write);
  }();
  if (!touched.ok()) return session.Fail(touched.error());
  session.Trace("ttl", touched->served);
  if (touched->actual_version) {
    return session.Fail(NotWritten("changed", key, write, *touched->actual_version));
  }
  if (!touched->version) return session.Fail(NotFound(key));
  constexpr std::string_view kDone = "the TTL was changed";
  if (session.json()) {
    return session.Print(KeyFactJson({.key = key,
                                      .flag = "written",
                                      .holds = true,
                                      .version = touched->version,
                                      .served = touched->served}),
                         kDone);
  }
  return session.settings().quiet ? ExitCode::kDone : session.Print("OK\n", kDone);
}

}  // namespace

ExitCode Ttl(Session& session, const CommandLine& line) {
  const auto key = KeyOf(line.arguments[0], line);
  if (const auto* failure = std::get_if<Failure>(&key)) return session.Fail(*failure);
  const auto options = WriteOptionsOf(line, session.TimeLeft());
  if (const auto* failure = std::get_if<Failure>(&options)) return session.Fail(*failure);
  if (HasExpiryOption(line)) {
    return ChangeTtl(session, std::get<std::string>(key), std::get<client::WriteOptions>(options));
  }
  for (const std::string_view option : {"if-version", "if-value", "if-end", "request-id"}) {
    if (!line.Has(option)) continue;
    return session.Fail(
        UsageFailure(fmt::format("ttl: --{} goes with --set, --expires-at or --clear", option)));
  }
  return ShowTtl(session, std::get<std::string>(key));
}

}  // namespace kvd::kvctl
