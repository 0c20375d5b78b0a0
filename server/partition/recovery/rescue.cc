#include "server/partition/recovery/rescue.h"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "server/partition/edit.h"
#include "server/partition/mutate.h"

namespace kvd::partition {
namespace {

template <typename Change>
Status WriteChange(storage::Store& store, Change change) {
  storage::StoreBatch batch;
  batch.Add(std::move(change));
  return store.Write(std::move(batch));
}

StatusOr<Command> CommandIn(const storage::LogEntry& entry) {
  if (entry.kind != storage::EntryKind::kCommand || entry.payload.empty()) return Command();
  return DecodeCommand(entry.payload);
}

Mutation DeletionOfWritten(const Mutation& mutation) {
  Mutation deletion;
  for (const KeyWrite& write : mutation.writes) {
    if (write.writes()) deletion.writes.push_back({write.key, KeyWrite::Action::kDelete});
  }
  return deletion;
}

}  // namespace

// The reigns are left behind, because no cursor outlives the cluster's id.
Rescue::Rescue(PartitionId partition, const std::optional<storage::AppliedRecord>& record,
               const storage::Store& from, storage::Store& to)
    : partition_(partition),
      from_(from),
      to_(to),
      old_(record),
      record_(record.value_or(storage::AppliedRecord())) {
  record_.size_estimate = {};
  record_.reign_nonce.reset();
  record_.removals = {};
}

Status Rescue::Offer(storage::Generation generation, std::string_view key) {
  if (!old_ && newest_ == 0) record_.generation = generation;
  if (generation != record_.generation) return OkStatus();
  KVD_ASSIGN_OR_RETURN(const auto copied, to_.Get(partition_, generation, key));
  if (copied || loss_.keys.contains(std::string(key))) return OkStatus();
  auto read = from_.Get(partition_, generation, key);
  if (read.ok() && *read && (*read)->has_parts()) {
    const Status parts = parts_.CopyKey(generation, key, (*read)->parts);
    if (!parts.ok()) read = parts;
  }
  if (read.status().code() == StatusCode::kDataLoss) {
    loss_.keys.emplace(key);
    named_.Add(key);
    return OkStatus();
  }
  KVD_ASSIGN_OR_RETURN(auto value, std::move(read));
  if (!value) return OkStatus();
  named_.Add(key);
  record_.size_estimate.Add(key, value->value.size());
  newest_ = std::max(newest_, value->version);
  storage::StoreBatch batch;
  if (value->expires_at != 0) {
    batch.Add(
        storage::StoreBatch::SetDue{partition_, generation, {value->expires_at, std::string(key)}});
    record_.time = std::max<UnixMillis>(record_.time, 1);  // At 0 the expiry index counts as empty.
  }
  batch.Add(storage::StoreBatch::Put{partition_, generation, std::string(key), *std::move(value)});
  return to_.Write(std::move(batch));
}

Status Rescue::OfferKeysOf(std::span<const storage::LogEntry> entries) {
  for (const storage::LogEntry& entry : entries) {
    KVD_ASSIGN_OR_RETURN(const Command command, CommandIn(entry));
    for (const KeyWrite& write : command.mutation.writes) {
      KVD_RETURN_IF_ERROR(Offer(record_.generation, write.key));
      const bool removes =
          write.action == KeyWrite::Action::kDelete || write.action == KeyWrite::Action::kExpire;
      if (!old_ && (removes || command.phase)) last_removals_[write.key] = entry.index;
    }
  }
  return OkStatus();
}

StatusOr<Loss> Rescue::Finish(const raft::Restored& log) && {
  KVD_RETURN_IF_ERROR(OfferKeysOf(log.tail));
  loss_.may_lack_names = !old_ || old_->size_estimate.IsMoreThan(named_);
  if (record_.index == 0) GuessRecord(log);
  KVD_ASSIGN_OR_RETURN(Sessions sessions, CopySessions());
  KVD_ASSIGN_OR_RETURN(Transactions open, CopyTransactions());
  KVD_ASSIGN_OR_RETURN(PartLedger ledger, CopyDrafts(open));
  Applier applier(partition_, record_, std::move(sessions), std::move(open), nullptr,
                  std::move(ledger));
  for (const storage::LogEntry& entry : log.tail) {
    if (entry.index > record_.index) KVD_RETURN_IF_ERROR(Apply(entry, applier));
  }
  record_ = applier.applied();
  loss_.kept_keys = record_.size_estimate.total().keys;
  if (has_lost_sessions_) record_.floor = record_.index;
  KVD_RETURN_IF_ERROR(WriteChange(to_, storage::StoreBatch::SetApplied{partition_, record_}));
  return std::move(loss_);
}

// A version is the index of its entry, so the log was applied at least up to the newest.
void Rescue::GuessRecord(const raft::Restored& log) {
  record_.index = std::clamp(newest_, log.applied, log.last);
  for (const auto& run : log.terms) {
    if (run.from <= record_.index) record_.term = run.term;
  }
}

StatusOr<Sessions> Rescue::CopySessions() {
  auto stored = from_.ScanSessions(partition_, record_.generation, 0, Sessions::kMaxClients + 1);
  has_lost_sessions_ = !old_ || stored.status().code() == StatusCode::kDataLoss;
  if (has_lost_sessions_) return Sessions(record_.floor);
  KVD_RETURN_IF_ERROR(stored.status());
  for (storage::StoredSession& session : *stored) {
    KVD_RETURN_IF_ERROR(WriteChange(
        to_, storage::StoreBatch::PutSession{partition_, record_.generation, std::move(session)}));
  }
  return LoadSessions(to_, partition_, record_);
}

StatusOr<Transactions> Rescue::CopyTransactions() {
  Transactions open;
  loss_.has_lost_transactions = !old_;
  if (record_.transactions.value_or(open.counts()) == open.counts()) return open;
  const auto reader = from_.OpenRange(partition_, {});
  const auto stored = reader.ok() ? (*reader)->Transactions(record_.generation) : reader.status();
  if (!stored.ok() && stored.status().code() != StatusCode::kDataLoss) return stored.status();
  for (const auto& one : stored.value_or(std::vector<storage::StoredTransaction>())) {
    KVD_RETURN_IF_ERROR(open.Restore(one));
    KVD_RETURN_IF_ERROR(WriteChange(
        to_,
        storage::StoreBatch::SetTransaction{partition_, record_.generation, one.index, one.state}));
  }
  loss_.has_lost_transactions = std::exchange(record_.transactions, open.counts()) != open.counts();
  return open;
}

// Without a record, it is unknown which entries the drafts reflect.
StatusOr<PartLedger> Rescue::CopyDrafts(const Transactions& open) {
  if (old_) {
    KVD_ASSIGN_OR_RETURN(has_all_drafts_, parts_.CopyDrafts(*old_));
  }
  KVD_ASSIGN_OR_RETURN(PartLedger ledger, parts_.Finish(record_));
  for (const auto& [vote, intent] : open.list().intents) {
    for (const KeyWrite& item : intent->items) {
      if (NeedsLostDraft(ledger, item)) loss_.has_lost_transactions = true;
    }
  }
  return ledger;
}

bool Rescue::NeedsLostDraft(const PartLedger& ledger, const KeyWrite& write) const {
  if (has_all_drafts_ || write.action != KeyWrite::Action::kEdit) return false;
  const Index draft = DecodeEdit(write.value).value_or(Edit()).draft;
  return draft != 0 && draft <= record_.index && !ledger.drafts.contains(draft);
}

// Without a record, a later removal of the key may have been applied already.
bool Rescue::DependsOnLoss(Index index, const KeyWrite& write) const {
  const auto removal = last_removals_.find(write.key);
  const bool is_unknown = loss_.keys.contains(write.key) ||
                          (removal != last_removals_.end() && removal->second > index);
  if (!is_unknown || write.action == KeyWrite::Action::kExpire) return false;
  return write.action == KeyWrite::Action::kDelete ? write.has_condition() : ReadsItsKey(write);
}

Status Rescue::Apply(storage::LogEntry entry, Applier& applier) {
  KVD_ASSIGN_OR_RETURN(Command command, CommandIn(entry));
  const auto is_unknown = [&](const KeyWrite& write) {
    return DependsOnLoss(entry.index, write) || NeedsLostDraft(applier.ledger(), write);
  };
  const bool is_lost = command.phase_as<partition::Finish>() == nullptr &&
                       std::ranges::any_of(command.mutation.writes, is_unknown);
  if (is_lost) {
    loss_.has_lost_transactions = loss_.has_lost_transactions || command.phase;
    command.phase.reset();
    command.mutation = DeletionOfWritten(command.mutation);
    entry.payload = EncodeCommand(command);
  }
  storage::StoreBatch batch;
  KVD_ASSIGN_OR_RETURN(const auto outcomes, applier.Apply({&entry, 1}, to_, batch));
  KVD_RETURN_IF_ERROR(to_.Write(std::move(batch)));
  const Outcome& outcome = outcomes.front();
  const bool is_done = !outcome.duplicate && (std::holds_alternative<Written>(outcome.what) ||
                                              std::holds_alternative<Absent>(outcome.what));
  for (const KeyWrite& write : command.mutation.writes) {
    const bool is_deleted = is_done && write.action == KeyWrite::Action::kDelete;
    KVD_ASSIGN_OR_RETURN(const auto stored, to_.Get(partition_, record_.generation, write.key));
    if (is_deleted && is_lost) {
      loss_.keys.insert(write.key);
    } else if (is_deleted || stored) {
      loss_.keys.erase(write.key);
    }
  }
  return OkStatus();
}

}  // namespace kvd::partition
