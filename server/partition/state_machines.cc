#include "server/partition/state_machines.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/bytes.h"
#include "common/check.h"
#include "common/cpu_cache.h"
#include "common/hash.h"

namespace kvd::partition {
namespace {

// A few small entries with patches can make far more. Watchers then read the events from the disk.
constexpr uint64_t kMaxAppliedEventBytes = uint64_t{32} << 20U;

// DATA_LOSS if a partition has data but no log, because its votes and last entries are then lost.
Status CheckLogsExist(std::span<const PartitionId> partitions,
                      std::span<const storage::GroupExtent> extents) {
  for (const PartitionId partition : partitions) {
    if (std::ranges::find(extents, GroupOf(partition), &storage::GroupExtent::group) !=
        extents.end()) {
      continue;
    }
    return MakeStatus(StatusCode::kDataLoss,
                      fmt::format("partition {} has data and no log: its votes and its last "
                                  "entries are lost",
                                  partition.value));
  }
  return OkStatus();
}

std::vector<storage::LogEntry> Join(std::span<const ApplyJob* const> jobs) {
  std::vector<storage::LogEntry> entries;
  for (const ApplyJob* job : jobs) {
    entries.insert(entries.end(), job->entries.begin(), job->entries.end());
  }
  return entries;
}

void LoadAhead(const ApplyJob& job, const LookupMap<PartitionId, Applier>& appliers) {
  if (const auto it = appliers.find(job.partition); it != appliers.end())
    LoadIntoCpuCache(it->second);
  for (const storage::LogEntry& entry : job.entries) {
    LoadIntoCpuCache<192>(std::string_view(entry.payload).data());
  }
}

// Applies `entries` in one or more batches. Each batch is written to the store at once, while its
// keys and values are still in the CPU cache.
Status ApplyAll(std::span<const storage::LogEntry> entries, Applier& applier, storage::Store& store,
                storage::RecentChanges& changes, const AfterExpiredKey& after_key, bool is_watched,
                Applied& done) {
  EventBatch::Builder events;
  bool has_changed_transactions = false;
  const SharedHistory history = applier.history();
  do {
    storage::StoreBatch batch;
    // Expect one change per entry, plus one for a client session and one for the applied record.
    batch.changes().reserve(entries.size() + 2);
    KVD_ASSIGN_OR_RETURN(auto outcomes, applier.Apply(entries, store, batch, after_key,
                                                      is_watched ? &events : nullptr));
    changes.Note(applier.applied().index, applier.applied().time, applier.TakeRemoved());
    KVD_RETURN_IF_ERROR(store.Write(std::move(batch)));
    entries = entries.subspan(outcomes.size());
    is_watched = is_watched && events.bytes() <= kMaxAppliedEventBytes;
    if (done.outcomes.empty()) done.outcomes.swap(outcomes);
    std::ranges::move(outcomes, std::back_inserter(done.outcomes));
    done.expired += applier.counts().expired;
    done.filed += applier.counts().filed;
    done.touched_bytes += applier.counts().touched_bytes;
    has_changed_transactions = has_changed_transactions || applier.has_changed_transactions();
    if (const std::optional<Checkpoint>& at = applier.checkpoint()) {
      KVD_ASSIGN_OR_RETURN(auto snapshot, store.OpenSnapshot(done.partition));
      if (const auto* mark = std::get_if<Mark>(&*at)) {
        done.cuts.push_back({mark->cut, std::move(snapshot), applier.UnchangedSince()});
      } else if (const auto* of_ranges = std::get_if<SnapshotMark>(&*at)) {
        done.snapshots.push_back({of_ranges->snapshot, std::move(snapshot)});
      } else {
        done.checks.push_back({std::get<Check>(*at).id, std::move(snapshot)});
      }
    }
  } while (!entries.empty());
  if (has_changed_transactions) {
    done.transactions = std::make_shared<const TransactionList>(applier.transactions().list());
  }
  if (applier.history() != history) done.history = applier.history();
  const storage::DataSize held = applier.applied().size();
  if (is_watched) done.events = events.Build();
  done.keys = held.keys;
  done.bytes = held.bytes;
  done.time = applier.applied().time;
  done.next_due = applier.next_due();
  return OkStatus();
}

StatusOr<SharedHistory> LoadHistory(const storage::RangeReader& reader,
                                    const storage::AppliedRecord& record) {
  if (!record.reign_nonce) return SharedHistory();
  KVD_ASSIGN_OR_RETURN(const std::string state, reader.Note(record.generation, History::kNote));
  KVD_ASSIGN_OR_RETURN(History history, History::Decode(state));
  return std::make_shared<const History>(std::move(history));
}

// If damage hides which partitions have data, any that has a log may.
StatusOr<std::vector<PartitionId>> PartitionsWithData(
    const storage::Store& store, std::span<const storage::GroupExtent> extents) {
  auto listed = store.Partitions();
  if (listed.status().code() != StatusCode::kDataLoss) return listed;
  std::vector<PartitionId> logged(extents.size());
  std::ranges::transform(extents, logged.begin(),
                         [](const storage::GroupExtent& one) { return PartitionOf(one.group); });
  return logged;
}

}  // namespace

void StateTotals::operator+=(const StateTotals& other) {
  partitions += other.partitions;
  bytes += other.bytes;
  session_bytes += other.session_bytes;
  parts.keys += other.parts.keys;
  parts.parts += other.parts.parts;
  parts.bytes += other.parts.bytes;
  parts.drafts += other.parts.drafts;
  parts.trash_parts += other.parts.trash_parts;
}

Status StateMachines::Open(std::span<const storage::GroupExtent> extents,
                           const std::function<bool(PartitionId)>& is_foreign) {
  KVD_CHECK(appliers_.empty(), "Open() comes first and once");
  KVD_ASSIGN_OR_RETURN(auto partitions, PartitionsWithData(store_, extents));
  if (is_foreign) std::erase_if(partitions, is_foreign);
  KVD_RETURN_IF_ERROR(CheckLogsExist(partitions, extents));
  bool dropped = false;
  for (const PartitionId partition : partitions) {
    const auto log = std::ranges::find(extents, GroupOf(partition), &storage::GroupExtent::group);
    if (log->replica == ReplicaId{} && log->removed != ReplicaId{}) {
      KVD_RETURN_IF_ERROR(Drop(partition));
      dropped = true;
      continue;
    }
    KVD_RETURN_IF_ERROR(OpenOne(*log));
  }
  return dropped ? store_.Flush() : OkStatus();
}

Status StateMachines::OpenOne(const storage::GroupExtent& log) {
  const PartitionId partition = PartitionOf(log.group);
  const auto record = store_.Applied(partition, storage::Store::Tier::kLatest);
  if (record.ok() && !*record) return OkStatus();
  auto applier = record.ok() ? Load(partition, **record) : record.status();
  if (applier.ok()) {
    Start(partition, *std::move(applier));
    return OkStatus();
  }
  Status failed = Annotate(applier.status(), fmt::format("open partition {}", partition.value));
  if (failed.code() != StatusCode::kDataLoss) return failed;
  // Each new generation comes with a snapshot that moves the log on, so the log bounds them.
  halted_[partition] = {failed, record.value_or(std::nullopt),
                        record.ok() ? (*record)->generation : log.last + 2};
  return OkStatus();
}

Applier& StateMachines::Start(PartitionId partition, Applier&& applier) {
  changes_->FindOrAdd(partition).Open(applier.applied().index, applier.applied().time);
  gate_.Open(partition, applier.applied().generation);
  return appliers_.try_emplace(partition, std::move(applier)).first->second;
}

void StateMachines::Stop(PartitionId partition) {
  gate_.Shut(partition);
  changes_->FindOrAdd(partition).Close();
  appliers_.erase(partition);
  halted_.erase(partition);
}

const storage::AppliedRecord& StateMachines::applied(PartitionId partition) const {
  static const storage::AppliedRecord kNever;
  const auto it = appliers_.find(partition);
  if (it != appliers_.end()) return it->second.applied();
  const Halt* halted = halt(partition);
  return halted != nullptr && halted->applied ? *halted->applied : kNever;
}

const StateMachines::Halt* StateMachines::halt(PartitionId partition) const {
  const auto it = halted_.find(partition);
  return it == halted_.end() ? nullptr : &it->second;
}

storage::Generation StateMachines::GenerationOf(PartitionId partition) const {
  const Halt* halted = halt(partition);
  return halted != nullptr ? halted->generation : applied(partition).generation;
}

const ExpiryIndex* StateMachines::expiry_index(PartitionId partition) const {
  const auto it = appliers_.find(partition);
  return it == appliers_.end() ? nullptr : &it->second.expiry_index();
}

const PartLedger* StateMachines::ledger(PartitionId partition) const {
  const auto it = appliers_.find(partition);
  return it == appliers_.end() ? nullptr : &it->second.ledger();
}

SharedTransactions StateMachines::transactions(PartitionId partition) const {
  if (!applied(partition).transactions || halted_.contains(partition)) return nullptr;
  return std::make_shared<const TransactionList>(appliers_.at(partition).transactions().list());
}

SharedHistory StateMachines::history(PartitionId partition) const {
  const auto it = appliers_.find(partition);
  return it == appliers_.end() ? nullptr : it->second.history();
}

StateTotals StateMachines::totals() const {
  StateTotals sum{.partitions = appliers_.size()};
  for (const PartitionId partition : appliers_.SortedKeys()) {
    const Applier& applier = appliers_.at(partition);
    sum.bytes += applier.applied().size().bytes;
    sum.session_bytes += applier.sessions().bytes();
    const auto& parts = applier.applied().parts;
    if (!parts) continue;
    sum.parts.keys += applier.ledger().owners.keys;
    sum.parts.parts += parts->live.count;
    sum.parts.bytes += parts->live.bytes;
    sum.parts.drafts += applier.ledger().drafts.size();
    sum.parts.trash_parts += parts->trash.count;
  }
  return sum;
}

Applier& StateMachines::ApplierOf(const ApplyJob& job) {
  const auto it = appliers_.find(job.partition);
  if (it != appliers_.end()) return it->second;
  Applier blank = NewApplier(job.partition, {.index = job.first_index, .floor = job.first_index},
                             Sessions(job.first_index), {}, nullptr);
  return Start(job.partition, std::move(blank));
}

StatusOr<Applier> StateMachines::Load(PartitionId partition,
                                      const storage::AppliedRecord& record) const {
  KVD_ASSIGN_OR_RETURN(Sessions sessions, LoadSessions(store_, partition, record));
  Transactions open;
  SharedHistory history;
  PartLedger ledger;
  if (record.transactions || record.reign_nonce || record.parts) {
    KVD_ASSIGN_OR_RETURN(const auto reader, store_.OpenRange(partition, {}));
    KVD_ASSIGN_OR_RETURN(open, Transactions::Load(*reader, record));
    KVD_ASSIGN_OR_RETURN(history, LoadHistory(*reader, record));
    KVD_ASSIGN_OR_RETURN(ledger, PartLedger::Load(*reader, record));
  }
  return NewApplier(partition, record, std::move(sessions), std::move(open), std::move(history),
                    std::move(ledger));
}

Applier StateMachines::NewApplier(PartitionId partition, storage::AppliedRecord record,
                                  Sessions sessions, Transactions open, SharedHistory history,
                                  PartLedger ledger) const {
  sessions.set_forget_after(forget_after_);
  ledger.draft_ms = draft_ms_;
  return {partition,       std::move(record),  std::move(sessions),
          std::move(open), std::move(history), std::move(ledger)};
}

StatusOr<std::vector<Applied>> StateMachines::Apply(std::span<const ApplyJob> jobs,
                                                    const AfterExpiredKey& after_key) {
  std::vector<Applied> done;
  done.reserve(jobs.size());
  // Jobs of one partition are applied together.
  std::vector<const ApplyJob*> order;
  order.reserve(jobs.size());
  for (const ApplyJob& job : jobs) order.push_back(&job);
  std::ranges::stable_sort(order, {}, &ApplyJob::partition);
  for (auto begin = order.begin(); begin != order.end();) {
    const PartitionId partition = (*begin)->partition;
    const auto end = std::find_if(begin, order.end(), [partition](const ApplyJob* job) {
      return job->partition != partition;
    });
    const std::span<const ApplyJob* const> of_one(begin, end);
    begin = end;
    if (end != order.end()) LoadAhead(**end, appliers_);
    if (halted_.contains(partition)) continue;
    std::span<const storage::LogEntry> entries = of_one.front()->entries;
    std::vector<storage::LogEntry> joined;
    if (of_one.size() > 1) entries = joined = Join(of_one);
    done.push_back({.partition = partition, .outcomes = {}});
    Status status =
        ApplyAll(entries, ApplierOf(*of_one.front()), store_, changes_->FindOrAdd(partition),
                 after_key, of_one.back()->is_watched, done.back());
    if (status.ok()) continue;
    if (status.code() != StatusCode::kDataLoss) return status;
    // The applier's sessions and intents have changed already, so it is of no further use.
    Halt halted{status, applied(partition), GenerationOf(partition)};
    Stop(partition);
    halted_.emplace(partition, std::move(halted));
    done.back().damage = status;
  }
  return done;
}

StatusOr<Swept> StateMachines::Sweep(const SweepJob& job, const AfterExpiredKey& after_key) {
  const auto it = appliers_.find(job.partition);
  if (it == appliers_.end()) return Swept{};
  return it->second.Sweep(job, store_, after_key);
}

StatusOr<std::optional<storage::StoredValue>> StateMachines::Read(PartitionId partition,
                                                                  std::string_view key) const {
  if (const Halt* halted = halt(partition)) return halted->damage;
  const auto it = appliers_.find(partition);
  if (it == appliers_.end()) return std::optional<storage::StoredValue>();
  return store_.Get(partition, it->second.applied().generation, key);
}

StatusOr<SnapshotReader> StateMachines::ReadSnapshot(PartitionId partition) const {
  if (const Halt* halted = halt(partition)) return halted->damage;
  KVD_ASSIGN_OR_RETURN(auto snapshot, store_.OpenSnapshot(partition));
  return SnapshotReader(partition, std::move(snapshot));
}

StatusOr<SnapshotWriter> StateMachines::WriteSnapshot(PartitionId partition) const {
  SnapshotWriter writer(store_, partition, GenerationOf(partition));
  KVD_RETURN_IF_ERROR(writer.Begin());
  return writer;
}

Status StateMachines::SwitchTo(PartitionId partition, const storage::AppliedRecord& received) {
  const storage::AppliedRecord& before = applied(partition);
  const storage::Generation generation = GenerationOf(partition);
  if (received.index <= before.index || received.generation != generation + 1) {
    return MakeStatus(StatusCode::kFailedPrecondition,
                      fmt::format("switch partition {} to the snapshot at index {}, generation {}: "
                                  "it is applied up to {} in generation {}",
                                  partition.value, received.index, received.generation,
                                  before.index, generation));
  }
  KVD_ASSIGN_OR_RETURN(Applier applier, Load(partition, received));
  storage::StoreBatch batch;
  batch.Add(storage::StoreBatch::SetApplied{partition, received});
  batch.Add(storage::StoreBatch::DropGeneration{partition, generation});
  Stop(partition);
  KVD_RETURN_IF_ERROR(store_.Write(std::move(batch)));
  Start(partition, std::move(applier));
  return OkStatus();
}

Status StateMachines::Drop(PartitionId partition) {
  Stop(partition);
  storage::StoreBatch batch;
  batch.Add(storage::StoreBatch::DropPartition{partition});
  return store_.Write(std::move(batch));
}

StatusOr<uint64_t> StateMachines::Digest(PartitionId partition) const {
  KVD_ASSIGN_OR_RETURN(const auto snapshot, store_.OpenSnapshot(partition));
  KVD_ASSIGN_OR_RETURN(const StateDigest digest, DigestOf(partition, *snapshot));
  const storage::DataSize& sample = snapshot->applied().size_estimate.sample;
  return Hash64(ByteWriter().Integers(digest.hash, sample.keys, sample.bytes).bytes());
}

StatusOr<std::vector<StateMachines::Truncation>> StateMachines::Flushed() const {
  std::vector<Truncation> truncations;
  for (const PartitionId partition : appliers_.SortedKeys()) {
    auto flushed = store_.Applied(partition, storage::Store::Tier::kFlushed);
    if (flushed.status().code() == StatusCode::kDataLoss) continue;
    KVD_ASSIGN_OR_RETURN(const auto record, std::move(flushed));
    if (record && record->index > record->snapshot_index)
      truncations.push_back({partition, record->index});
  }
  return truncations;
}

}  // namespace kvd::partition
