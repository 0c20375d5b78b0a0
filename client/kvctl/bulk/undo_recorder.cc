#include "client/kvctl/bulk/undo_recorder.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <limits>
#include <set>
#include <system_error>
#include <variant>

#include "absl/strings/str_replace.h"
#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/cli/render_entry.h"
#include "common/hash.h"

namespace kvd::kvctl {
namespace {

constexpr std::string_view kUseOtherFolder = "name another folder with --undo-dir";

// A later run begins a record of its own, which then has its full lifetime.
constexpr std::chrono::days kContinuesRecordWithin{1};

// A key that others write all the time would hold up the command for ever.
constexpr int kMostRefusalsOfKey = 5;

// All records together take at most half of the space that would be free without them.
uint64_t UndoBudgetOf(const UndoRecord& own, const std::vector<UndoRecord>& records) {
  uint64_t others = 0;
  for (const UndoRecord& record : records) {
    if (record.name != own.name) others += files::SizeOfFile(record.journal());
  }
  std::error_code error;
  const uint64_t free = std::filesystem::space(own.folder, error).available;
  if (error) return std::numeric_limits<uint64_t>::max();
  const uint64_t half = (free + others + files::SizeOfFile(own.journal())) / 2;
  return half - std::min(half, others);
}

bool IsOpenEnded(const UndoRecord& record) {
  return record.damage.ok() && !record.is_finished && !record.is_undone && !record.is_partial;
}

// Whether a plain `kvctl undo` would find a record of the cluster in `folder`.
bool HasUndoRecordOf(const std::string& folder, const NamedCluster& cluster) {
  const auto records = ListUndoRecords(folder);
  return records.ok() && std::ranges::any_of(*records, [&](const UndoRecord& record) {
           return record.run.cluster.id == cluster.id && !record.is_mark();
         });
}

std::string AsShellWord(const std::string& word) {
  constexpr std::string_view kPlain =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+.,:/@=";
  if (!word.empty() && word.find_first_not_of(kPlain) == std::string::npos) return word;
  return "'" + absl::StrReplaceAll(word, {{"'", R"('\'')"}}) + "'";
}

// The options of `line` by which another command reaches the changed cluster.
std::string OptionsForUndo(const CommandLine& line, bool is_copy) {
  std::string text;
  const auto repeat = [&](const std::string& given, std::string_view as) {
    const std::string* value = line.Value(given);
    if (value == nullptr) return;
    text += fmt::format(" --{}{}", as, as == "insecure" ? "" : " " + AsShellWord(*value));
  };
  repeat(is_copy ? "to" : "endpoints", "endpoints");
  for (const std::string option :
       {"context", "cluster-file", "cacert", "cert", "key", "insecure"}) {
    repeat(is_copy ? "to-" + option : option, option);
  }
  return text;
}

}  // namespace

bool UndoRecorder::LacksFolder() const {
  if (line_.Has("no-undo")) return false;
  const std::string folder = UndoFolderOf(session_, line_);
  const auto records = ListUndoRecords(folder);
  if (folder.empty() || !records.ok()) return true;
  UndoRecord trial = UndoRecord::Next(folder, *records, WallClockNow());
  JournalWriter journal;
  if (!trial.Create(journal).ok()) return true;
  trial.Remove();
  return false;
}

// A copy always needs its record, because it goes on changing the keys that it has taken over.
void UndoRecorder::Begin(const RecordedRun& run, UnixMillis cluster_time, Impact& impact) {
  Forgo(run);
  if (line_.Has("no-undo")) return;
  needs_record_ =
      !run.state_file.empty() || (MayDestroy() && (impact.overwrites > 0U || impact.deletes > 0U));
  const Status opened = Open(cluster_time);
  if (opened.ok()) return;
  if (needs_record_ || (MayDestroy() && (!impact.overwrites || !impact.deletes))) {
    impact.surprises.push_back(Doubt(Message(opened), kUseOtherFolder));
  } else {
    GoOnWithoutRecord(Message(opened));
  }
}

void UndoRecorder::Forgo(const RecordedRun& run) {
  run_ = run;
  needs_marks_ = run.undoes.empty();  // `kvctl undo` passes over an undo anyway.
}

Result<> UndoRecorder::Resume(const std::string& record_path, UnixMillis cluster_time) {
  if (line_.Has("no-undo")) return Ok();
  needs_record_ = true;
  const Status opened = Reopen(record_path, cluster_time);
  if (opened.ok()) return Ok();
  return RefusalFor(Doubt(Message(opened), "make that record available again"));
}

// An undo without --overwrite replaces only what the recorded command has written, and repeating
// that command writes it again. So a full disk does not keep anybody from taking a mistake back.
bool UndoRecorder::MayDestroy() const {
  return run_.undoes.empty() || line_.Has("overwrite");
}

bool UndoRecorder::Destroys(const SavedKey& saved) const {
  return MayDestroy() && saved.before.version != 0 && !saved.is_equal;
}

Surprise UndoRecorder::Doubt(std::string_view why, std::string_view remedy) const {
  return {"NOT_UNDOABLE",
          fmt::format("the keys that this overwrites or deletes cannot be saved: {}", why),
          fmt::format("{}, or {} to lose them", remedy,
                      line_.Has("undo") ? "leave out --undo" : "add --no-undo")};
}

Status UndoRecorder::Open(UnixMillis cluster_time) {
  const std::string folder = UndoFolderOf(session_, line_);
  if (folder.empty()) return MakeStatus(StatusCode::kNotFound, "HOME is not set");
  KVD_ASSIGN_OR_RETURN(const auto records, ListLiveUndoRecords(folder, cluster_time));
  const UnixMillis now = std::max(cluster_time, WallClockNow());
  // Across another command, the record would take that one's writes for those of a client.
  const auto latest = std::find_if(records.rbegin(), records.rend(), [&](const UndoRecord& each) {
    return each.run.cluster.id == run_.cluster.id && !each.is_empty();
  });
  const bool continues = latest != records.rend() && latest->run == run_ && IsOpenEnded(*latest) &&
                         latest->began_at + Milliseconds(kContinuesRecordWithin) > now;
  if (!continues || !Continue(*latest).ok()) {
    UndoRecord next = UndoRecord::Next(folder, records, now);
    next.run = run_;
    auto journal = std::make_unique<JournalWriter>();
    KVD_RETURN_IF_ERROR(next.Create(*journal));
    record_ = std::move(next);
    journal_ = std::move(journal);
  }
  budget_bytes_ = UndoBudgetOf(*record_, records);
  return OkStatus();
}

Status UndoRecorder::Reopen(const std::string& record_path, UnixMillis cluster_time) {
  const std::filesystem::path path = record_path;
  KVD_ASSIGN_OR_RETURN(const auto records, ListLiveUndoRecords(path.parent_path(), cluster_time));
  const auto found = std::ranges::find(records, path.stem().string(), &UndoRecord::name);
  if (found == records.end()) return MakeStatus(StatusCode::kNotFound, record_path + " is gone");
  if (!IsOpenEnded(*found)) return found->damage;
  run_ = found->run;
  KVD_RETURN_IF_ERROR(Continue(*found));
  budget_bytes_ = UndoBudgetOf(*record_, records);
  return OkStatus();
}

Status UndoRecorder::Continue(const UndoRecord& record) {
  auto journal = std::make_unique<JournalWriter>();
  KVD_RETURN_IF_ERROR(journal->Open(record.journal()));
  JournalReader reader;
  KVD_RETURN_IF_ERROR(reader.Open(record.journal(), record.journal_bytes));
  for (bool has_more = true; has_more;) {
    KVD_ASSIGN_OR_RETURN(const auto entry, reader.Next());
    has_more = entry.has_value();
    const auto* saved = has_more ? std::get_if<SavedKey>(&*entry) : nullptr;
    needs_record_ |= saved != nullptr && Destroys(*saved);
  }
  KVD_RETURN_IF_ERROR(reader.damage());
  KVD_RETURN_IF_ERROR(journal->ContinueAt(reader.bytes()));
  record_ = record;
  journal_ = std::move(journal);
  return OkStatus();
}

Result<> UndoRecorder::OnStandby(const RecordedStandby& standby) {
  if (!is_recording()) return Ok();
  record_->standby = standby;
  return Check(record_->WriteHead());
}

std::string UndoRecorder::path() const {
  std::error_code ignored;
  return is_recording() ? std::filesystem::absolute(record_->path(), ignored).string() : "";
}

Result<std::vector<UndoRecorder::Condition>> UndoRecorder::Save(
    const std::vector<PlannedChange>& changes) {
  std::vector<Condition> conditions(changes.size());
  if (changes.empty()) return conditions;
  std::vector<std::string_view> keys;
  keys.reserve(changes.size());
  for (const PlannedChange& change : changes) keys.push_back(change.key);
  const auto add = [&](size_t at, client::KeyRoot before) -> Result<> {
    KVD_ASSIGN_OR_RETURN(conditions[at], Add(keys[at], std::move(before), changes[at].after));
    return Ok();
  };
  if (checks_keys()) KVD_RETURN_IF_ERROR(CheckRead(reader_.ReadRoots(keys, add)));
  KVD_RETURN_IF_ERROR(Sync());
  return conditions;
}

// A copy saves equal values too, because it goes on changing the keys after its record has ended.
Result<UndoRecorder::Condition> UndoRecorder::Add(std::string_view key, client::KeyRoot before,
                                                  const KeyContent& after) {
  if (!checks_keys()) return Condition();
  SavedKey saved{.key = std::string(key), .before = std::move(before), .after = after};
  saved.is_equal = saved.before.parts == 0 && run_.state_file.empty() &&
                   KeyContent::Of(saved.before).fingerprint == after.fingerprint;
  needs_record_ |= Destroys(saved);
  Condition condition = saved.before.version;
  if (why_unsaved_) {
    if (needs_record_) return RefusalFor(Doubt(*why_unsaved_, kUseOtherFolder));
  } else if (saved.before.parts > 0) {
    KVD_ASSIGN_OR_RETURN(condition, AddCollection(std::move(saved)));
  } else {
    if (saved.is_equal) saved.before.value.clear();
    KVD_RETURN_IF_ERROR(Check(journal_->Add(saved)));
  }
  const auto refused = refusals_.find(key);
  if (refused == refusals_.end() || refused->second < kMostRefusalsOfKey) return condition;
  if (!std::exchange(has_warned_of_busy_key_, true)) {
    session_.Warn("KEY_BUSY", fmt::format("clients keep writing keys such as {}, so the record may "
                                          "lack their last values; stop the clients",
                                          ShowKey(key)));
  }
  return Condition();
}

Result<UndoRecorder::Condition> UndoRecorder::AddCollection(SavedKey saved) {
  const auto add = [&](client::PartsPage& page) -> Result<bool> {
    saved.before = page.root;
    if (page.is_first) KVD_RETURN_IF_ERROR(Check(journal_->Add(saved)));
    for (Part& part : page.parts) {
      if (!is_recording()) break;
      KVD_RETURN_IF_ERROR(Check(journal_->Add(SavedPart{part.number, *std::move(part.value)})));
    }
    return is_recording();
  };
  const auto root = reader_.Read(saved.key, /*since=*/0, add);
  if (root.ok()) return Condition(root->version);
  return CheckRead(root.status()).status();
}

Result<> UndoRecorder::Sync() {
  if (is_recording()) KVD_RETURN_IF_ERROR(Check(journal_->Sync()));
  if (std::exchange(needs_marks_, false)) LeaveMarks();
  return Ok();
}

// The default folder gets a mark too, because `kvctl undo` without options looks there. A folder
// without records needs none, so a read-only home is no reason for a warning.
void UndoRecorder::LeaveMarks() {
  for (const auto& folder : std::set{UndoFolderOf(session_, line_), DefaultUndoFolder(session_)}) {
    std::error_code ignored;
    if (folder.empty()) continue;
    if (record_ && std::filesystem::equivalent(folder, record_->folder, ignored)) continue;
    const Status marked = LeaveUndoMark(folder, run_);
    if (marked.ok() || !HasUndoRecordOf(folder, run_.cluster)) continue;
    session_.Warn("NOT_UNDOABLE", Message(marked) +
                                      "; kvctl undo will not know of this command, and may take "
                                      "back an earlier one, so name the record that you mean");
  }
}

void UndoRecorder::OnAnswer(std::string_view key, const client::PutAnswer& answer) {
  if (!is_recording()) return;
  if (answer.written()) {
    if (const auto refused = refusals_.find(key); refused != refusals_.end()) {
      refusals_.erase(refused);
    }
  } else {
    ++refusals_[std::string(key)];
  }
  journal_->Add(
      WriteOutcome{Hash64(key), answer.written() ? Condition(answer.version) : Condition()});
}

Result<> UndoRecorder::Check(const Status& written) {
  if (written.ok() && journal_->bytes() <= budget_bytes_) return Ok();
  has_write_error_ |= !written.ok();
  const std::string why =
      written.ok() ? fmt::format("the records in {} take half of the free space", record_->folder)
                   : Message(written);
  if (!needs_record_) {
    GoOnWithoutRecord(why);
    return Ok();
  }
  // A copy continues the record that its state file names, whatever --undo-dir says.
  return RefusalFor(
      Doubt(why, run_.state_file.empty() ? kUseOtherFolder : "free some space there"));
}

Result<> UndoRecorder::CheckRead(const Result<>& read) const {
  if (read.exit_code() != ExitCode::kNotPermitted) return read;
  return RefusalFor(Doubt(read.status().message, "use a client that may read them"));
}

void UndoRecorder::GoOnWithoutRecord(std::string why) {
  journal_.reset();
  if (record_) std::exchange(record_, std::nullopt)->Remove();
  Forgo(run_);
  session_.Warn("NOT_UNDOABLE", "kvctl undo will not be able to take this back: " + why);
  why_unsaved_ = std::move(why);
}

void UndoRecorder::Finish() {
  needs_marks_ = false;
  if (is_recording()) record_->is_finished = true;
  Close();
}

// What is left to write are outcomes. Without them an undo knows the command's writes by their
// content, so an error here loses no saved key. After an earlier write error nothing more is
// written, and the record is like that of a command that was killed.
void UndoRecorder::Close() {
  if (!is_recording()) return;
  const Status synced = has_write_error_ ? OkStatus() : journal_->Sync();
  record_->journal_bytes = journal_->bytes();
  std::error_code ignored;
  const bool copy_goes_on =
      !record_->is_finished && std::filesystem::exists(record_->run.state_file, ignored);
  if (record_->journal_bytes == 0 && !copy_goes_on) {
    std::exchange(record_, std::nullopt)->Remove();
  } else if (!has_write_error_) {
    if (const Status ended = synced.ok() ? record_->WriteHead() : synced; !ended.ok()) {
      session_.Warn(
          "RECORD_UNFINISHED",
          "the keys are saved, but their record is not marked as finished: " + Message(ended));
    }
  }
  journal_.reset();
}

std::string UndoRecorder::WithName(std::string summary) const {
  const bool has_saved = record_ && (!is_recording() || journal_->bytes() > 0);
  if (!session_.json() || !has_saved) return summary;
  auto object = nlohmann::ordered_json::parse(summary, nullptr, /*allow_exceptions=*/false);
  object["undo"] = record_->name;
  object["undo_is_partial"] = false;  // A command that cannot save all keys stops with an error.
  return object.dump() + "\n";
}

Result<> UndoRecorder::Conclude(const Result<>& result) {
  if (result.ok()) Finish();
  Close();
  if (!record_) return result;
  const std::string advice = "take this back: " + UndoCommand();
  if (result.ok()) {
    session_.Note("to " + advice);
    return result;
  }
  Failure failure = WithSuffix(result.status(), ". To " + advice);
  failure.metadata["undo"] = record_->name;
  return failure;
}

std::string UndoRecorder::UndoCommand() const {
  if (!record_) return "";
  const bool is_in_default = record_->folder == DefaultUndoFolder(session_);
  return fmt::format("kvctl undo {}{}{}", record_->name,
                     OptionsForUndo(line_, /*is_copy=*/!record_->run.state_file.empty()),
                     is_in_default ? "" : " --undo-dir " + AsShellWord(record_->folder));
}

}  // namespace kvd::kvctl
