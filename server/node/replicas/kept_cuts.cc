#include "server/node/replicas/kept_cuts.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>
#include <variant>

#include "server/partition/reads/scan_snapshots.h"

namespace kvd::node {
namespace {

using partition::ScanSnapshots;

// The memory of an entry without its states, and that of one state. A state consists of its place
// in the entry, a snapshot of RocksDB and an AppliedRecord, which together measure 494 bytes. The
// rest is for the Raft configuration that the record has after replicas have moved.
constexpr uint64_t kKeptEntryBytes = 256;
constexpr uint64_t kKeptStateBytes = 576;

// Clients can renew snapshots that do not exist, so the ids without an entry need a limit.
constexpr size_t kMaxWantedIds = 16384;

}  // namespace

// To other nodes, a snapshot that is being read looks idle for up to `tell_every`. That must be
// less than the time in which a busy cluster can fill the quota with new snapshots.
KeptCuts::KeptCuts(const RequestLimits& limits, const Context& context, PeerOutbox& outbox,
                   const std::optional<Peers>& peers)
    : context_(context),
      outbox_(outbox),
      peers_(peers),
      cuts_{.min_entries = 2,
            .max_bytes = 0,
            .max_age = ScanSnapshots::kMaxAge,
            .tell_every = std::chrono::seconds(5)},
      snapshots_{.min_entries = kMinSnapshots,
                 .max_age = ScanSnapshots::kMaxAge,
                 .tell_every = std::chrono::milliseconds(200)} {
  SetLimits(limits);
}

void KeptCuts::SetLimits(const RequestLimits& limits) {
  snapshots_.max_bytes = limits.max_inflight_bytes / 2 / context_.shard.count;
}

// A cut that is tried again keeps its id, and its later Mark replaces the earlier one.
void KeptCuts::KeepOfCut(PartitionId partition, const partition::CutState& state) {
  Keep({Kind::kCut, state.cut}, {partition, std::nullopt}, state.snapshot);
}

void KeptCuts::KeepOfSnapshot(uint64_t id, PartitionId partition, State state) {
  Keep({Kind::kSnapshot, id}, {partition, std::nullopt}, std::move(state));
}

void KeptCuts::KeepIfWanted(PartitionId partition, const partition::MarkedState& state) {
  const Key key{Kind::kSnapshot, state.id};
  const auto wanted = wanted_until_.extract(state.id);
  if (!entries_.contains(key) && (wanted.empty() || wanted.mapped() <= context_.now)) return;
  Keep(key, {partition, state.snapshot->applied().index}, state.snapshot);
}

void KeptCuts::Keep(Key key, const StateKey& name, State state) {
  Quota& quota = QuotaOf(key.first);
  const auto [found, is_new] = entries_.try_emplace(key);
  Entry& entry = found->second;
  if (is_new) {
    entry.taken = quota.by_age.emplace(quota.by_age.end(), context_.now, key);
    entry.last_used = quota.by_last_use.emplace(quota.by_last_use.end(), context_.now, key);
    quota.bytes += kKeptEntryBytes;
  }
  if (entry.states.insert_or_assign(name, std::move(state)).second) quota.bytes += kKeptStateBytes;
  while (quota.by_age.size() > quota.min_entries && quota.bytes > quota.max_bytes) {
    Erase(NextToDisplace(key.first));
    ++quota.displaced;
  }
}

// A cut that has failed is never read, so an unread cut goes before that of a running backup. The
// newest cut is exempt, because nobody could read it yet.
KeptCuts::Key KeptCuts::NextToDisplace(Kind kind) {
  const Timeline& order = QuotaOf(kind).by_last_use;
  if (kind == Kind::kCut) {
    for (auto at = order.begin(); at != std::prev(order.end()); ++at) {
      if (!entries_.at(at->second).was_read) return at->second;
    }
  }
  return order.front().second;
}

KeptCuts::State KeptCuts::FindOfCut(PartitionId partition, const BackupCut& name) const {
  State state = Find({Kind::kCut, name.id}, {partition, std::nullopt});
  if (state == nullptr || state->applied().index != name.index) return nullptr;
  return state;
}

KeptCuts::State KeptCuts::FindOfSnapshot(uint64_t id, PartitionId partition,
                                         std::optional<Index> mark) const {
  return Find({Kind::kSnapshot, id}, {partition, mark});
}

KeptCuts::State KeptCuts::FindFor(const ScanPart& part, PartitionId partition) const {
  if (const auto* cut = std::get_if<BackupCut>(&part.query.view)) return FindOfCut(partition, *cut);
  const uint64_t id = std::get<RangeSnapshot>(part.query.view).id;
  return FindOfSnapshot(id, partition, part.MarkOf(partition));
}

KeptCuts::State KeptCuts::Find(Key key, const StateKey& name) const {
  const auto entry = entries_.find(key);
  if (entry == entries_.end()) return nullptr;
  const auto state = entry->second.states.find(name);
  return state != entry->second.states.end() ? state->second : nullptr;
}

void KeptCuts::Release(uint64_t id) {
  Drop({&id, 1});
  for (const NodeId peer : peers_->ids()) outbox_.FrameTo(peer).released_snapshots.push_back(id);
  outbox_.TellShards(SnapshotReleased{id});
}

void KeptCuts::Drop(std::span<const uint64_t> ids) {
  for (const uint64_t id : ids) {
    Erase({Kind::kSnapshot, id});
    wanted_until_.erase(id);
  }
}

void KeptCuts::Erase(Key key) {
  const auto found = entries_.find(key);
  if (found == entries_.end()) return;
  const Entry& entry = found->second;
  Quota& quota = QuotaOf(key.first);
  quota.bytes -= kKeptEntryBytes + kKeptStateBytes * entry.states.size();
  quota.by_age.erase(entry.taken);
  quota.by_last_use.erase(entry.last_used);
  entries_.erase(found);
}

void KeptCuts::Forget(PartitionId partition) {
  const auto is_of_partition = [partition](const auto& state) {
    return state.first.first == partition;
  };
  for (auto& [key, entry] : entries_)
    QuotaOf(key.first).bytes -= kKeptStateBytes * std::erase_if(entry.states, is_of_partition);
}

void KeptCuts::OnRead(uint64_t id, const Quota& quota) {
  const Instant now = context_.now;
  Renew({&id, 1});
  if (prune_told_at_ <= now) {
    std::erase_if(told_until_, [now](const auto& told) { return told.second <= now; });
    prune_told_at_ = now + std::chrono::seconds(1);
  }
  Instant& told_until = told_until_.try_emplace(id, now).first->second;
  if (now < told_until) return;
  told_until = now + quota.tell_every;
  for (const NodeId peer : peers_->ids()) outbox_.FrameTo(peer).cuts.push_back(id);
  outbox_.TellShards(CutInUse{id});
}

// The messages between nodes do not say whether an id is that of a cut or of a snapshot.
void KeptCuts::Renew(std::span<const uint64_t> ids) {
  for (const uint64_t id : ids) {
    if (!entries_.contains({Kind::kSnapshot, id})) NoteWanted(id);
    for (const Kind kind : {Kind::kCut, Kind::kSnapshot}) {
      const auto found = entries_.find({kind, id});
      if (found == entries_.end()) continue;
      Entry& entry = found->second;
      Timeline& order = QuotaOf(kind).by_last_use;
      entry.was_read = true;
      entry.last_used->first = context_.now;
      order.splice(order.end(), order, entry.last_used);
    }
  }
}

// Ids are hashes, so the lowest one is as good as a random one to drop.
void KeptCuts::NoteWanted(uint64_t id) {
  const Instant now = context_.now;
  if (prune_wanted_at_ <= now) {
    std::erase_if(wanted_until_, [now](const auto& wanted) { return wanted.second <= now; });
    prune_wanted_at_ = now + std::chrono::seconds(1);
  }
  if (wanted_until_.size() >= kMaxWantedIds) wanted_until_.erase(wanted_until_.begin());
  wanted_until_[id] = now + ScanSnapshots::kMaxIdle;
}

void KeptCuts::Advance(bool is_disk_full) {
  const auto erase_older_than = [this](const Timeline& order, Duration limit) {
    while (!order.empty() && order.front().first + limit <= context_.now)
      Erase(order.front().second);
  };
  for (const Quota* quota : {&cuts_, &snapshots_}) {
    erase_older_than(quota->by_last_use, ScanSnapshots::kMaxIdle);
    erase_older_than(quota->by_age,
                     is_disk_full ? ScanSnapshots::kMaxAgeOnFullDisk : quota->max_age);
  }
}

Instant KeptCuts::NextWakeAt() const {
  Instant wake = Instant::max();
  for (const Quota* quota : {&cuts_, &snapshots_}) {
    if (quota->by_age.empty()) continue;
    const Instant too_idle_at = quota->by_last_use.front().first + ScanSnapshots::kMaxIdle;
    const Instant too_old_at = quota->by_age.front().first + quota->max_age;
    wake = std::min({wake, too_idle_at, too_old_at});
  }
  return wake;
}

void KeptCuts::AddTo(Counts& counts) const {
  counts.range_snapshots = snapshots_.by_age.size();
  counts.range_snapshot_bytes = snapshots_.bytes;
  counts.range_snapshots_displaced = snapshots_.displaced;
}

}  // namespace kvd::node
