#include "client/kvctl/undo/reversal.h"

#include <utility>

#include "client/backup/piece.h"
#include "client/kvctl/backup/render_backup.h"
#include "client/kvctl/bulk/bulk.h"
#include "common/database_prefix.h"

namespace kvd::kvctl {
namespace {

// So many keys are read together.
constexpr size_t kMostReversedKeys = 1000;
constexpr size_t kMostReversedBytes = size_t{4} << 20U;

Result<> OpenJournalOf(const UndoRecord& record, JournalReader& journal) {
  return FromLocal(journal.Open(record.journal(), record.journal_bytes));
}

}  // namespace

Result<Status> ReadUndoJournal(const UndoRecord& record,
                               const std::function<void(const JournalEntry&)>& visit) {
  JournalReader journal;
  KVD_RETURN_IF_ERROR(OpenJournalOf(record, journal));
  while (true) {
    KVD_ASSIGN_OR_RETURN(const auto entry, FromLocal(journal.Next()));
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
      reader_(BulkKeyReader(session)) {}

Result<> Reversal::Run() {
  const Result<> reversed = ReverseAll();
  const Result<> answered = writer_.AwaitAll();
  return reversed.ok() ? answered : reversed;
}

Result<> Reversal::ReverseAll() {
  KVD_RETURN_IF_ERROR(ReverseJournal());
  if (options_.clears_prefix) KVD_RETURN_IF_ERROR(ClearPrefix());
  return Reverse(gathered_);
}

Result<> Reversal::ReverseJournal() {
  KVD_RETURN_IF_ERROR(OpenJournalOf(record_, journal_));
  const uint64_t all_bytes = files::SizeOfFile(record_.journal());
  BulkProgress progress(session_, options_.recorder != nullptr ? "undoing" : "comparing");
  for (uint64_t ordinal = 0;;) {
    KVD_ASSIGN_OR_RETURN(auto entry, FromLocal(journal_.Next()));
    if (!entry) return Ok();
    auto* saved = std::get_if<SavedKey>(&*entry);
    if (saved == nullptr || !plan_.IsChosen(saved->key, ++ordinal)) continue;
    const bool has_parts = saved->before.parts > 0 && !IsGoneAt(saved->before, clock_.Now());
    KVD_RETURN_IF_ERROR(has_parts ? Reverse({*saved}) : Gather(std::move(*saved)));
    progress.Show(ordinal, journal_.bytes(), all_bytes);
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
  return WalkRange(
      session_,
      {.range = {.prefix = prefix}, .options = {.want = client::Want::kKeys, .atomic = false}},
      "comparing", gather);
}

Result<> Reversal::Gather(SavedKey saved) {
  gathered_bytes_ += saved.key.size() + saved.before.value.size();
  gathered_.push_back(std::move(saved));
  if (gathered_.size() < kMostReversedKeys && gathered_bytes_ < kMostReversedBytes) return Ok();
  gathered_bytes_ = 0;
  return Reverse(std::exchange(gathered_, {}));
}

Result<> Reversal::Reverse(const std::vector<SavedKey>& keys) {
  std::vector<std::string_view> names;
  names.reserve(keys.size());
  for (const SavedKey& saved : keys) names.push_back(saved.key);
  const UnixMillis now = clock_.Now();
  const auto reverse = [&](size_t at, client::KeyRoot present) {
    return ReverseKey(keys[at], std::move(present), now);
  };
  KVD_RETURN_IF_ERROR(reader_.ReadRoots(names, reverse));
  return session_.IsOutOfTime() ? NotDoneInTime() : Ok();
}

// The parts of a collection are the next entries of the journal.
Result<> Reversal::ReverseKey(const SavedKey& saved, client::KeyRoot present, UnixMillis now) {
  const UndoVerdict verdict = plan_.Judge(saved, present, now);
  if (verdict == UndoVerdict::kWrittenSince && !options_.overwrites) {
    Leave(saved.key);
    return Ok();
  }
  const client::KeyRoot& root = saved.before;
  uint64_t* count = present.version == 0 ? &totals_.added : &totals_.overwritten;
  if (IsGoneAt(root, now)) count = &totals_.deleted;
  if (verdict == UndoVerdict::kIsBack || options_.recorder == nullptr) {
    ++(verdict == UndoVerdict::kIsBack ? totals_.unchanged : *count);
    return Ok();
  }
  const auto done = [this, count](const std::string& key, bool is_changed) {
    if (!is_changed) return Leave(key);
    ++*count;
  };
  if (IsGoneAt(root, now)) return writer_.Delete(saved.key, std::move(present), done);
  formats::Record record = RecordOfKey(saved.key, root.value, root.expires_at, root.parts);
  for (uint64_t left = root.parts; left > 0; --left) {
    KVD_RETURN_IF_ERROR(writer_.Put(std::move(record)));
    KVD_ASSIGN_OR_RETURN(auto entry, FromLocal(journal_.Next()));
    auto* part = entry ? std::get_if<SavedPart>(&*entry) : nullptr;
    if (part == nullptr) {
      return BackupFailure(Annotate(backup::Damaged("a part is missing"), record_.journal()));
    }
    record = {.key = saved.key, .value = std::move(part->value), .part = part->number};
  }
  return writer_.Put(std::move(record), std::move(present), done);
}

void Reversal::Leave(const std::string& key) {
  totals_.left.Add(key);
  if (options_.on_left) options_.on_left(key);
}

}  // namespace kvd::kvctl
