#include "client/kvctl/commands_import.h"

#include <fmt/format.h>

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "client/files/file.h"
#include "client/kvctl/arguments.h"
#include "client/kvctl/bulk.h"
#include "client/kvctl/cluster_clock.h"
#include "client/kvctl/follow.h"
#include "client/kvctl/import_record.h"
#include "client/kvctl/import_writer.h"
#include "client/kvctl/input_lines.h"
#include "client/kvctl/interrupt.h"
#include "client/kvctl/layout.h"

namespace kvd::kvctl {
namespace {

constexpr size_t kMaxBadLines = 10;

Failure BadLine(const InputLines& lines, std::string message) {
  return {.exit_code = ExitCode::kDamaged,
          .reason = "DATA_DAMAGED",
          .message = std::move(message),
          .metadata = {{"line", std::to_string(lines.number())}}};
}

// Asks the cluster for its time when the first record with an end needs it.
class ImportClock {
 public:
  ImportClock(Session& session, bool needs_cluster)
      : session_(session), needs_cluster_(needs_cluster) {}

  // A pipe may bring the first such record during an outage, which only puts would outlast.
  void AskEarly() {
    if (clock_) return;
    const auto status = session_.Cluster()->GetStatus({.timeout = LookTime(session_)});
    if (status.ok()) clock_.emplace(*status);
  }

  std::variant<UnixMillis, Failure> Now() {
    if (clock_) return clock_->Now();
    const auto status = session_.Cluster()->GetStatus({.timeout = BulkTimeout(session_)});
    if (!status.ok() && needs_cluster_) return BulkFailure(session_, status.error());
    return clock_.emplace(status.ok() ? *status : client::ClusterStatus{}).Now();
  }

 private:
  Session& session_;
  const bool needs_cluster_;
  std::optional<ClusterClock> clock_;
};

// One pass over the records of the input that have not expired.
class RecordReader {
 public:
  // Gives up after `max_failures` bad lines.
  RecordReader(Session& session, ImportClock& clock, std::string name, uint64_t first_line,
               size_t max_failures)
      : session_(session),
        clock_(clock),
        size_(name == "-" ? 0 : files::SizeOfFile(name)),
        first_line_(first_line),
        max_failures_(max_failures),
        lines_(session.console(), std::move(name)) {}

  // Ends early if `take` returns false.
  void ReadAll(std::string_view title,
               const std::function<bool(ImportRecord, uint64_t line)>& take) {
    BulkProgress progress(session_, title);
    while (const auto text = NextLine()) {
      if (lines_.number() < first_line_) continue;
      auto record = ParseImportRecord(*text, WallClockNow());
      if (!record.ok()) {
        failures_.push_back(BadLine(lines_, lines_.place() + ": " + Message(record.status())));
        continue;
      }
      const auto now = record->expires_at == 0 ? UnixMillis{0} : clock_.Now();
      if (const auto* failure = std::get_if<Failure>(&now)) return failures_.push_back(*failure);
      const bool has_expired =
          record->expires_at != 0 && record->expires_at <= std::get<UnixMillis>(now);
      ++(has_expired ? expired_ : records_);
      if (!has_expired && !take(*std::move(record), lines_.number())) return;
      progress.Show(records_, lines_.bytes_read(), size_);
    }
  }

  [[nodiscard]] bool can_be_read_twice() const { return size_ > 0; }
  [[nodiscard]] bool starts_beyond_end() const { return starts_beyond_end_; }
  [[nodiscard]] const std::vector<Failure>& failures() const { return failures_; }
  [[nodiscard]] uint64_t records() const { return records_; }
  [[nodiscard]] uint64_t expired() const { return expired_; }

 private:
  std::optional<std::string_view> NextLine() {
    if (failures_.size() == max_failures_) return std::nullopt;
    const auto text = lines_.Next();
    if (!text.ok()) {
      const bool is_content = text.status().code() == StatusCode::kInvalidArgument;
      failures_.push_back(is_content ? BadLine(lines_, Message(text.status()))
                                     : LocalFailure(text.status()));
      return std::nullopt;
    }
    if (!*text && lines_.number() + 1 < first_line_) {
      starts_beyond_end_ = true;
      failures_.push_back(
          UsageFailure(fmt::format("--from-line: {} is beyond the end of the input, which has {}",
                                   first_line_, Plural(lines_.number(), "line"))));
    }
    if (!*text || !session_.IsOutOfTime()) return *text;
    failures_.push_back(NotDoneInTime());
    return std::nullopt;
  }

  Session& session_;
  ImportClock& clock_;
  const uint64_t size_;
  const uint64_t first_line_;
  const size_t max_failures_;
  InputLines lines_;
  std::vector<Failure> failures_;
  uint64_t records_ = 0;
  uint64_t expired_ = 0;
  bool starts_beyond_end_ = false;
};

struct ImportTotals {
  uint64_t imported = 0;
  uint64_t expired = 0;
  uint64_t existing = 0;
  bool dry_run = false;
};

ExitCode ReportImport(Session& session, const ImportTotals& totals) {
  std::string done =
      (totals.dry_run ? "would import " : "imported ") + Plural(totals.imported, "key");
  if (totals.expired > 0) done += fmt::format(", left out {} expired", totals.expired);
  if (totals.existing > 0) done += fmt::format(", kept {} existing", totals.existing);
  if (session.json()) {
    return session.Print(
        fmt::format("{{\"imported\":{},\"expired\":{},\"existing\":{},\"dry_run\":{}}}\n",
                    totals.imported, totals.expired, totals.existing, totals.dry_run),
        done);
  }
  return session.settings().quiet ? ExitCode::kDone : session.Print(done + "\n", done);
}

ExitCode CheckRecords(Session& session, RecordReader& reader) {
  const LastWords words(InterruptedText(session, "nothing was written"));
  reader.ReadAll("checking", [](const ImportRecord&, uint64_t) { return true; });
  std::vector<Failure> failures = reader.failures();
  if (failures.empty()) return ExitCode::kDone;
  failures.back().message += ". Nothing was written";
  for (const Failure& failure : failures) session.Fail(failure);
  return failures.front().exit_code;
}

ExitCode WriteRecords(Session& session, RecordReader& reader, ImportWriter& writer) {
  // A signal ends the process even while it waits for input, so the advice must be ready before.
  LastNumber advice(InterruptedText(session, "to continue: --from-line"), writer.next_line());
  reader.ReadAll("importing", [&](ImportRecord record, uint64_t line) {
    writer.Put(std::move(record), line);
    advice.Set(writer.next_line());
    return !writer.failure();
  });
  writer.AwaitAll();
  if (!writer.failure() && reader.failures().empty()) {
    return ReportImport(
        session,
        {.imported = writer.written(), .expired = reader.expired(), .existing = writer.existing()});
  }
  Failure failure = writer.failure() ? *writer.failure() : reader.failures().front();
  if (reader.starts_beyond_end()) return session.Fail(failure);
  failure.metadata["from_line"] = std::to_string(writer.next_line());
  if (writer.written() > 0 || writer.next_line() > 1) {
    failure.message += fmt::format(". Imported {}; to continue: --from-line {}",
                                   Plural(writer.written(), "key"), writer.next_line());
  }
  return session.Fail(failure);
}

}  // namespace

ExitCode Import(Session& session, const CommandLine& line) {
  const std::string& name = line.arguments[0];
  if (name == "-") session.TakeInput();
  const auto from = PositiveNumberOf(line, "from-line", 1);
  if (const auto* failure = std::get_if<Failure>(&from)) return session.Fail(*failure);
  const uint64_t first_line = std::get<uint64_t>(from);
  session.LiftDefaultTimeout();
  if (session.Cluster() == nullptr) return ExitCode::kUsage;

  ImportClock clock(session, /*needs_cluster=*/!line.Has("dry-run"));
  RecordReader check(session, clock, name, first_line, kMaxBadLines);
  if (check.can_be_read_twice() || line.Has("dry-run")) {
    if (const ExitCode code = CheckRecords(session, check); code != ExitCode::kDone) return code;
  }
  if (line.Has("dry-run")) {
    return ReportImport(session,
                        {.imported = check.records(), .expired = check.expired(), .dry_run = true});
  }
  client::Pipeline* pipeline = session.Pipeline();
  if (pipeline == nullptr) return ExitCode::kUsage;
  if (!check.can_be_read_twice()) clock.AskEarly();
  RecordReader reader(session, clock, name, first_line, /*max_failures=*/1);
  ImportWriter writer(session, *pipeline, line.Has("if-absent"), first_line);
  return WriteRecords(session, reader, writer);
}

}  // namespace kvd::kvctl
