#include "server/partition/applier.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "common/check.h"
#include "server/partition/command.h"
#include "server/partition/key_space.h"
#include "server/partition/mutate.h"

namespace kvd::partition {
namespace {

// The key that a decision is about. One id for two requests, at the first feature level, may name
// an item that this one does not have.
std::string KeyOf(const Mutation& mutation, uint32_t item) {
  const KeyUses keys = KeysOf(mutation);
  return item < keys.size() ? std::string(keys[item].key) : std::string();
}

// A decision by entry `index` about `mutation`, in full.
void Explain(const Decision& decision, Index index, const Mutation& mutation, Outcome& outcome) {
  switch (decision.kind) {
    case Decision::Kind::kWritten:
      outcome.what = Written{index};
      outcome.version = index;
      return;
    case Decision::Kind::kAbsent:
      outcome.what = Absent{};
      return;
    case Decision::Kind::kMismatch:
      outcome.what = Mismatch{.key = KeyOf(mutation, decision.item), .actual = decision.value};
      return;
    case Decision::Kind::kIncremented:
      outcome.what = Incremented{.value = static_cast<int64_t>(decision.value), .version = index};
      outcome.version = index;
      return;
    case Decision::Kind::kNotANumber:
      outcome.what =
          Impossible{.field = "value", .why = "the value is not a decimal 64-bit number"};
      return;
    case Decision::Kind::kOverflow:
      outcome.what = Impossible{.field = "by", .why = "the sum does not fit a 64-bit number"};
      return;
    case Decision::Kind::kTouchesTooMuch:
      outcome.what = Impossible{.field = "items", .why = "a batch touches 4 MiB of values at most"};
      return;
  }
}

// One call of Apply(): the state as the entries so far have left it, on top of the store.
class Run {
 public:
  Run(PartitionId partition, storage::AppliedRecord applied, Sessions& sessions, ExpiryIndex& index,
      const storage::Store& store, const AfterExpiredKey& after_key)
      : partition_(partition),
        applied_(std::move(applied)),
        sessions_(sessions),
        keys_(partition, applied_, index, store, after_key) {}

  StatusOr<Outcome> Step(const storage::LogEntry& entry) {
    KVD_CHECK_OP(==, entry.index, applied_.index + 1);
    Outcome outcome{.index = entry.index, .term = entry.term, .what = Nothing{}};
    sessions_.Expire(entry.index);
    if (entry.kind == storage::EntryKind::kConfiguration) {
      applied_.configuration = std::string(entry.payload);
    } else if (!entry.payload.empty()) {
      auto command = DecodeCommand(entry.payload);
      if (!command.ok()) return command.status();
      applied_.time = std::max(applied_.time, command->now);
      KVD_RETURN_IF_ERROR(Execute(*command, outcome));
    }
    applied_.index = entry.index;
    applied_.term = entry.term;
    return outcome;
  }

  // What the run changed, and the record behind it.
  storage::AppliedRecord FlushTo(storage::StoreBatch& batch) {
    keys_.MoveChangesTo(batch);
    sessions_.AddChangesTo(batch, partition_, applied_.generation);
    applied_.floor = sessions_.floor();
    batch.Add(storage::StoreBatch::SetApplied{partition_, applied_});
    return applied_;
  }

  [[nodiscard]] const RunCounts& counts() const { return keys_.counts(); }

 private:
  // Takes what the command writes.
  Status Execute(Command& command, Outcome& outcome) {
    if (command.id && !Admit(command, outcome)) return OkStatus();
    KVD_ASSIGN_OR_RETURN(const Decision decision, Mutate(command.mutation, outcome.index, keys_));
    if (command.id) sessions_.Record(*command.id, command.purpose, outcome.index, decision);
    Explain(decision, outcome.index, command.mutation, outcome);
    return OkStatus();
  }

  // Whether the command is to be executed; if not, its outcome is known.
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
  KeySpace keys_;
};

}  // namespace

Applier::Applier(PartitionId partition, storage::AppliedRecord applied, Sessions sessions)
    : partition_(partition),
      applied_(std::move(applied)),
      sessions_(std::move(sessions)),
      index_(partition, applied_) {
  KVD_CHECK_OP(==, applied_.floor, sessions_.floor());
}

StatusOr<std::vector<Outcome>> Applier::Apply(std::span<const storage::LogEntry> entries,
                                              const storage::Store& store,
                                              storage::StoreBatch& batch,
                                              const AfterExpiredKey& after_key) {
  Run run(partition_, applied_, sessions_, index_, store, after_key);
  std::vector<Outcome> outcomes;
  outcomes.reserve(entries.size());
  for (const storage::LogEntry& entry : entries) {
    auto outcome = run.Step(entry);
    if (!outcome.ok()) {
      return Annotate(outcome.status(),
                      fmt::format("apply partition {} index {}", partition_.value, entry.index));
    }
    outcomes.push_back(*std::move(outcome));
    if (run.counts().touched_bytes >= kEnoughTouchedBytes) break;
  }
  applied_ = run.FlushTo(batch);
  counts_ = run.counts();
  return outcomes;
}

}  // namespace kvd::partition
