#include "server/partition/applier.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "common/check.h"
#include "common/sabotage.h"
#include "server/partition/append.h"
#include "server/partition/command.h"
#include "server/partition/key_space.h"
#include "server/partition/mutate.h"
#include "server/partition/part_space.h"
#include "server/partition/parts/trash.h"
#include "server/partition/phase_applier.h"

namespace kvd::partition {
namespace {

// Sets `outcome` from the decision that the entry at `index` recorded for `mutation`.
void Explain(Decision decision, Index index, const Mutation& mutation, Outcome& outcome) {
  if (decision.kind == Decision::Kind::kAbsent) {
    outcome.what = Absent{};
  } else if (decision.kind == Decision::Kind::kMismatch && !decision.bytes.empty()) {
    outcome.what = Mismatch{std::move(decision.bytes), decision.value};
  } else if (decision.kind == Decision::Kind::kMismatch) {
    // For a retry, `decision` is the one recorded for the request id. The oldest releases (feature
    // level 1) let a client reuse an id for another mutation, so `item` may be out of range.
    const bool exists = decision.item < mutation.writes.size();
    outcome.what = Mismatch{exists ? mutation.writes[decision.item].key : "", decision.value};
  } else if (const auto impossible = decision.impossible()) {
    outcome.what = *impossible;
  } else {
    Written& written = outcome.what.emplace<Written>();
    written.version = outcome.version = index;
    written.bytes.swap(decision.bytes);
    if (decision.kind == Decision::Kind::kComputed) {
      written.number = static_cast<int64_t>(decision.value);
    }
  }
}

// The state of one Apply() call: the store, overlaid with the changes of the entries so far.
class Run {
 public:
  Run(PartitionId partition, storage::AppliedRecord applied, Sessions& sessions, ExpiryIndex& index,
      RemovalWriter& removals, Transactions& open, SharedHistory& history, PartLedger& ledger,
      const storage::Store& store, const AfterExpiredKey& after_key, EventBatch::Builder* events)
      : partition_(partition),
        applied_(std::move(applied)),
        sessions_(sessions),
        open_(open),
        history_(history),
        parts_(partition, applied_, ledger, store),
        keys_(partition, applied_, index, removals, parts_, store, after_key, events),
        phases_(partition, applied_, open, keys_) {}

  StatusOr<Outcome> Step(const storage::LogEntry& entry) {
    KVD_CHECK_OP(==, entry.index, applied_.index + 1);
    Outcome outcome{.index = entry.index, .term = entry.term, .what = Nothing{}};
    sessions_.Expire(entry.index);
    std::optional<uint64_t> nonce;
    if (applied_.reign_nonce && entry.term != applied_.term) nonce = 0;
    if (entry.kind == storage::EntryKind::kConfiguration) {
      applied_.configuration = std::string(entry.payload);
    } else if (!entry.payload.empty()) {
      auto command = DecodeCommand(entry.payload);
      if (!command.ok()) return command.status();
      applied_.time = std::max(applied_.time, command->now);
      has_writes_ = has_writes_ || !command->mutation.writes.empty();
      if (!parts_.ledger().drafts.empty()) parts_.ExpireDrafts(open_);
      KVD_RETURN_IF_ERROR(command->phase ? ExecutePhase(*command, outcome)
                                         : Execute(*command, outcome));
      if (const auto* begun = command->phase_as<BeginReign>()) nonce = begun->nonce;
    }
    if (nonce) Begin(entry.index, {entry.term, *nonce});
    applied_.index = entry.index;
    applied_.term = entry.term;
    return outcome;
  }

  Status FlushTo(storage::StoreBatch& batch) {
    if (applied_.parts) {
      KVD_RETURN_IF_ERROR(parts_.MoveChangesTo(batch));
    }
    keys_.MoveChangesTo(batch);
    has_changed_transactions_ = phases_.MoveChangesTo(batch);
    sessions_.AddChangesTo(batch, partition_, applied_.generation);
    applied_.floor = sessions_.floor();
    if (has_begun_reign_) {
      batch.Add(storage::StoreBatch::SetNote{partition_, applied_.generation, History::kNote,
                                             history_->Encode()});
    }
    batch.Add(storage::StoreBatch::SetApplied{partition_, applied_});
    return OkStatus();
  }

  [[nodiscard]] storage::AppliedRecord& applied() { return applied_; }
  [[nodiscard]] const RunCounts& counts() const { return keys_.counts(); }
  [[nodiscard]] std::vector<storage::RemovedKey> TakeRemoved() { return keys_.TakeRemoved(); }
  [[nodiscard]] bool has_writes() const { return has_writes_; }
  [[nodiscard]] bool has_changed_transactions() const { return has_changed_transactions_; }
  [[nodiscard]] const std::optional<Checkpoint>& checkpoint() const { return checkpoint_; }

 private:
  // The node shares the history, so a new one takes its place.
  void Begin(Index first, Reign reign) {
    auto history = std::make_shared<History>(history_ ? *history_ : History());
    history->Begin(first, reign);
    history_ = std::move(history);
    if (!applied_.reign_nonce) applied_.removals.after = first;
    applied_.reign_nonce = reign.nonce;
    has_begun_reign_ = true;
  }

  // Executes `command` and sets `outcome`. Moves the keys and values out of `command`.
  Status Execute(Command& command, Outcome& outcome) {
    if (command.id && !Admit(command, outcome)) return OkStatus();
    if (!open_.has_locks() && !command.mutation.has_appends()) {
      KVD_ASSIGN_OR_RETURN(Decision decision, Mutate(command.mutation, outcome.index, keys_));
      Conclude(command, std::move(decision), outcome);
      return OkStatus();
    }
    KVD_ASSIGN_OR_RETURN(auto written, phases_.Write(command.mutation, outcome.index));
    if (auto* decision = std::get_if<Decision>(&written)) {
      Conclude(command, std::move(*decision), outcome);
    } else {
      outcome.what = std::get<Blocked>(written);
    }
    return OkStatus();
  }

  Status ExecutePhase(Command& command, Outcome& outcome) {
    if (const auto* prepare = command.phase_as<Prepare>()) {
      KVD_ASSIGN_OR_RETURN(outcome.what, phases_.Apply(*prepare, command.mutation, outcome.index));
    }
    if (const auto* finish = command.phase_as<Finish>())
      return phases_.Apply(*finish, outcome.index);
    if (const auto* decide = command.phase_as<Decide>()) return Execute(*decide, command, outcome);
    if (const auto* forget = command.phase_as<Forget>()) phases_.Apply(forget->attempts);
    if (const auto* mark = command.phase_as<Mark>()) checkpoint_ = *mark;
    if (const auto* mark = command.phase_as<SnapshotMark>()) checkpoint_ = *mark;
    if (const auto* check = command.phase_as<Check>()) checkpoint_ = *check;
    if (command.phase_as<AgeClients>() != nullptr) sessions_.Age(applied_.time);
    return OkStatus();
  }

  // Only the first attempt of a request to be decided counts. Any other is aborted.
  Status Execute(const Decide& decide, Command& command, Outcome& outcome) {
    const auto abort = [&] { return phases_.Apply(decide, /*commits=*/false, outcome.index); };
    const bool is_new = !command.id || Admit(command, outcome);
    if (!is_new && !IsBroken(Rule::kDecideIgnoresRequestId)) return abort();
    Decision decision = decide.decision;
    Mutation& items = command.mutation;
    if (!decide.has_items()) items = TakeAppends(items);  // The others only name the intent's keys.
    if (decide.has_items() || !items.writes.empty()) {
      KVD_ASSIGN_OR_RETURN(auto written,
                           phases_.Write(items, outcome.index, open_.IntentOf(decide.attempt)));
      if (const auto* blocked = std::get_if<Blocked>(&written)) {
        outcome.what = *blocked;
        return abort();
      }
      decision = std::get<Decision>(std::move(written));
      // A mismatch names its key, because the entry of a repetition may lack the items.
      if (decision.kind == Decision::Kind::kMismatch) {
        decision.bytes = items.writes[std::exchange(decision.item, 0)].key;
      }
    }
    const bool commits = decision.kind == Decision::Kind::kWritten;
    if (is_new) Conclude(command, std::move(decision), outcome);
    return phases_.Apply(decide, commits, outcome.index);
  }

  void Conclude(const Command& command, Decision&& decision, Outcome& outcome) {
    if (command.id) sessions_.Record(*command.id, command.purpose, outcome.index, decision);
    Explain(std::move(decision), outcome.index, command.mutation, outcome);
  }

  // Returns whether the command is new. If not, sets its outcome.
  bool Admit(const Command& command, Outcome& outcome) {
    const Sessions::CheckResult result =
        sessions_.Judge(*command.id, command.purpose, outcome.index);
    if (std::holds_alternative<Sessions::Execute>(result)) return true;
    if (const auto* known = std::get_if<Sessions::Known>(&result)) {
      outcome.duplicate = true;
      Explain(known->decision, known->index, command.mutation, outcome);
    } else if (const auto* stale = std::get_if<Stale>(&result)) {
      outcome.what = *stale;
    } else if (std::holds_alternative<Reused>(result)) {
      outcome.what = Reused{};
    } else {
      outcome.what = std::get<BaseTooOld>(result);
    }
    return false;
  }

  const PartitionId partition_;
  storage::AppliedRecord applied_;
  Sessions& sessions_;
  const Transactions& open_;
  SharedHistory& history_;
  PartSpace parts_;
  KeySpace keys_;
  PhaseApplier phases_;
  bool has_changed_transactions_ = false;
  bool has_begun_reign_ = false;
  bool has_writes_ = false;
  std::optional<Checkpoint> checkpoint_;
};

}  // namespace

Applier::Applier(PartitionId partition, storage::AppliedRecord applied, Sessions sessions,
                 Transactions open, SharedHistory history, PartLedger ledger)
    : partition_(partition),
      applied_(std::move(applied)),
      sessions_(std::move(sessions)),
      index_(partition, applied_),
      open_(std::move(open)),
      history_(std::move(history)),
      ledger_(std::move(ledger)) {
  KVD_CHECK_OP(==, applied_.floor, sessions_.floor());
}

StatusOr<std::vector<Outcome>> Applier::Apply(std::span<const storage::LogEntry> entries,
                                              const storage::Store& store,
                                              storage::StoreBatch& batch,
                                              const AfterExpiredKey& after_key,
                                              EventBatch::Builder* events) {
  Run run(partition_, applied_, sessions_, index_, removals_, open_, history_, ledger_, store,
          after_key, events);
  std::vector<Outcome> outcomes;
  outcomes.reserve(entries.size());
  for (const storage::LogEntry& entry : entries) {
    auto outcome = run.Step(entry);
    if (!outcome.ok()) {
      return Annotate(outcome.status(),
                      fmt::format("apply partition {} index {}", partition_.value, entry.index));
    }
    outcomes.push_back(*std::move(outcome));
    if (run.counts().touched_bytes >= kEnoughTouchedBytes || run.checkpoint()) break;
  }
  if (const Status flushed = run.FlushTo(batch); !flushed.ok()) {
    return Annotate(flushed, fmt::format("apply partition {}", partition_.value));
  }
  applied_ = std::move(run.applied());
  // A Check may show that a reader has got the values of a wrong replica.
  const bool is_checked = run.checkpoint() && std::holds_alternative<Check>(*run.checkpoint());
  if (run.has_writes() || is_checked) no_writes_after_ = applied_.index;
  counts_ = run.counts();
  removed_ = run.TakeRemoved();
  has_changed_transactions_ = run.has_changed_transactions();
  checkpoint_ = run.checkpoint();
  return outcomes;
}

Status Applier::EmptySomeTrash(storage::Store& store) {
  KVD_ASSIGN_OR_RETURN(TrashStep step,
                       NextTrashStep(store, partition_, applied_.generation, ledger_.trash));
  ledger_.trash = step.left;
  applied_.parts->trash -= step.freed;
  if (step.left.empty()) applied_.parts->trash = {};  // A damaged key may have lacked parts.
  step.deletions.Add(ledger_.Note(partition_, applied_.generation));
  step.deletions.Add(storage::StoreBatch::SetApplied{partition_, applied_});
  return store.Write(std::move(step.deletions));
}

StatusOr<Swept> Applier::Sweep(const SweepJob& job, storage::Store& store,
                               const AfterExpiredKey& after_key) {
  if (!ledger_.trash.empty()) KVD_RETURN_IF_ERROR(EmptySomeTrash(store));
  storage::StoreBatch batch;
  KVD_ASSIGN_OR_RETURN(Swept swept, index_.Sweep(job, store, batch, after_key, open_));
  if (!batch.empty()) KVD_RETURN_IF_ERROR(store.Write(std::move(batch)));
  for (const auto& [index, draft] : ledger_.drafts) {
    const bool is_due = draft.expires_at <= job.now && open_.WriterOf(draft.key) == nullptr;
    if (is_due && job.is_owner && swept.expired.empty()) swept.expired.push_back(draft.key);
  }
  swept.has_more = swept.has_more || !ledger_.trash.empty();
  swept.next_due = next_due();
  return swept;
}

// A key changes without a further write only if an intent commits, or if it expires.
std::optional<Index> Applier::UnchangedSince() const {
  if (open_.has_locks() || index_.next_due() <= applied_.time) return std::nullopt;
  return no_writes_after_;
}

UnixMillis Applier::next_due() const {
  UnixMillis due = ledger_.trash.empty() ? index_.next_due() : 0;
  for (const auto& [index, draft] : ledger_.drafts) due = std::min(due, draft.expires_at);
  return due;
}

}  // namespace kvd::partition
