#include "client/kvctl/bulk/undo_recorder.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <set>
#include <system_error>

#include "absl/strings/str_replace.h"
#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/cli/render_entry.h"
#include "common/hash.h"

namespace kvd::kvctl {
namespace {

constexpr uint64_t kMostUndoBytes = uint64_t{1} << 30U;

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
  if (error) return kMostUndoBytes;
  const uint64_t half = (free + others + files::SizeOfFile(own.journal())) / 2;
  return std::min(kMostUndoBytes, half - std::min(half, others));
}

bool IsOpenEnded(const UndoRecord& record) {
  return record.damage.ok() && !record.is_finished && !record.is_undone && !record.is_partial;
}

Surprise NotUndoable(std::string_view what, std::string_view why) {
  return {"NOT_UNDOABLE", fmt::format("{} cannot be undone: {}", what, why)};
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

void UndoRecorder::Begin(const RecordedRun& run, UnixMillis cluster_time, Impact& impact) {
  if (line_.Has("no-undo")) return Forgo(run);
  const Status opened = Open(run, cluster_time);
  if (opened.ok()) return;
  Forgo(run);
  impact.surprises.push_back(
      NotUndoable("this", Message(opened) + "; name a folder for its record with --undo-dir"));
}

void UndoRecorder::Resume(const std::string& record_path, UnixMillis cluster_time) {
  if (line_.Has("no-undo")) return;
  const Status opened = Reopen(record_path, cluster_time);
  if (opened.ok()) return;
  const Surprise surprise = NotUndoable("the rest of this copy", Message(opened));
  session_.Warn(surprise.code, surprise.message);
}

Status UndoRecorder::Open(const RecordedRun& run, UnixMillis cluster_time) {
  const std::string folder = UndoFolderOf(session_, line_);
  if (folder.empty()) return MakeStatus(StatusCode::kNotFound, "there is no state folder");
  KVD_ASSIGN_OR_RETURN(const auto records, ListLiveUndoRecords(folder, cluster_time));
  const UnixMillis now = std::max(cluster_time, WallClockNow());
  // Across another command, the record would take that one's writes for those of a client.
  const auto latest = std::find_if(records.rbegin(), records.rend(), [&](const UndoRecord& each) {
    return each.run.cluster.id == run.cluster.id && !each.is_empty();
  });
  const bool continues = latest != records.rend() && latest->run == run && IsOpenEnded(*latest) &&
                         latest->began_at + Milliseconds(kContinuesRecordWithin) > now;
  if (!continues || !Continue(*latest).ok()) {
    UndoRecord next = UndoRecord::Next(folder, records, now);
    next.run = run;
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
  if (is_recording()) KVD_RETURN_IF_ERROR(CheckRead(reader_.ReadRoots(keys, add)));
  KVD_RETURN_IF_ERROR(Sync());
  return conditions;
}

// A copy saves equal values too, because it goes on changing the keys after its record has ended.
Result<UndoRecorder::Condition> UndoRecorder::Add(std::string_view key, client::KeyRoot before,
                                                  const KeyContent& after) {
  if (!is_recording()) return Condition();
  SavedKey saved{.key = std::string(key), .before = std::move(before), .after = after};
  Condition condition = saved.before.version;
  if (saved.before.parts > 0) {
    KVD_ASSIGN_OR_RETURN(condition, AddCollection(std::move(saved)));
  } else {
    saved.is_equal = record_->run.state_file.empty() &&
                     KeyContent::Of(saved.before).fingerprint == after.fingerprint;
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
  KVD_RETURN_IF_ERROR(CheckRead(root.status()));
  return Condition();
}

Result<> UndoRecorder::Sync() {
  if (is_recording()) KVD_RETURN_IF_ERROR(Check(journal_->Sync()));
  if (unmarked_) LeaveMarks(*std::exchange(unmarked_, std::nullopt));
  return Ok();
}

// The default folder gets a mark too, because `kvctl undo` without options looks there.
void UndoRecorder::LeaveMarks(const RecordedRun& run) {
  if (!run.undoes.empty()) return;  // `kvctl undo` passes over an undo anyway.
  for (const auto& folder : std::set{UndoFolderOf(session_, line_), DefaultUndoFolder(session_)}) {
    const Status marked = folder.empty() ? OkStatus() : LeaveUndoMark(folder, run);
    if (marked.ok()) continue;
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
  if (!written.ok()) return GiveUp(Message(written));
  if (journal_->bytes() <= budget_bytes_) return Ok();
  return GiveUp(fmt::format(
      "its record in {} has reached {}", record_->folder,
      budget_bytes_ == kMostUndoBytes ? "the limit of 1 GiB" : "half of the free space"));
}

Result<> UndoRecorder::CheckRead(const Result<>& read) {
  const bool lacks_right = read.exit_code() == ExitCode::kNotPermitted && is_recording();
  return lacks_right ? GiveUp(read.status().message) : read;
}

Result<> UndoRecorder::GiveUp(std::string_view why) {
  record_->journal_bytes = journal_->bytes();
  journal_.reset();
  const bool has_saved = record_->journal_bytes > 0;
  if (!has_saved) {
    Forgo(record_->run);
    std::exchange(record_, std::nullopt)->Remove();
  }
  if (line_.Has("undo")) {
    return Failure{.reason = "NOT_UNDOABLE", .message = fmt::format("--undo: {}", why)};
  }
  const Surprise surprise = NotUndoable(has_saved ? "the rest" : "this", why);
  session_.Warn(surprise.code, surprise.message);
  if (has_saved) record_->MarkPartial();
  return Ok();
}

void UndoRecorder::Finish() {
  unmarked_.reset();
  if (is_recording()) record_->is_finished = true;
  Close();
}

// What is left to write are outcomes. Without them an undo knows the command's writes by their
// content, so an error here loses no saved key.
void UndoRecorder::Close() {
  if (!is_recording()) return;
  const Status synced = journal_->Sync();
  record_->journal_bytes = journal_->bytes();
  std::error_code ignored;
  const bool copy_goes_on =
      !record_->is_finished && std::filesystem::exists(record_->run.state_file, ignored);
  if (record_->journal_bytes == 0 && !copy_goes_on) {
    std::exchange(record_, std::nullopt)->Remove();
  } else if (const Status ended = synced.ok() ? record_->WriteHead() : synced; !ended.ok()) {
    session_.Warn("RECORD_UNFINISHED",
                  "the keys are saved, but their record is not marked as "
                  "finished: " +
                      Message(ended));
  }
  journal_.reset();
}

std::string UndoRecorder::WithName(std::string summary) const {
  const bool has_saved = record_ && (!is_recording() || journal_->bytes() > 0);
  if (!session_.json() || !has_saved) return summary;
  auto object = nlohmann::ordered_json::parse(summary, nullptr, /*allow_exceptions=*/false);
  object["undo"] = record_->name;
  object["undo_is_partial"] = record_->is_partial;
  return object.dump() + "\n";
}

Result<> UndoRecorder::Conclude(const Result<>& result) {
  if (result.ok()) Finish();
  Close();
  if (!record_) return result;
  const std::string advice = fmt::format(
      "take {} back: {}", record_->is_partial ? "the saved part" : "this", UndoCommand());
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
