#include "client/kvctl/commands_export.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <filesystem>
#include <optional>
#include <string>
#include <system_error>
#include <variant>

#include "client/kvctl/arguments.h"
#include "client/kvctl/bulk.h"
#include "client/kvctl/export_file.h"
#include "client/kvctl/file.h"
#include "client/kvctl/interrupt.h"
#include "client/kvctl/layout.h"
#include "client/kvctl/render_entry.h"

namespace kvd::kvctl {
namespace {

std::string ExportLines(const client::ScanPage& page) {
  std::string lines;
  for (const client::ScanEntry& entry : page.entries) lines += ExportLine(entry);
  return lines;
}

std::optional<Failure> FailureUnlessOk(const Status& status) {
  if (status.ok()) return std::nullopt;
  return LocalFailure(status);
}

// Pipes, devices and links such as /dev/stdout are written to, and not replaced.
bool IsStream(const std::string& name) {
  std::error_code ignored;
  const auto status = std::filesystem::symlink_status(name, ignored);
  return name == "-" ||
         (std::filesystem::exists(status) && !std::filesystem::is_regular_file(status));
}

ExitCode ExportToStream(Session& session, const RangeQuery& query, const std::string& name) {
  File file;
  uint64_t keys = 0;
  ExitCode printed = ExitCode::kDone;
  const auto write = [&](const client::ScanPage& page,
                         const client::PartitionWalk&) -> std::optional<Failure> {
    keys += page.entries.size();
    if (name == "-") {
      printed = session.Print(ExportLines(page));
      return printed == ExitCode::kDone ? std::nullopt : std::optional(Failure{});
    }
    const Status opened =
        file.is_open() ? OkStatus() : file.Open(name, O_WRONLY | O_CREAT | O_TRUNC);
    return FailureUnlessOk(opened.ok() ? file.Write(ExportLines(page)) : opened);
  };
  const LastWords words(InterruptedText(session, "the export is incomplete"));
  const bool shows_lines = name == "-" && session.console().out_is_terminal();
  const auto failure = WalkRange(session, query, shows_lines ? "" : "exporting", write);
  if (printed != ExitCode::kDone) return printed;  // Print() has reported it.
  if (failure) return session.Fail(*failure);
  session.Note("exported " + Plural(keys, "key"));
  return ExitCode::kDone;
}

ExitCode ExportToFile(Session& session, RangeQuery query, ExportFile& file) {
  query.options.after = file.position();
  const auto write = [&](const client::ScanPage& page, const client::PartitionWalk& walk) {
    return FailureUnlessOk(file.Append(ExportLines(page), page.entries.size(), walk.position()));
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
  const std::string done = "exported " + Plural(file.keys(), "key");
  if (session.json()) return session.Print(fmt::format("{{\"exported\":{}}}\n", file.keys()), done);
  return session.settings().quiet ? ExitCode::kDone : session.Print(done + "\n", done);
}

}  // namespace

ExitCode Export(Session& session, const CommandLine& line) {
  const auto query = RangeQueryOf(line, client::Want::kValues);
  if (const auto* failure = std::get_if<Failure>(&query)) return session.Fail(*failure);
  if (session.Cluster() == nullptr) return ExitCode::kUsage;
  session.LiftDefaultTimeout();
  const std::string name = line.arguments.empty() ? "-" : line.arguments[0];
  if (name.empty()) return session.Fail(UsageFailure("export: FILE is empty; name a file, or -"));
  if (IsStream(name)) {
    if (!line.Has("resume")) return ExportToStream(session, std::get<RangeQuery>(query), name);
    return session.Fail(UsageFailure("export: --resume goes with a regular FILE"));
  }
  ExportFile file(name);
  if (line.Has("resume")) {
    if (const auto failure = FailureUnlessOk(file.Resume())) return session.Fail(*failure);
  }
  return ExportToFile(session, std::get<RangeQuery>(query), file);
}

}  // namespace kvd::kvctl
