#include "client/kvctl/transfer/commands_export.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <variant>

#include "client/files/file.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/keys/bulk.h"
#include "client/kvctl/term/interrupt.h"
#include "client/kvctl/term/layout.h"
#include "client/kvctl/transfer/export_file.h"
#include "client/kvctl/transfer/export_format.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

std::optional<Failure> FailureUnlessOk(const Status& status) {
  if (status.ok()) return std::nullopt;
  return LocalFailure(status);
}

// The regular file that an export to `name` creates or replaces, behind any symbolic links.
// nullopt: a stream, such as a pipe, a device, or an open descriptor (/dev/stdout leads to /proc).
std::optional<std::string> FileToReplace(const std::string& name) {
  namespace fs = std::filesystem;
  constexpr int kMaxLinks = 40;
  if (name == "-") return std::nullopt;
  std::error_code ignored;
  fs::path path = name;
  for (int links = 0; links < kMaxLinks && fs::is_symlink(path, ignored); ++links) {
    const fs::path folder = fs::canonical(fs::absolute(path, ignored).parent_path(), ignored);
    if (folder.string().starts_with("/proc/")) return std::nullopt;
    path = folder / fs::read_symlink(path, ignored);
  }
  const auto status = fs::symlink_status(path, ignored);
  if (!fs::exists(status)) return path.string();
  // In a container, a mounted file may be all that can be written.
  const bool has_room_beside = access(fs::absolute(path, ignored).parent_path().c_str(), W_OK) == 0;
  if (!fs::is_regular_file(status) || !has_room_beside) return std::nullopt;
  return path.string();
}

std::optional<Failure> CheckExportName(const std::string& name) {
  if (name.empty()) return UsageFailure("export: FILE is empty; name a file, or -");
  if (!name.ends_with(':')) return std::nullopt;
  return UsageFailure(fmt::format(
      "export: FILE {0} looks like a prefix; did you mean --prefix {0}?", config::InQuotes(name)));
}

ExitCode ExportToStream(Session& session, const RangeQuery& query, const ExportFormat& format,
                        const std::string& name) {
  static constexpr std::string_view kIncomplete = "the export is incomplete";
  files::File file;
  uint64_t keys = 0;
  ExitCode printed = ExitCode::kDone;
  bool is_first = true;
  const bool shows_lines = name == "-" && session.console().out_is_terminal();
  const auto write = [&](const client::ScanPage& page,
                         const client::PartitionWalk&) -> std::optional<Failure> {
    keys += page.entries.size();
    std::string part = format.Encode(page.entries, std::exchange(is_first, false));
    if (shows_lines) part = format.delimiter ? TextOnTerminal(part) : JsonOnTerminal(part);
    if (name == "-") {
      printed = session.Print(part, kIncomplete);
      return printed == ExitCode::kDone ? std::nullopt : std::optional(Failure{});
    }
    const Status opened =
        file.is_open() ? OkStatus() : file.Open(name, O_WRONLY | O_CREAT | O_TRUNC);
    return FailureUnlessOk(opened.ok() ? file.Write(part) : opened);
  };
  const LastWords words(InterruptedText(session, kIncomplete));
  auto failure = WalkRange(session, query, shows_lines ? "" : "exporting", write);
  if (printed != ExitCode::kDone) return printed;  // Print() has reported it.
  if (!failure)
    failure = FailureUnlessOk(file.is_open() ? file.Finish() : session.console().FinishOut());
  if (failure) {
    failure->message += fmt::format("; {}", kIncomplete);
    return session.Fail(*failure);
  }
  session.Note("exported " + Plural(keys, "key") + (name == "-" ? "" : " to " + name));
  return ExitCode::kDone;
}

ExitCode ExportToFile(Session& session, RangeQuery query, const ExportFormat& format,
                      ExportFile& file) {
  query.options.after = file.position();
  const auto write = [&](const client::ScanPage& page, const client::PartitionWalk& walk) {
    const std::string part = format.Encode(page.entries, /*is_first=*/file.position().empty());
    return FailureUnlessOk(file.Append(part, page.entries.size(), walk.position()));
  };
  const LastWords words(InterruptedText(session, "to continue: --resume"));
  auto failure = WalkRange(session, query, "exporting", write);
  if (!failure) failure = FailureUnlessOk(file.Finish());
  if (failure && file.is_begun()) {
    // After a fault of the disk, only the earlier checkpoint can be trusted.
    if (failure->reason != "LOCAL_FILE") file.Checkpoint().IgnoreError();
    failure->message += ". To continue: --resume";
  }
  if (failure) return session.Fail(*failure);
  const std::string done = "exported " + Plural(file.keys(), "key") + " to " + file.name();
  if (session.json()) return session.Print(fmt::format("{{\"exported\":{}}}\n", file.keys()), done);
  return PrintSummary(session, Visible(done) + "\n");
}

}  // namespace

ExitCode Export(Session& session, const CommandLine& line) {
  const auto query = RangeQueryOf(line, client::Want::kValues);
  if (const auto* failure = std::get_if<Failure>(&query)) return session.Fail(*failure);
  if (session.Cluster() == nullptr) return ExitCode::kUsage;
  session.LiftDefaultTimeout();
  const std::string name = line.arguments.empty() ? "-" : line.arguments[0];
  if (const auto failure = CheckExportName(name)) return session.Fail(*failure);
  const auto chosen = ExportFormatOf(line, name);
  if (const auto* failure = std::get_if<Failure>(&chosen)) return session.Fail(*failure);
  const auto& format = std::get<ExportFormat>(chosen);
  if (name.ends_with(".json"))
    session.Note("the file has a JSON object per line; jq -s makes an array of them");
  const auto target = FileToReplace(name);
  if (!target) {
    if (!line.Has("resume"))
      return ExportToStream(session, std::get<RangeQuery>(query), format, name);
    return session.Fail(UsageFailure("export: --resume goes with a regular FILE"));
  }
  const auto ping = session.Cluster()->Ping({.timeout = session.TimeLeft()});
  if (!ping.ok()) return session.Fail(ping.error());
  ExportFile file(*target, ping->cluster_id.value_or(Uuid{}).ToString(), format.name());
  if (line.Has("resume")) {
    if (const auto failure = FailureUnlessOk(file.Resume())) return session.Fail(*failure);
  }
  return ExportToFile(session, std::get<RangeQuery>(query), format, file);
}

}  // namespace kvd::kvctl
