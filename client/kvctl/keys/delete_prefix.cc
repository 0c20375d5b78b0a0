// del --prefix: deletes the keys of a prefix, in one transaction if they fit, or else in batches.

#include <fmt/format.h>

#include <functional>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "client/api/prefix_deletion.h"
#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/bulk/bulk_writer.h"
#include "client/kvctl/bulk/impact.h"
#include "client/kvctl/bulk/scan_deleter.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/cli/result.h"
#include "client/kvctl/jobs/follow.h"
#include "client/kvctl/keys/atomic_deletion.h"
#include "client/kvctl/keys/commands.h"
#include "client/kvctl/keys/other_databases.h"
#include "client/kvctl/term/interrupt.h"
#include "common/database_prefix.h"
#include "common/text.h"

namespace kvd::kvctl {
namespace {

class PrefixDeletion {
 public:
  PrefixDeletion(Session& session, const CommandLine& line, RangeQuery query, std::string database)
      : session_(session), line_(line), query_(std::move(query)), database_(std::move(database)) {}

  Result<> Run() {
    const bool is_dry_run = line_.Has("dry-run");
    KVD_ASSIGN_OR_RETURN(const Consent consent, is_dry_run ? Consent::kRequired : ConsentOfLine());
    KVD_RETURN_IF_ERROR(session_.PinHere(BulkTimeout(session_)));
    const auto ping = session_.cluster().Ping({.timeout = BulkTimeout(session_)});
    if (!ping.ok()) return ping.error();
    Impact impact{.command = "del",
                  .target = NamedCluster{ping->cluster, ping->cluster_id.value_or(Uuid{})},
                  .prefix = prefix(),
                  .deletes = std::nullopt};
    WarnIfPrefixBeginsOtherDatabases(session_, prefix());
    if (line_.Has("atomic")) KVD_RETURN_IF_ERROR(atomic_.CheckSize());
    if (consent == Consent::kRequired || (line_.Has("undo") && recorder_.LacksFolder())) {
      KVD_RETURN_IF_ERROR(Count(impact));
    }
    if (is_dry_run) return PrintDryRun(session_, impact);
    if (impact.deletes == 0) return Report(Ok());
    BeginRecord(impact);
    KVD_RETURN_IF_ERROR(AnnounceImpact(session_, impact, consent));
    AnnounceToAuditLog(session_, {.prefix = prefix(), .deletes = true});
    KVD_RETURN_IF_ERROR(recorder_.Conclude(Report(Delete())));
    if (kept_ == 0 || line_.Has("no-atomic")) return Ok();
    return Failure{ExitCode::kDegraded, "KEYS_REMAIN",
                   fmt::format("the prefix still has {}, because clients keep writing it; stop "
                               "them, and run the command again",
                               Plural(kept_, "key"))};
  }

 private:
  using Entries = std::vector<const client::ScanEntry*>;

  [[nodiscard]] const std::string& prefix() const { return query_.range.prefix; }

  Result<Consent> ConsentOfLine() {
    if (prefix() == database_ || line_.Has("confirm")) {
      KVD_RETURN_IF_ERROR(ConfirmCluster(session_, line_,
                                         line_.Has("db")
                                             ? "an empty prefix deletes the whole database"
                                             : "an empty prefix deletes all keys"));
      return Consent::kGiven;
    }
    if (session_.settings().yes) return Consent::kGiven;
    if (session_.settings().may_ask) return Consent::kRequired;
    return UsageFailure(
        "del: cannot ask for confirmation without a terminal; add --yes to delete, or see the "
        "effect with --dry-run");
  }

  [[nodiscard]] bool IsMeant(const std::string& key) const {
    const bool only_database_zero = line_.Has("db") && database_.empty();
    return PrefixCovers(prefix(), key) && (!only_database_zero || DatabaseHolding(key) == 0);
  }

  Result<> Walk(client::Want want, std::string_view title,
                const std::function<Result<>(const Entries&)>& visit) {
    const auto select = [&](const client::ScanPage& page, const client::PartitionWalk&) {
      Entries entries;
      for (const client::ScanEntry& entry : page.entries) {
        if (IsMeant(entry.key)) entries.push_back(&entry);
      }
      return visit(entries);
    };
    query_.options.want = want;
    query_.options.limit = client::kMaxPageEntries;
    query_.options.atomic = false;  // A snapshot would keep the deleted data on a full disk.
    return WalkRange(session_, query_, title, select);
  }

  Result<> Count(Impact& impact) {
    impact.deletes = 0;
    return Walk(client::Want::kKeys, session_.settings().animated ? "counting" : "",
                [&](const Entries& entries) {
                  *impact.deletes += entries.size();
                  if (impact.example.empty() && !entries.empty()) impact.example = entries[0]->key;
                  return Ok();
                });
  }

  void BeginRecord(Impact& impact) {
    const RecordedRun run{.command = "del --prefix", .cluster = *impact.target, .prefix = prefix()};
    line_.Has("undo") ? recorder_.Begin(run, DiscoverNodes(session_).clock, impact)
                      : recorder_.Forgo(run);
  }

  Result<> Delete() {
    if (line_.Has("no-atomic")) {
      const Result<bool> has_found = DeleteInBatches();
      return has_found.ok() ? Ok() : has_found.status();
    }
    KVD_ASSIGN_OR_RETURN(const bool is_done, DeleteAtomically());
    return is_done ? Ok() : DeleteUntilEmpty();
  }

  // Returns false if the keys must be deleted in batches instead.
  Result<bool> DeleteAtomically() {
    const LastWords words(InterruptedText(session_, "all keys or none are deleted"));
    if (line_.Has("atomic")) {
      KVD_ASSIGN_OR_RETURN(deleted_, atomic_.Run(recorder_));
      return true;
    }
    KVD_ASSIGN_OR_RETURN(const std::optional<uint64_t> deleted, atomic_.Try(recorder_));
    deleted_ = deleted.value_or(0);
    return deleted.has_value();
  }

  // Makes one pass over the prefix, and returns whether it has found any key.
  Result<bool> DeleteInBatches() {
    const LastWords words(InterruptedText(session_, "run it again to delete the rest"));
    const uint64_t kept_before = writer_.totals().kept;
    bool has_found = false;
    ScanDeleter deleter(writer_);
    Result<> walked = Walk(recorder_.is_recording() ? client::Want::kValues : client::Want::kHeads,
                           "deleting", [&](const Entries& entries) {
                             has_found |= !entries.empty();
                             return deleter.DeletePage(entries);
                           });
    if (walked.ok()) walked = deleter.Finish();
    const Result<> answered = writer_.AwaitAll();
    deleted_ = writer_.totals().deleted;
    kept_ = writer_.totals().kept - kept_before;
    KVD_RETURN_IF_ERROR(walked.ok() ? answered : walked);
    return has_found;
  }

  Result<> DeleteUntilEmpty() {
    for (int pass = 0; pass < client::kPrefixDeletionPasses; ++pass) {
      KVD_ASSIGN_OR_RETURN(const bool has_found, DeleteInBatches());
      if (!has_found) return Ok();
    }
    Impact remaining;
    KVD_RETURN_IF_ERROR(Count(remaining));
    kept_ = *remaining.deletes;
    return Ok();
  }

  Result<> Report(const Result<>& result) {
    std::string done = "deleted " + Plural(deleted_, "key");
    if (kept_ > 0) done += fmt::format(", kept {} written meanwhile", kept_);
    if (!result.ok()) {
      if (deleted_ == 0) return result;
      return WithSuffix(result.status(), fmt::format("; {}, run it again for the rest", done));
    }
    if (deleted_ + kept_ == 0) NoteIfPattern(session_, query_.range);
    if (!session_.json()) return session_.PrintUnlessQuiet(done + "\n", done);
    const nlohmann::ordered_json object{{"deleted", deleted_}, {"kept", kept_}};
    return session_.Print(recorder_.WithName(object.dump() + "\n"), done);
  }

  Session& session_;
  const CommandLine& line_;
  RangeQuery query_;
  const std::string database_;  // What the keys of --db begin with.
  UndoRecorder recorder_{session_, line_, BulkKeyReader(session_)};
  BulkWriter writer_{session_, {.keeps_others = true, .recorder = &recorder_}};
  AtomicDeletion atomic_{session_, prefix(), std::bind_front(&PrefixDeletion::IsMeant, this)};
  uint64_t deleted_ = 0;
  uint64_t kept_ = 0;  // Keys that remain, because clients have written them meanwhile.
};

}  // namespace

Result<> DeletePrefix(Session& session, const CommandLine& line) {
  if (!line.arguments.empty()) return UsageFailure("del: give keys or --prefix PREFIX, not both");
  if (line.Has("undo-dir") && !line.Has("undo")) {
    return UsageFailure("del: --undo-dir goes with --undo, without which nothing is saved");
  }
  KVD_ASSIGN_OR_RETURN(RangeQuery query, RangeQueryOf(line, client::Want::kHeads));
  KVD_ASSIGN_OR_RETURN(std::string database, DatabasePrefixOf(line));
  KVD_RETURN_IF_ERROR(session.Connect());
  session.LiftDefaultTimeout();
  return PrefixDeletion(session, line, std::move(query), std::move(database)).Run();
}

}  // namespace kvd::kvctl
