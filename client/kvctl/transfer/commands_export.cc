// export: writes the keys of a range to a file or a stream, as they were at one moment.

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <filesystem>
#include <functional>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "client/backup/spool.h"
#include "client/files/file.h"
#include "client/kvctl/bulk/between_updates.h"
#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/keys/split_log.h"
#include "client/kvctl/term/interrupt.h"
#include "client/kvctl/term/layout.h"
#include "client/kvctl/transfer/commands.h"
#include "client/kvctl/transfer/export_collections.h"
#include "client/kvctl/transfer/export_file.h"
#include "client/kvctl/transfer/export_format.h"
#include "client/snapshot.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

// Returns the regular file that an export to `name` creates or replaces, following symbolic links.
// Returns nullopt if `name` must be written as a stream: a pipe, a device, or an open descriptor
// such as /dev/stdout, which is a link into /proc.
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
  // Replacing a file needs a temporary file in its folder. In a container, a mounted file may be
  // writable although its folder is not. Such a file is written as a stream.
  const bool can_create_beside =
      access(fs::absolute(path, ignored).parent_path().c_str(), W_OK) == 0;
  if (!fs::is_regular_file(status) || !can_create_beside) return std::nullopt;
  return path.string();
}

Result<> CheckExportName(const std::string& name) {
  if (name.empty()) return UsageFailure("export: FILE is empty; name a file, or -");
  if (!name.ends_with(':')) return Ok();
  return UsageFailure(fmt::format(
      "export: FILE {0} looks like a prefix; did you mean --prefix {0}?", config::InQuotes(name)));
}

// A user who has asked for stale keys, or for keys of several moments, expects no more.
bool AsksForOneMoment(const client::ScanOptions& options) {
  return options.atomic != false && options.consistency != client::Consistency::kStale;
}

// Returns nullopt if the range has no keys of a standby, so that any moment will do.
Result<std::optional<client::Snapshot>> SnapshotOfStandbys(Session& session,
                                                           const client::KeyRange& range) {
  const auto status = session.cluster().GetStatus({.timeout = BulkTimeout(session)});
  if (!status.ok()) return BulkFailure(session, status.error());
  std::optional<client::Snapshot> snapshot;
  const std::vector<Standby> standbys = StandbysIn(range, *status);
  if (standbys.empty()) return snapshot;
  session.Widen(*status);
  if (status->cluster_id) session.Pin(*status->cluster_id);
  const auto take = [&]() -> std::optional<client::Error> {
    auto taken = session.cluster().Snapshot({range}, {.timeout = PageTimeout(session)});
    if (!taken.ok()) return taken.error();
    snapshot.emplace(*std::move(taken));
    return std::nullopt;
  };
  KVD_ASSIGN_OR_RETURN(const std::optional<Failure> refusal, BulkRetrier(session).Run([&] {
    return TakeBetweenUpdates(session, standbys, "--no-atomic", take);
  }));
  if (refusal) return *refusal;
  return snapshot;
}

Result<> WalkToExport(Session& session, RangeQuery query, std::string_view title,
                      const PageVisitor& visit) {
  if (!AsksForOneMoment(query.options)) return WalkRange(session, query, title, visit);
  KVD_ASSIGN_OR_RETURN(const auto snapshot, SnapshotOfStandbys(session, query.range));
  if (snapshot) query.options.snapshot = snapshot->token();
  return WalkRange(session, query, title, visit);
}

// A stream cannot take lines back, so `spool` holds each collection until it is complete.
CollectionOutput ThroughSpool(std::optional<backup::Spool>& spool,
                              std::function<Result<>(std::string)> print) {
  const auto begin = [&spool] {
    spool.emplace();
    return OkStatus();
  };
  const auto end = [&spool, print = std::move(print)] {
    Result<> printed = Ok();
    const Status drained = spool->Drain([&](std::string_view lines) {
      printed = print(std::string(lines));
      return printed.ok() ? OkStatus() : MakeStatus(StatusCode::kCancelled, "not printed");
    });
    spool.reset();
    return printed.ok() ? FromLocal(drained) : printed;
  };
  return {begin, [&spool](std::string_view lines) { return spool->Append(lines); }, end};
}

Result<> ExportToStream(Session& session, const RangeQuery& query, const ExportFormat& format,
                        const std::string& name) {
  static constexpr std::string_view kIncomplete = "the export is incomplete";
  files::File file;
  uint64_t keys = 0;
  bool cannot_print = false;
  bool is_first = true;
  const bool shows_lines = name == "-" && session.console().out_is_terminal();
  const auto print = [&](std::string part) {
    if (shows_lines) part = format.delimiter ? TextOnTerminal(part) : JsonOnTerminal(part);
    if (name == "-") {
      Result<> printed = session.Print(part, kIncomplete);
      cannot_print = !printed.ok();
      return printed;
    }
    const Status opened =
        file.is_open() ? OkStatus() : file.Open(name, O_WRONLY | O_CREAT | O_TRUNC);
    return FromLocal(opened.ok() ? file.Write(part) : opened);
  };
  std::optional<backup::Spool> spool;
  const auto write = [&](const client::ScanPage& page,
                         const client::PartitionWalk& walk) -> Result<> {
    KVD_ASSIGN_OR_RETURN(
        const uint64_t added,
        ExportCollections(session, page, walk.snapshot(), format, ThroughSpool(spool, print)));
    keys += added;
    return print(format.Encode(page.entries, std::exchange(is_first, false)));
  };
  const LastWords words(InterruptedText(session, kIncomplete));
  Result<> result = WalkToExport(session, query, shows_lines ? "" : "exporting", write);
  if (cannot_print) return result;  // The error from Print() already includes kIncomplete.
  if (result.ok())
    result = FromLocal(file.is_open() ? file.Finish() : session.console().FinishOut());
  if (!result.ok()) return WithSuffix(result.status(), fmt::format("; {}", kIncomplete));
  session.Note("exported " + Plural(keys, "key") + (name == "-" ? "" : " to " + name));
  return Ok();
}

Result<> AppendPage(Session& session, const client::ScanPage& page,
                    const client::PartitionWalk& walk, const ExportFormat& format,
                    ExportFile& file) {
  uint64_t complete_bytes = 0;
  const auto end = [&] {
    complete_bytes = file.staged_bytes();
    return Ok();
  };
  const CollectionOutput output{.begin = [&] { return file.Unstage(complete_bytes); },
                                .write = [&](std::string_view lines) { return file.Stage(lines); },
                                .end = end};
  KVD_ASSIGN_OR_RETURN(const uint64_t keys,
                       ExportCollections(session, page, walk.snapshot(), format, output));
  const std::string lines = format.Encode(page.entries, /*is_first=*/file.position().empty());
  return FromLocal(file.Append(lines, keys, walk.position()));
}

Result<> ExportToFile(Session& session, RangeQuery query, const ExportFormat& format,
                      ExportFile& file) {
  query.options.after = file.position();
  const auto write = [&](const client::ScanPage& page, const client::PartitionWalk& walk) {
    return AppendPage(session, page, walk, format, file);
  };
  const LastWords words(InterruptedText(session, "to continue: --resume"));
  Result<> result = WalkToExport(session, query, "exporting", write);
  if (result.ok()) result = FromLocal(file.Finish());
  if (!result.ok()) {
    if (!file.is_begun() || result.status().reason == "LARGE_COLLECTION") return result;
    // Save the progress, unless writing the file failed. Then only the last checkpoint is reliable.
    if (result.status().reason != "LOCAL_FILE") file.Checkpoint().IgnoreError();
    return WithSuffix(result.status(), ". To continue: --resume");
  }
  const std::string done = "exported " + Plural(file.keys(), "key") + " to " + file.name();
  if (!session.json()) return PrintSummary(session, Visible(done) + "\n");
  return session.Print(nlohmann::ordered_json{{"exported", file.keys()}}.dump() + "\n", done);
}

void WarnOfTwoStates(Session& session, const client::ScanOptions& options) {
  if (!AsksForOneMoment(options)) return;
  session.Warn(
      "TWO_STATES",
      "the rest of the file is of a later moment than its beginning, so it may have a part "
      "of a transaction; for one moment, export without --resume");
}

Result<> Export(Session& session, const CommandLine& line) {
  KVD_ASSIGN_OR_RETURN(RangeQuery query, RangeQueryOf(line, client::Want::kValues));
  query.options.limit = client::kMaxPageEntries;
  if (line.Has("resume") && query.options.atomic == true) {
    return UsageFailure(
        "--resume would continue at another moment than --atomic; give one of them");
  }
  KVD_RETURN_IF_ERROR(session.Connect());
  session.LiftDefaultTimeout();
  const std::string name = line.arguments.empty() ? "-" : line.arguments[0];
  KVD_RETURN_IF_ERROR(CheckExportName(name));
  KVD_ASSIGN_OR_RETURN(const ExportFormat format, ExportFormatOf(line, name));
  if (name.ends_with(".json"))
    session.Note("the file has a JSON object per line; jq -s makes an array of them");
  WarnIfPrefixSplitsLog(session, query.range.prefix);
  const auto target = FileToReplace(name);
  if (!target) {
    if (!line.Has("resume")) return ExportToStream(session, query, format, name);
    return UsageFailure("export: --resume goes with a regular FILE");
  }
  const auto ping = session.cluster().Ping({.timeout = session.TimeLeft()});
  if (!ping.ok()) return ping.error();
  if (ping->cluster_id) session.Pin(*ping->cluster_id);
  ExportFile file(*target, ping->cluster_id.value_or(Uuid{}).ToString(), format.name());
  if (line.Has("resume")) {
    KVD_RETURN_IF_ERROR(FromLocal(file.Resume()));
    WarnOfTwoStates(session, query.options);
  }
  return ExportToFile(session, query, format, file);
}

constexpr std::string_view kExportHelpText =
    "Writes one line for each key, in no particular order, to FILE or standard\n"
    "output. The format is CSV or TSV if FILE ends in .csv or .tsv, and JSON Lines\n"
    "otherwise. Add .gz to the name to compress the file. A large Redis collection\n"
    "takes many lines, and can be exported only as JSON Lines.\n"
    "\n"
    "The export shows all keys as they were at a single moment. It exits with code 3\n"
    "if its snapshot is lost, for example after a minute on a full disk. With\n"
    "--no-atomic, it needs no snapshot, and a key that exists during the whole\n"
    "export is written exactly once.\n"
    "\n"
    "In CSV and TSV, kvctl puts an apostrophe before text that a spreadsheet would\n"
    "change, such as 007, or run as a formula. kvctl import removes the apostrophe.\n"
    "If another program will read the file, add --raw-cells.\n"
    "\n"
    "FILE appears only when it is complete, and only you can read it. Until then,\n"
    "kvctl keeps its progress in FILE.partial and FILE.resume. After an\n"
    "interruption, --resume exports the remaining keys as they are at that later\n"
    "time. There is no time limit by default. If you set --timeout and it expires,\n"
    "the exit code is 12.";

}  // namespace

CommandSpec ExportCommand() {
  return {.name = "export",
          .run = Export,
          .usage = "[FILE|-] [--prefix PREFIX] [--format FORMAT] [--resume]",
          .text = "write keys and values to a file",
          .more = kExportHelpText,
          .examples = {"kvctl export all.jsonl", "kvctl export all.jsonl --resume",
                       "kvctl export --prefix user: -", "kvctl export users.csv.gz --prefix user:"},
          .max_arguments = 1,
          .choices = "FILE",
          .options = {kKeyPrefix,
                      kFromKey,
                      kToKey,
                      {"format", 0, "FORMAT", "", "jsonl, csv or tsv (default: by FILE's name)",
                       false, "jsonl|csv|tsv"},
                      {"raw-cells", 0, "", "", "add no apostrophes; unsafe for spreadsheets"},
                      {"resume", 0, "", "", "continue an interrupted export to FILE"},
                      kAtomicRead,
                      kNoAtomicRead,
                      kConsistency,
                      kKeyEncoding}};
}

}  // namespace kvd::kvctl
