// import: puts the keys of a file or a stream through a pipeline.

#include <fmt/format.h>

#include <cctype>
#include <chrono>
#include <cstdint>
#include <deque>
#include <filesystem>
#include <functional>
#include <future>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "client/files/file.h"
#include "client/formats/import_input.h"
#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/bulk/bulk_writer.h"
#include "client/kvctl/bulk/undo_recorder.h"
#include "client/kvctl/bulk/whole_key.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/term/interrupt.h"
#include "client/kvctl/term/layout.h"
#include "client/kvctl/transfer/cluster_clock.h"
#include "client/kvctl/transfer/commands.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

constexpr size_t kMaxBadLines = 10;

// How long the lines of a slow pipe wait for others to fill their batches.
constexpr Duration kLinger = std::chrono::milliseconds(100);

using InputOptions = formats::ImportInput::Options;

// What becomes of keys with formats::Record::is_leased.
enum class LeasedKeys : uint8_t { kRefuse, kSkip, kKeep };

Result<LeasedKeys> LeasedKeysOf(const CommandLine& line) {
  if (line.Has("skip-leased") && line.Has("keep-leased")) {
    return UsageFailure("import: give one of --skip-leased and --keep-leased");
  }
  if (line.Has("skip-leased")) return LeasedKeys::kSkip;
  return line.Has("keep-leased") ? LeasedKeys::kKeep : LeasedKeys::kRefuse;
}

Result<> TakeTableOptions(const CommandLine& line, formats::TableOptions& table) {
  if (line.Has("header") && line.Has("no-header")) {
    return UsageFailure("import: give one of --header and --no-header");
  }
  if (line.Has("header") || line.Has("no-header")) table.has_header = line.Has("header");
  const std::string* text = line.Value("delimiter");
  if (text == nullptr) return Ok();
  const std::string delimiter = *text == "tab" || *text == "\\t" ? "\t" : *text;
  const auto byte = static_cast<unsigned char>(delimiter[0]);
  if (delimiter.size() != 1 || byte == '"' ||
      (std::ispunct(byte) == 0 && std::isblank(byte) == 0)) {
    return UsageFailure(fmt::format("--delimiter: {} is neither one sign, such as ; or |, nor tab",
                                    config::InQuotes(*text)));
  }
  table.delimiter = delimiter[0];
  return Ok();
}

Result<InputOptions> InputOptionsOf(const CommandLine& line) {
  KVD_ASSIGN_OR_RETURN(const uint64_t from, PositiveNumberOf(line, "from-line", 1));
  InputOptions options{.name = line.arguments[0], .first_line = from, .now = WallClockNow()};
  KVD_RETURN_IF_ERROR(TakeTableOptions(line, options.table));
  std::error_code ignored;
  if (options.name != "-" && std::filesystem::is_directory(options.name, ignored)) {
    return Failure{.reason = "LOCAL_FILE",
                   .message = options.name + " is a folder; a backup is read by kvctl restore"};
  }
  const std::string* format = line.Value("format");
  if (format == nullptr) return options;
  options.format = formats::FileFormatNamed(*format);
  if (options.format) return options;
  return UsageFailure(
      fmt::format("--format: {} is not one of jsonl, json, object, csv, tsv, env, etcd, consul",
                  config::InQuotes(*format)));
}

// Fetches the cluster's time when the first record with an expiry time needs it.
class ImportClock {
 public:
  ImportClock(Session& session, bool needs_cluster)
      : session_(session), needs_cluster_(needs_cluster) {}

  // Fetches the cluster's time in advance. With piped input, the first record that needs the time
  // may arrive during an outage. Puts can wait for an outage to end, but this request cannot.
  void AskEarly() {
    if (clock_) return;
    const auto status = session_.cluster().GetStatus({.timeout = PollTimeout(session_)});
    if (status.ok()) clock_.emplace(*status);
  }

  Result<UnixMillis> Now() {
    if (clock_) return clock_->Now();
    const auto status = session_.cluster().GetStatus({.timeout = BulkTimeout(session_)});
    if (!status.ok() && needs_cluster_) return BulkFailure(session_, status.error());
    return clock_.emplace(status.ok() ? *status : client::ClusterStatus{}).Now();
  }

 private:
  Session& session_;
  const bool needs_cluster_;
  std::optional<ClusterClock> clock_;
};

// One pass over the records of the input that have not expired.
class ImportPass {
 public:
  ImportPass(Session& session, ImportClock& clock, const InputOptions& options,
             LeasedKeys leased_keys, size_t max_failures)
      : session_(session),
        clock_(clock),
        name_(NameOfInput(options.name)),
        size_(options.name == "-" ? 0 : files::SizeOfFile(options.name)),
        first_line_(options.first_line),
        leased_keys_(leased_keys),
        max_failures_(max_failures),
        input_(Counted(OpenInput(session.console(), options.name)), options) {}

  // `on_idle` is called whenever a pipe has kept the reader waiting for kLinger in all.
  void SetOnIdle(std::function<void()> on_idle) { on_idle_ = std::move(on_idle); }

  // Passes each unexpired record to `take`, and stops early if that returns false.
  void ReadAll(std::string_view title, const std::function<bool(formats::Record)>& take) {
    BulkProgress progress(session_, title);
    bool has_expired = false;  // Parts share this with the root before them.
    while (auto record = NextRecord()) {
      if (record->is_leased && leased_keys_ != LeasedKeys::kKeep) {
        if (leased_++ == 0) first_leased_key_ = record->key;
        continue;
      }
      const bool has_expiry = record->expiry.kind == client::Expiry::Kind::kAt;
      const auto now = has_expiry ? clock_.Now() : UnixMillis{0};
      if (!now.ok()) return failures_.push_back(now.status());
      if (!record->part) {
        has_expired = has_expiry && std::cmp_less_equal(record->expiry.milliseconds, *now);
        ++(has_expired ? expired_ : records_);
      }
      if (!has_expired && !take(*std::move(record))) return;
      progress.Show(records_, bytes_read_, size_);
    }
    if (leased_ > 0 && may_refuse() && failures_.empty()) failures_.push_back(LeaseRefusal());
  }

  // Whether a record that is yet to come can refuse the whole import.
  [[nodiscard]] bool may_refuse() const {
    return leased_keys_ == LeasedKeys::kRefuse && input_.may_have_leases();
  }

  // Returns ". It was read as FORMAT" for an error message, or "" if the format is JSON lines.
  [[nodiscard]] std::string HowItWasRead() const {
    const std::string format = input_.description();
    return format.empty() || format == "JSON lines" ? "" : ". It was read as " + format;
  }

  void NoteFormatAndCaveats() const {
    session_.Note(fmt::format("read {} as {}", name_, input_.description()));
    for (const std::string& caveat : input_.caveats()) session_.Warn("IMPORT_CAVEAT", caveat);
  }

  [[nodiscard]] std::string format() const { return input_.description(); }
  [[nodiscard]] bool can_be_read_twice() const { return size_ > 0; }
  [[nodiscard]] bool starts_beyond_end() const { return starts_beyond_end_; }
  [[nodiscard]] const std::vector<Failure>& failures() const { return failures_; }
  [[nodiscard]] uint64_t records() const { return records_; }
  [[nodiscard]] uint64_t expired() const { return expired_; }
  [[nodiscard]] uint64_t leased() const { return leased_; }  // Those that were left out.

 private:
  formats::Source Counted(formats::Source source) {
    return [this, source = std::move(source)] {
      auto bytes = on_idle_ && !can_be_read_twice() ? ReadPipe(source) : source();
      if (bytes.ok()) bytes_read_ += bytes->size();
      return bytes;
    };
  }

  StatusOr<std::string> ReadPipe(const formats::Source& source) {
    Stopwatch waiting;
    auto bytes = std::async(std::launch::async, std::cref(source));
    while (bytes.wait_for(kLinger - waited_) != std::future_status::ready) {
      on_idle_();
      waited_ = {};
      waiting = {};
    }
    waited_ += waiting.Elapsed();
    return bytes.get();
  }

  std::optional<formats::Record> NextRecord() {
    while (failures_.size() < max_failures_) {
      auto item = input_.Next();
      if (!item.ok()) return Stop(LocalFailure(item.status()));
      if (std::holds_alternative<formats::End>(*item)) return StopAtEnd();
      if (session_.IsOutOfTime()) return Stop(NotDoneInTime());
      if (auto* record = std::get_if<formats::Record>(&*item)) return std::move(*record);
      failures_.push_back(BadLine(std::get<formats::Flaw>(*item)));
    }
    return std::nullopt;
  }

  std::nullopt_t Stop(Failure failure) {
    failures_.push_back(std::move(failure));
    return std::nullopt;
  }

  std::nullopt_t StopAtEnd() {
    starts_beyond_end_ = failures_.empty() && input_.lines() + 1 < first_line_;
    if (!starts_beyond_end_) return std::nullopt;
    return Stop(
        UsageFailure(fmt::format("--from-line: {} is beyond the end of the input, which has {}",
                                 first_line_, Plural(input_.lines(), "line"))));
  }

  [[nodiscard]] Failure LeaseRefusal() const {
    return {ExitCode::kUnsafe, "LEASED_KEYS",
            fmt::format("{} has {} with a lease or a session, such as {}. Such a key would never "
                        "expire here, so a lock would never be free again. Add --skip-leased to "
                        "leave these keys out, or --keep-leased to store them without an expiry",
                        name_, Plural(leased_, "key"), ShowKey(first_leased_key_))};
  }

  [[nodiscard]] Failure BadLine(const formats::Flaw& flaw) const {
    return {.exit_code = ExitCode::kDamaged,
            .reason = "DATA_DAMAGED",
            .message = name_ + ", " + flaw.ToString(),
            .metadata = {{"line", std::to_string(flaw.place.line)},
                         {"column", std::to_string(flaw.place.column)}}};
  }

  Session& session_;
  ImportClock& clock_;
  const std::string name_;
  const uint64_t size_;
  const uint64_t first_line_;
  const LeasedKeys leased_keys_;
  const size_t max_failures_;
  uint64_t bytes_read_ = 0;
  std::function<void()> on_idle_;
  Duration waited_{};
  formats::ImportInput input_;
  std::vector<Failure> failures_;
  uint64_t records_ = 0;
  uint64_t expired_ = 0;
  uint64_t leased_ = 0;
  std::string first_leased_key_;
  bool starts_beyond_end_ = false;
};

struct ImportTotals {
  uint64_t imported = 0;
  uint64_t expired = 0;
  uint64_t existing = 0;
  bool dry_run = false;
};

Result<> ReportImport(Session& session, const ImportPass& pass, const ImportTotals& totals) {
  pass.NoteFormatAndCaveats();
  std::string done =
      (totals.dry_run ? "would import " : "imported ") + Plural(totals.imported, "key");
  if (totals.expired > 0) done += fmt::format(", left out {} expired", totals.expired);
  if (pass.leased() > 0) done += fmt::format(", left out {} leased", pass.leased());
  if (totals.existing > 0) done += fmt::format(", kept {} existing", totals.existing);
  if (session.json()) {
    nlohmann::ordered_json object{{"imported", totals.imported},
                                  {"expired", totals.expired},
                                  {"existing", totals.existing},
                                  {"dry_run", totals.dry_run},
                                  {"read_as", pass.format()}};
    if (pass.leased() > 0) object["leased"] = pass.leased();
    return session.Print(object.dump() + "\n", done);
  }
  return session.PrintUnlessQuiet(done + "\n", done);
}

Result<> CheckRecords(Session& session, ImportPass& reader) {
  const LastWords words(InterruptedText(session, "nothing was written"));
  reader.ReadAll("checking", [](const formats::Record&) { return true; });
  std::vector<Failure> failures = reader.failures();
  if (failures.empty()) return Ok();
  failures.back().message += reader.HowItWasRead() + ". Nothing was written";
  for (const Failure& failure : failures) session.Report(failure);
  return ExitWith(failures.front().exit_code);
}

Result<> WriteRecords(Session& session, const CommandLine& line, ImportPass& reader,
                      uint64_t first_line) {
  // An import saves nothing. The recorder leaves the mark at which `kvctl undo` stops.
  UndoRecorder recorder(session, line, BulkKeyReader(session));
  recorder.Forgo(
      {.command = "kvctl import", .cluster = {.id = session.access().cluster_id.value_or(Uuid{})}});
  const bool if_absent = line.Has("if-absent");
  BulkWriter writer(session,
                    {.keeps_others = if_absent, .recorder = &recorder, .first_line = first_line});
  const BulkWriter::Before absent = if_absent ? std::optional(client::KeyRoot{}) : std::nullopt;
  // If a signal ends the process, it prints the line from which to continue. That can happen while
  // waiting for input, so update the line number after each record.
  LastNumber advice(InterruptedText(session, "to continue: --from-line"), writer.next_line());
  reader.SetOnIdle([&writer] { (void)writer.Flush().ok(); });
  const auto put = [&](formats::Record record) {
    const bool goes_on = writer.Put(std::move(record), absent).ok();
    advice.Set(writer.next_line());
    return goes_on;
  };
  // A refusal must change nothing, so a pipe from etcd or Consul is held back until its end. The
  // programs that write these formats hold all keys in memory too.
  std::deque<formats::Record> held;
  reader.ReadAll("importing", [&](formats::Record record) {
    if (reader.can_be_read_twice() || !reader.may_refuse()) return put(std::move(record));
    held.push_back(std::move(record));
    return true;
  });
  while (reader.failures().empty() && !held.empty() && put(std::move(held.front()))) {
    held.pop_front();
  }
  const Result<> answered = writer.AwaitAll();
  const BulkWriter::Totals& totals = writer.totals();
  if (answered.ok() && reader.failures().empty()) {
    return ReportImport(
        session, reader,
        {.imported = totals.written, .expired = reader.expired(), .existing = totals.kept});
  }
  Failure failure = answered.ok() ? reader.failures().front() : answered.status();
  if (reader.starts_beyond_end()) return failure;
  failure.message += reader.HowItWasRead();
  failure.metadata["from_line"] = std::to_string(writer.next_line());
  if (totals.written > 0 || writer.next_line() > 1 || totals.unknown > 1) {
    const std::string more =
        totals.unknown > 1 ? fmt::format(", and perhaps {} more", totals.unknown) : "";
    failure.message += fmt::format(". Imported {}{}; to continue: --from-line {}",
                                   Plural(totals.written, "key"), more, writer.next_line());
  } else if (answered.ok() && reader.may_refuse()) {
    failure.message += ". Nothing was written";
  }
  return failure;
}

Result<> Import(Session& session, const CommandLine& line) {
  const std::string& name = line.arguments[0];
  if (name == "-") session.TakeInput();
  KVD_ASSIGN_OR_RETURN(const InputOptions options, InputOptionsOf(line));
  KVD_ASSIGN_OR_RETURN(const LeasedKeys leased_keys, LeasedKeysOf(line));
  session.LiftDefaultTimeout();
  KVD_RETURN_IF_ERROR(session.Connect());

  ImportClock clock(session, /*needs_cluster=*/!line.Has("dry-run"));
  ImportPass check(session, clock, options, leased_keys, kMaxBadLines);
  if (check.can_be_read_twice() || line.Has("dry-run")) {
    KVD_RETURN_IF_ERROR(CheckRecords(session, check));
  }
  if (line.Has("dry-run")) {
    return ReportImport(session, check,
                        {.imported = check.records(), .expired = check.expired(), .dry_run = true});
  }
  if (const Result<> pinned = session.PinHere(BulkTimeout(session)); !pinned.ok()) {
    Failure failure = pinned.status();
    failure.metadata["line"] = failure.metadata["from_line"] = std::to_string(options.first_line);
    return failure;
  }
  if (!check.can_be_read_twice()) clock.AskEarly();
  ImportPass reader(session, clock, options, leased_keys, /*max_failures=*/1);
  return WriteRecords(session, line, reader, options.first_line);
}

constexpr std::string_view kImportHelpText =
    "Writes the keys of a file to the cluster. Existing keys are overwritten, and\n"
    "kvctl undo cannot bring them back. The file may be compressed with gzip. kvctl\n"
    "detects the format from the file's name and content:\n"
    "  jsonl     objects such as {\"key\":\"a\",\"value\":\"1\"}, as export writes them\n"
    "  json      an array of such objects\n"
    "  object    one object with all keys, such as {\"a\":\"1\",\"b\":2}\n"
    "  csv, tsv  rows with a key and a value, or with the fields that a header names\n"
    "  env       lines of the form NAME=VALUE\n"
    "  etcd      the output of etcdctl get --prefix -w json\n"
    "  consul    the output of consul kv export\n"
    "\n"
    "A record can also have the fields ttl_ms or expires_at_ms, and encoding (utf-8\n"
    "or base64). If several lines have the same key, the last one wins, or the first\n"
    "one with --if-absent. Lines that have expired by the cluster's clock are\n"
    "skipped and counted. If the last line for a key has expired, the key therefore\n"
    "keeps the value from the earlier line.\n"
    "\n"
    "A key with an etcd lease or a Consul lock would never expire in kvd. If the\n"
    "file has such a key, kvctl writes nothing and exits with code 10, unless you\n"
    "give --skip-leased or --keep-leased.\n"
    "\n"
    "kvctl checks a whole file before it writes. If a line is invalid, it writes\n"
    "nothing and exits with code 11. A pipe is imported up to its first invalid\n"
    "line. If the cluster sets lower size limits for keys or values, a violation is\n"
    "found only while writing.\n"
    "\n"
    "If an import stops early, it prints the line number to pass to --from-line.\n"
    "There is no time limit by default. If you set --timeout and it expires, the\n"
    "exit code is 12.";

}  // namespace

CommandSpec ImportCommand() {
  return {.name = "import",
          .run = Import,
          .usage = "FILE|- [--format FORMAT] [--if-absent] [--dry-run]",
          .text = "load keys from a JSON, CSV, .env, etcd or Consul file",
          .more = kImportHelpText,
          .examples = {"kvctl import all.jsonl", "zcat all.jsonl.gz | kvctl import -",
                       "kvctl import users.csv.gz --dry-run"},
          .min_arguments = 1,
          .max_arguments = 1,
          .choices = "FILE",
          .options = {{"format", 0, "FORMAT", "", "use this format instead of detecting it", false,
                       "jsonl|json|object|csv|tsv|env|etcd|consul"},
                      {"delimiter", 0, "SIGN", "", "column separator (default: detect , ; or tab)"},
                      {"header", 0, "", "", "treat the first row of a table as a header"},
                      {"no-header", 0, "", "", "treat the first row of a table as data"},
                      {"if-absent", 0, "", "", "do not overwrite existing keys"},
                      {"skip-leased", 0, "", "", "skip keys that have a lease, such as locks"},
                      {"keep-leased", 0, "", "", "import leased keys as keys that never expire"},
                      {"dry-run", 0, "", "", "check the lines, and write nothing"},
                      {"from-line", 0, "N", "", "skip the lines before line N"}}};
}

}  // namespace kvd::kvctl
