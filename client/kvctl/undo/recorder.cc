#include "client/kvctl/undo/recorder.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <system_error>

#include "absl/strings/str_replace.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/keys/bulk.h"
#include "common/hash.h"

namespace kvd::kvctl {
namespace {

constexpr uint64_t kMostUndoBytes = uint64_t{1} << 30U;

// A key that others write all the time would hold up the command for ever.
constexpr int kMostRefusalsOfKey = 5;

Status StatusOfUndoCall(int result, const std::string& path) {
  return result == 0 ? OkStatus() : Annotate(files::ErrnoStatus(errno), "write " + path);
}

// All records together take at most half of the space that would be free without them.
uint64_t UndoBudgetOf(const std::string& folder, const std::vector<UndoRecord>& records,
                      uint64_t own_bytes) {
  uint64_t others = 0;
  for (const UndoRecord& record : records) others += files::SizeOfFile(record.journal());
  std::error_code error;
  const uint64_t free = std::filesystem::space(folder, error).available;
  if (error) return kMostUndoBytes;
  const uint64_t half = (free + others + own_bytes) / 2;
  return std::min(kMostUndoBytes, half - std::min(half, others));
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

// The options of `line` by which another command reaches the changed cluster, and the record.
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
  repeat("undo-dir", "undo-dir");
  return text;
}

}  // namespace

void UndoRecorder::Begin(const RecordedRun& run, UnixMillis cluster_time, Impact& impact) {
  if (line_.Has("no-undo")) return;
  impact_ = impact;
  const Status opened = Open(run, cluster_time, /*may_create=*/true);
  if (opened.ok()) return;
  impact.surprises.push_back(
      NotUndoable("this", Message(opened) + "; name a folder for its record with --undo-dir"));
}

void UndoRecorder::Resume(const RecordedRun& run, UnixMillis cluster_time) {
  impact_ = {.command = line_.command->name, .target = run.cluster, .prefix = run.prefix};
  impact_.adds = impact_.overwrites = impact_.deletes = std::nullopt;
  (void)Open(run, cluster_time, /*may_create=*/false).ok();  // The first start has warned.
}

Status UndoRecorder::Open(const RecordedRun& run, UnixMillis cluster_time, bool may_create) {
  const std::string folder = UndoFolderOf(session_, line_);
  if (folder.empty()) return MakeStatus(StatusCode::kNotFound, "there is no state folder");
  KVD_ASSIGN_OR_RETURN(std::vector<UndoRecord> records, ListLiveUndoRecords(folder, cluster_time));
  UndoRecord next = UndoRecord::Next(folder, records, std::max(cluster_time, WallClockNow()));
  next.run = run;
  const auto unfinished = std::ranges::find_if(records, [&](const UndoRecord& each) {
    return each.run == run && !each.is_finished && !each.is_undone && !each.is_partial;
  });
  if (unfinished != records.end() && Continue(*unfinished, next).ok()) {
    records.erase(unfinished);
  } else if (may_create) {
    KVD_RETURN_IF_ERROR(Create(std::move(next)));
  }
  if (is_recording()) budget_bytes_ = UndoBudgetOf(folder, records, journal_->bytes());
  return OkStatus();
}

// The record gets the name of `next`, because it is now that of the latest command.
Status UndoRecorder::Continue(const UndoRecord& earlier, UndoRecord next) {
  auto journal = std::make_unique<JournalWriter>();
  KVD_RETURN_IF_ERROR(journal->Open(earlier.journal()));
  JournalReader reader;
  KVD_RETURN_IF_ERROR(reader.Open(earlier.journal(), earlier.journal_bytes));
  for (bool has_more = true; has_more;) {
    KVD_ASSIGN_OR_RETURN(const auto entry, reader.Next());
    has_more = entry.has_value();
  }
  KVD_RETURN_IF_ERROR(reader.damage());
  KVD_RETURN_IF_ERROR(journal->ContinueAt(reader.bytes()));
  const std::string path = next.path();
  KVD_RETURN_IF_ERROR(StatusOfUndoCall(std::rename(earlier.path().c_str(), path.c_str()), path));
  record_ = std::move(next);
  journal_ = std::move(journal);
  return OkStatus();
}

Status UndoRecorder::Create(UndoRecord next) {
  std::error_code error;
  std::filesystem::create_directories(next.folder, error);
  if (error) return Annotate(files::ErrnoStatus(error.value()), "write " + next.folder);
  while (mkdir(next.path().c_str(), 0700) != 0) {
    if (errno != EEXIST) return StatusOfUndoCall(-1, next.path());
    UndoRecord later = UndoRecord::Next(next.folder, {next}, next.began_at);
    later.run = std::move(next.run);
    next = std::move(later);
  }
  auto journal = std::make_unique<JournalWriter>();
  Status created = journal->Open(next.journal());
  if (created.ok()) created = next.WriteHead();
  if (created.ok()) created = files::SyncFolder(next.folder);
  if (!created.ok()) {
    next.Remove();
    return created;
  }
  record_ = std::move(next);
  journal_ = std::move(journal);
  return OkStatus();
}

Result<std::vector<UndoRecorder::Condition>> UndoRecorder::Save(
    const std::vector<PlannedChange>& changes) {
  std::vector<Condition> conditions(changes.size());
  const auto add = [&](size_t at, client::KeyRoot before) -> Result<> {
    KVD_ASSIGN_OR_RETURN(conditions[at],
                         Add(changes[at].key, std::move(before), changes[at].after));
    return Ok();
  };
  std::vector<size_t> positions;
  std::vector<std::string_view> keys;
  for (size_t at = 0; at < changes.size() && is_recording(); ++at) {
    if (changes[at].was_absent) {
      KVD_RETURN_IF_ERROR(add(at, {}));
    } else {
      positions.push_back(at);
      keys.push_back(changes[at].key);
    }
  }
  const auto visit = [&](size_t at, client::KeyRoot before) {
    return add(positions[at], std::move(before));
  };
  if (is_recording()) KVD_RETURN_IF_ERROR(CheckRead(reader_.Read(keys, visit)));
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
  const auto root = reader_.parts().Read(saved.key, /*since=*/0, add);
  if (root.ok()) return Condition(root->version);
  KVD_RETURN_IF_ERROR(CheckRead(root.status()));
  return Condition();
}

Result<> UndoRecorder::Sync() {
  return is_recording() ? Check(journal_->Sync()) : Ok();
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
  if (!has_saved) std::exchange(record_, std::nullopt)->Remove();
  if (line_.Has("undo")) {
    return Failure{.reason = "NOT_UNDOABLE", .message = fmt::format("--undo: {}", why)};
  }
  impact_.surprises = {NotUndoable(has_saved ? "the rest" : "this", why)};
  KVD_RETURN_IF_ERROR(AnnounceImpact(session_, impact_,
                                     line_.Has("confirm") ? Consent::kGiven : Consent::kImplied));
  if (!has_saved) return Ok();
  const std::string whole = record_->journal();
  record_->is_partial = true;
  // If this fails too, the record looks like that of a command that was killed.
  std::error_code ignored;
  std::filesystem::rename(whole, record_->journal(), ignored);
  (void)record_->WriteHead().ok();
  return Ok();
}

void UndoRecorder::Finish() {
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
  return "kvctl undo " + record_->name + OptionsForUndo(line_, !record_->run.state_file.empty());
}

}  // namespace kvd::kvctl
