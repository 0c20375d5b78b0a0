#include "client/kvctl/undo/reversal.h"

#include <fmt/format.h>

#include <future>
#include <utility>

#include "client/backup/piece.h"
#include "client/kvctl/backup/render_backup.h"
#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/bulk/collection_writer.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/transfer/import_writer.h"
#include "common/database_prefix.h"

namespace kvd::kvctl {
namespace {

constexpr size_t kMostReversedKeys = client::PipelineOptions{}.max_underway;
constexpr size_t kMostReversedBytes = size_t{4} << 20U;

Result<std::optional<JournalEntry>> NextOfJournal(JournalReader& journal) {
  auto entry = journal.Next();
  if (!entry.ok()) return LocalFailure(entry.status());
  return *std::move(entry);
}

Result<> OpenJournalOf(const UndoRecord& record, JournalReader& journal) {
  return FromLocal(journal.Open(record.journal(), record.journal_bytes));
}

}  // namespace

Result<Status> ReadUndoJournal(const UndoRecord& record,
                               const std::function<void(const JournalEntry&)>& visit) {
  JournalReader journal;
  KVD_RETURN_IF_ERROR(OpenJournalOf(record, journal));
  while (true) {
    KVD_ASSIGN_OR_RETURN(const auto entry, NextOfJournal(journal));
    if (!entry) return journal.damage();
    visit(*entry);
  }
}

Reversal::Reversal(Session& session, const UndoRecord& record, const UndoPlan& plan,
                   const ClusterClock& clock, Options options)
    : session_(session),
      record_(record),
      plan_(plan),
      clock_(clock),
      options_(std::move(options)),
      reader_(session, BulkKeyReader(session)) {}

Result<> Reversal::Run() {
  KVD_RETURN_IF_ERROR(ReverseJournal());
  if (options_.clears_prefix) KVD_RETURN_IF_ERROR(ClearPrefix());
  KVD_RETURN_IF_ERROR(ReverseGathered());
  return refusal_;
}

Result<> Reversal::ReverseJournal() {
  JournalReader journal;
  KVD_RETURN_IF_ERROR(OpenJournalOf(record_, journal));
  const uint64_t all_bytes = files::SizeOfFile(record_.journal());
  BulkProgress progress(session_, options_.recorder != nullptr ? "undoing" : "comparing");
  for (uint64_t ordinal = 0;;) {
    KVD_ASSIGN_OR_RETURN(auto entry, NextOfJournal(journal));
    if (!entry) return Ok();
    auto* saved = std::get_if<SavedKey>(&*entry);
    if (saved == nullptr || !plan_.IsChosen(saved->key, ++ordinal)) continue;
    const bool has_parts = saved->before.parts > 0 && !IsGoneAt(saved->before, clock_.Now());
    KVD_RETURN_IF_ERROR(has_parts ? ReverseCollection(*saved, journal) : Gather(std::move(*saved)));
    progress.Show(ordinal, journal.bytes(), all_bytes);
  }
}

Result<> Reversal::ClearPrefix() {
  const std::string& prefix = record_.run.prefix;
  const auto gather = [&](const client::ScanPage& page, const client::PartitionWalk&) -> Result<> {
    for (const client::ScanEntry& entry : page.entries) {
      if (!PrefixCovers(prefix, entry.key) || plan_.Has(entry.key)) continue;
      KVD_RETURN_IF_ERROR(Gather({.key = entry.key}));
    }
    return Ok();
  };
  return WalkRange(session_,
                   {.range = {.prefix = prefix}, .options = {.want = client::Want::kKeys}},
                   "comparing", gather);
}

Result<> Reversal::Gather(SavedKey saved) {
  gathered_bytes_ += saved.key.size() + saved.before.value.size();
  gathered_.push_back(std::move(saved));
  const bool is_full =
      gathered_.size() == kMostReversedKeys || gathered_bytes_ >= kMostReversedBytes;
  return is_full ? ReverseGathered() : Ok();
}

Result<> Reversal::ReverseGathered() {
  const std::vector<SavedKey> keys = std::exchange(gathered_, {});
  gathered_bytes_ = 0;
  KVD_ASSIGN_OR_RETURN(const std::vector<Step> steps, Judge(keys));
  KVD_ASSIGN_OR_RETURN(client::Pipeline* const pipeline, session_.OpenPipeline());
  const auto send = [&](const Step& step) {
    const client::KeyRoot& before = step.saved->before;
    std::optional<std::string_view> value;
    if (before.parts == 0 && !IsGoneAt(before, judged_at_)) value = before.value;
    return SendKeyState(*pipeline, step.saved->key, value, before.expires_at,
                        {.timeout = BulkTimeout(session_), .if_version = step.if_version});
  };
  std::vector<std::future<client::Result<client::PutAnswer>>> answers;
  answers.reserve(steps.size());
  for (const Step& step : steps) answers.push_back(send(step));
  for (size_t at = 0; at < steps.size(); ++at) {
    auto answer = answers[at].get();
    if (!answer.ok() && HasForgottenId(answer.error())) answer = send(steps[at]).get();
    KVD_RETURN_IF_ERROR(Count(steps[at], answer));
  }
  return session_.IsOutOfTime() ? NotDoneInTime() : Ok();
}

// The key's parts are the next entries of `journal`.
Result<> Reversal::ReverseCollection(const SavedKey& saved, JournalReader& journal) {
  const std::vector<SavedKey> keys = {saved};
  KVD_ASSIGN_OR_RETURN(const std::vector<Step> steps, Judge(keys));
  if (steps.empty()) return Ok();
  const client::KeyRoot& root = saved.before;
  formats::Record record{.key = saved.key, .value = root.value, .parts = root.parts};
  if (root.expires_at != 0) record.expiry = client::Expiry::At(root.expires_at);
  CollectionWriter writer(session_, /*if_absent=*/false);
  while (true) {
    const auto whole = writer.Add(std::move(record));
    if (!whole.ok()) return Count(steps[0], whole.error());
    if (*whole) return Count(steps[0], (*whole)->commit(steps[0].if_version));
    KVD_ASSIGN_OR_RETURN(auto entry, NextOfJournal(journal));
    auto* part = entry ? std::get_if<SavedPart>(&*entry) : nullptr;
    if (part == nullptr) {
      return BackupFailure(Annotate(backup::Damaged("a part is missing"), record_.journal()));
    }
    record = {.key = saved.key, .value = std::move(part->value), .part = part->number};
  }
}

// Returns the keys to write, once what they have is saved. Counts the others.
Result<std::vector<Reversal::Step>> Reversal::Judge(const std::vector<SavedKey>& keys) {
  std::vector<std::string_view> names;
  names.reserve(keys.size());
  for (const SavedKey& saved : keys) names.push_back(saved.key);
  judged_at_ = clock_.Now();
  std::vector<Step> steps;
  const auto judge = [&](size_t at, client::KeyRoot present) -> Result<> {
    const SavedKey& saved = keys[at];
    const UndoVerdict verdict = plan_.Judge(saved, present, judged_at_);
    if (verdict == UndoVerdict::kIsBack) {
      ++totals_.unchanged;
      return Ok();
    }
    if (verdict == UndoVerdict::kWrittenSince && !options_.overwrites) {
      Leave(saved.key);
      return Ok();
    }
    const Step step{&saved, present.version};
    if (options_.recorder == nullptr) return Count(step, client::PutAnswer{});
    steps.push_back(step);
    const KeyContent after =
        IsGoneAt(saved.before, judged_at_) ? KeyContent{} : KeyContent::Of(saved.before);
    const auto added = options_.recorder->Add(saved.key, std::move(present), after);
    return added.ok() ? Ok() : added.status();
  };
  KVD_RETURN_IF_ERROR(reader_.Read(names, judge));
  if (options_.recorder != nullptr) KVD_RETURN_IF_ERROR(options_.recorder->Sync());
  return steps;
}

Result<> Reversal::Count(const Step& step, const client::Result<client::PutAnswer>& answer) {
  const std::string& key = step.saved->key;
  if (!answer.ok()) {
    Failure failure = BulkFailure(session_, answer.error());
    failure.message = fmt::format("key {}: {}", ShowKey(key), failure.message);
    const bool is_too_large = answer.error().reason == Reason::kValueTooLarge ||
                              answer.error().reason == Reason::kKeyTooLarge;
    if (!is_too_large) return failure;
    if (refusal_.ok()) refusal_ = std::move(failure);
    return Ok();
  }
  if (options_.recorder != nullptr) options_.recorder->OnAnswer(key, *answer);
  if (!answer->written()) {
    Leave(key);
  } else if (IsGoneAt(step.saved->before, judged_at_)) {
    ++totals_.deleted;
  } else {
    ++(step.if_version == 0 ? totals_.added : totals_.overwritten);
  }
  return Ok();
}

void Reversal::Leave(const std::string& key) {
  totals_.left.Add(key);
  if (options_.on_left) options_.on_left(key);
}

}  // namespace kvd::kvctl
