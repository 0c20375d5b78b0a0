// undo: takes back a restore, a copy, a deletion by prefix, or another undo.

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "client/kvctl/backup/commands.h"
#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/term/escape.h"
#include "client/kvctl/term/interrupt.h"
#include "client/kvctl/undo/commands.h"
#include "client/kvctl/undo/copy_ending.h"
#include "client/kvctl/undo/record_choice.h"
#include "client/kvctl/undo/render_undo.h"
#include "client/kvctl/undo/reversal.h"
#include "common/text.h"

namespace kvd::kvctl {
namespace {

// An older record is probably not of the mistake that the user has in mind.
constexpr Duration kAgeOfOldRecord = std::chrono::hours(1);

class Undoing {
 public:
  Undoing(Session& session, const CommandLine& line, const client::ClusterStatus& status,
          std::vector<UndoRecord> records, UndoRecord record)
      : session_(session),
        line_(line),
        clock_(status),
        records_(std::move(records)),
        record_(std::move(record)),
        copy_(session, record_, status) {}

  Result<> Run() {
    KVD_RETURN_IF_ERROR(Lock());
    KVD_RETURN_IF_ERROR(MakePlan());
    if (line_.Has("dry-run")) return ShowDryRun();
    Impact impact = KnownImpact();
    if (!session_.settings().yes) {
      if (const auto counted = Count(impact, /*names_keys=*/false); !counted.ok())
        return counted.status();
    }
    recorder_.Begin({.command = "undo of " + record_.name,
                     .cluster = record_.run.cluster,
                     .prefix = record_.run.prefix,
                     .undoes = record_.name},
                    clock_.Now(), impact);
    KVD_RETURN_IF_ERROR(AnnounceImpact(session_, impact, Consent::kRequired));
    return recorder_.Conclude(Reverse());
  }

 private:
  Result<> Lock() {
    KVD_RETURN_IF_ERROR(FromLocal(lock_.Open(record_.journal(), O_RDONLY)));
    if (lock_.Lock().ok()) return Ok();
    return Failure{ExitCode::kRefused, "FILE_BUSY",
                   fmt::format("undo: another kvctl writes or takes back the record {}; end it, or "
                               "wait for it. Nothing was changed",
                               record_.name)};
  }

  // A later record that cannot be read only makes more keys count as written since.
  Result<> MakePlan() {
    KVD_ASSIGN_OR_RETURN(damage_,
                         ReadUndoJournal(record_, [&](const auto& entry) { plan_.Add(entry); }));
    for (const UndoRecord& later : records_) {
      if (later.number <= record_.number || later.run.cluster.id != record_.run.cluster.id)
        continue;
      const auto add = [&](const JournalEntry& entry) {
        plan_.AddLater(entry, /*is_undo=*/later.run.undoes == record_.name);
      };
      (void)ReadUndoJournal(later, add).ok();
    }
    return Ok();
  }

  [[nodiscard]] Impact KnownImpact() const {
    Impact impact{.command = "undo",
                  .record = record_.name,
                  .recorded_command = record_.run.command,
                  .target = record_.run.cluster,
                  .prefix = record_.run.prefix,
                  .adds = std::nullopt,
                  .overwrites = std::nullopt,
                  .deletes = std::nullopt,
                  .also = copy_.has_standby() ? "ends the standby" : ""};
    const UnixMillis now = std::max(clock_.Now(), record_.began_at);
    const Duration age = std::chrono::milliseconds(now - record_.began_at);
    if (line_.arguments.empty() && age > kAgeOfOldRecord) {
      impact.surprises.push_back(
          {"OLD_RECORD", fmt::format("the latest record is of a {} that began {} ago; other "
                                     "commands since then have saved nothing here",
                                     record_.run.command, FormatAge(age))});
    }
    if (copy_.was_promoted()) {
      impact.surprises.push_back(
          {"PROMOTED_SINCE",
           "the standby of this copy has been promoted, so its clients may need "
           "the copied keys; check that the copy is what you mean to take back"});
    }
    if (const Result<> whole = CheckRecordIsWhole(); !whole.ok()) {
      impact.surprises.push_back({whole.status().reason, whole.status().message});
    }
    return impact;
  }

  Result<> CheckRecordIsWhole() const {
    constexpr std::string_view kAdvice = "only a backup has the other keys";
    if (!damage_.ok()) {
      return Failure{ExitCode::kDamaged, "DATA_DAMAGED",
                     fmt::format("{}; {}", Message(damage_), kAdvice)};
    }
    if (!is_partial_) return Ok();
    return Failure{ExitCode::kDegraded, "PARTIAL_RECORD",
                   fmt::format("the command has saved only a part of its changes; {}", kAdvice)};
  }

  // A copy's record ends when the copy is complete. Its later changes show only in a standby, which
  // nobody else can have written.
  Reversal::Options OptionsOfReversal(bool names_keys, UndoRecorder* recorder) {
    const auto name = [this](std::string_view key) {
      if (session_.settings().animated) session_.console().WriteErr("\r\x1b[K");  // The progress.
      // A reader that has gone must not end the undo. The summary reports it.
      (void)session_.Print(fmt::format("left       {}\n", ShowKey(key))).ok();
    };
    Reversal::Options options{
        .overwrites = line_.Has("overwrite") || copy_.has_standby(),
        .clears_prefix = copy_.has_standby() && record_.is_finished && CheckRecordIsWhole().ok(),
        .recorder = recorder};
    if (names_keys && !session_.json()) options.on_left = name;
    return options;
  }

  static Surprise KeysLeft(const KeySample& left) {
    return {"KEYS_LEFT",
            fmt::format("others have written {} since, such as {}; an undo leaves those alone, "
                        "unless it has --overwrite",
                        Plural(left.count, "key"), ShowKey(*left.named.begin()))};
  }

  Result<ReversalTotals> Count(Impact& impact, bool names_keys) {
    Reversal reversal(session_, record_, plan_, clock_, OptionsOfReversal(names_keys, nullptr));
    KVD_RETURN_IF_ERROR(reversal.Run());
    const ReversalTotals& totals = reversal.totals();
    impact.adds = totals.added;
    impact.overwrites = totals.overwritten;
    impact.deletes = totals.deleted;
    if (totals.left.count > 0) impact.surprises.push_back(KeysLeft(totals.left));
    return totals;
  }

  Result<> ShowDryRun() {
    Impact impact = KnownImpact();
    KVD_ASSIGN_OR_RETURN(const ReversalTotals totals, Count(impact, /*names_keys=*/true));
    return PrintDryRun(session_, impact, "", ReversalObject(record_, totals));
  }

  Result<> Reverse() {
    const LastWords words(InterruptedText(session_, "run it again to take back the rest"));
    KVD_RETURN_IF_ERROR(copy_.StopCopy());
    Reversal reversal(session_, record_, plan_, clock_,
                      OptionsOfReversal(!session_.settings().quiet, &recorder_));
    const Result<> reversed = reversal.Run();
    const ReversalTotals& totals = reversal.totals();
    if (!reversed.ok()) {
      return WithSuffix(reversed.status(),
                        fmt::format("; {}. Run it again for the rest", ReversalText(totals)));
    }
    if (totals.left.count > 0 && line_.Has("overwrite")) {
      return Failure{ExitCode::kStillChanging, "STILL_CHANGING",
                     ReversalText(totals) + "; stop the clients, and run it again"};
    }
    KVD_RETURN_IF_ERROR(copy_.EndStandby(clock_.Now()));
    if (totals.left.count > 0) session_.Warn("KEYS_LEFT", KeysLeft(totals.left).message);
    if (const Result<> whole = CheckRecordIsWhole(); !whole.ok()) {
      if (is_partial_) UndoRecord(record_).MarkPartial();  // The copy's state file may be gone.
      return WithPrefix(ReversalText(totals) + ", but ", whole.status());
    }
    MarkUndone();
    return PrintSummary(session_,
                        session_.json()
                            ? recorder_.WithName(ReversalObject(record_, totals).dump() + "\n")
                            : fmt::format("undid the {}: {}{}\n", Visible(record_.run.command),
                                          ReversalText(totals),
                                          copy_.has_standby() ? "; the standby has ended" : ""));
  }

  // To undo an undo puts the record before it in effect again. Without the mark, as in a read-only
  // folder, a repeated undo finds the keys as they were before.
  void MarkUndone() {
    bool is_undone = true;
    std::string next = record_.name;
    for (auto at = records_.rbegin(); at != records_.rend(); ++at) {
      if (at->name != next || !at->damage.ok()) continue;
      at->is_undone = std::exchange(is_undone, !is_undone);
      (void)at->WriteHead().ok();
      next = at->run.undoes;
    }
  }

  Session& session_;
  const CommandLine& line_;
  const ClusterClock clock_;
  std::vector<UndoRecord> records_;
  const UndoRecord record_;
  CopyEnding copy_;
  const bool is_partial_ = record_.is_partial || copy_.WentOnUnsaved();
  files::File lock_;
  UndoPlan plan_;
  Status damage_;  // Of the journal.
  UndoRecorder recorder_{session_, line_, BulkKeyReader(session_)};
};

Result<> ListUndo(Session& session, const std::string& folder) {
  KVD_ASSIGN_OR_RETURN(auto records, FromLocal(ListUndoRecords(folder)));
  std::erase_if(records, [](const UndoRecord& record) { return record.is_mark(); });
  if (records.empty()) {
    session.Note(folder + " has no record");
    return Ok();
  }
  std::string objects;
  for (const UndoRecord& record : records) objects += UndoRecordJson(record);
  Table table = UndoRecordTable(records);
  table.Fit(session.columns(), {"SIZE", "PREFIX"});
  return session.Print(session.json() ? objects : table.Render(session.settings().out_colour));
}

Result<> ReportUndone(Session& session, const UndoRecord& record) {
  if (session.json()) return session.Print(ReversalObject(record, {}).dump() + "\n");
  return PrintSummary(session, fmt::format("the {} is already undone; to take back another "
                                           "command, name its record from kvctl undo --list\n",
                                           Visible(record.run.command)));
}

Result<> Undo(Session& session, const CommandLine& line) {
  const std::string folder = UndoFolderOf(session, line);
  if (folder.empty())
    return UsageFailure("undo: there is no state folder; name one with --undo-dir");
  const std::string name = line.arguments.empty() ? "" : line.arguments[0];
  if (!line.arguments.empty() && (name.empty() || line.Has("list"))) {
    return UsageFailure("undo: give the name of a RECORD, or --list, or neither");
  }
  if (line.Has("list")) return ListUndo(session, folder);
  KVD_RETURN_IF_ERROR(session.Connect());
  session.LiftDefaultTimeout();
  KVD_ASSIGN_OR_RETURN(const client::ClusterStatus status, ReachAllNodes(session));
  auto records = ListLiveUndoRecords(folder, ClusterClock(status).Now());
  if (!records.ok()) return LocalFailure(records.status());
  KVD_ASSIGN_OR_RETURN(UndoRecord record,
                       ChooseUndoRecord(*records, folder, NamedCluster::Of(status), name));
  if (record.is_undone && name.empty() && !line.Has("overwrite"))
    return ReportUndone(session, record);
  return Undoing(session, line, status, *std::move(records), std::move(record)).Run();
}

constexpr std::string_view kUndoHelpText =
    "Some commands save the keys that they overwrite or delete in an undo record on\n"
    "this machine. These are restore --overwrite, restore --exact, del --prefix\n"
    "--undo, and replicate when it first starts. If such a command cannot save a\n"
    "key, it exits with code 10 before it changes that key. Records are kept for\n"
    "seven days. They contain your data, so protect them like a backup.\n"
    "\n"
    "kvctl undo takes the cluster's latest record, shows what it would change, and\n"
    "asks for confirmation. It then restores the saved keys and deletes the added\n"
    "ones. If the command created a standby, the standby becomes writable again.\n"
    "Keys that other clients have written since are listed and left unchanged. If an\n"
    "undo is interrupted, run it again. To revert an earlier command, or an undo\n"
    "itself, give the name of its record.\n"
    "\n"
    "The exit code is 3 if there is no record, or if a later command, such as an\n"
    "import or a plain restore, changed keys without saving them. If a record is\n"
    "damaged or incomplete, kvctl restores what it can, and exits with code 11 or\n"
    "12.";

}  // namespace

CommandSpec UndoCommand() {
  return {.name = "undo",
          .run = Undo,
          .usage = "[RECORD] [--dry-run] | --list",
          .text = "revert a restore, a copy or the deletion of a prefix",
          .more = kUndoHelpText,
          .examples = {"kvctl undo", "kvctl undo --list"},
          .min_arguments = 0,
          .max_arguments = 1,
          .choices = "RECORD",
          .options = {{"list", 0, "", "", "list all undo records; needs no cluster"},
                      {"dry-run", 0, "", "", "show the effect, and change nothing"},
                      {"overwrite", 0, "", "", "also revert keys that others wrote since"},
                      kNoUndo,
                      kUndoDir}};
}

}  // namespace kvd::kvctl
