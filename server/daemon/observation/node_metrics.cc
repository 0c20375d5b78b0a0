#include "server/daemon/observation/node_metrics.h"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

namespace kvd::daemon {
namespace {

using observability::MetricsPage;
using observability::Seconds;

void AddNodes(MetricsPage& page, const node::ClusterView& view) {
  std::array<uint64_t, node::kNodeStates> count{};
  for (const node::NodeView& each : view.nodes) ++count.at(static_cast<size_t>(each.state));
  for (size_t i = 0; i < count.size(); ++i) {
    page.AddGauge("kvd_topology_nodes", "Members of the cluster, as this node sees them.",
                  count.at(i), {{"state", std::string(NameOf(static_cast<node::NodeState>(i)))}});
  }
}

// There are no peer metrics before the cluster is founded.
void AddPeers(MetricsPage& page, const node::ClusterView& view) {
  if (!view.waiting_for.empty()) return;
  for (const node::NodeView& each : view.nodes) {
    if (each.card.uuid == view.self.uuid) continue;
    const MetricsPage::Labels peer = {{"peer", each.card.name}};
    page.AddCounter("kvd_heartbeat_suspicions_total", "How often this node suspected the peer.",
                    each.suspicions, peer);
    page.AddGauge("kvd_heartbeat_peer_gap_seconds",
                  "Time between what is heard of the peer, on average of late.",
                  Seconds(each.average_gap), peer);
  }
}

void AddGroups(MetricsPage& page, const node::Counts& counts) {
  // The label values for the causes of elections, in the order of ElectionCause.
  constexpr std::array<std::string_view, 3> kCauses = {"suspicion", "silence", "transfer"};
  static_assert(kCauses.size() == decltype(counts.groups.elections)().size());
  for (size_t i = 0; i < kCauses.size(); ++i) {
    page.AddCounter(
        "kvd_raft_elections_total",
        "Elections that replicas here began: their leader was suspected, or not heard for "
        "the election timeout, or gave its place away.",
        counts.groups.elections.at(i), {{"reason", std::string(kCauses.at(i))}});
  }
  page.AddGauge("kvd_raft_led_groups", "Groups led here, that of the topology included.",
                counts.led);
  page.AddCounter("kvd_raft_snapshots_sent_total", "Snapshots that were sent completely.",
                  counts.snapshots_sent);
  page.AddCounter("kvd_raft_snapshot_sent_bytes_total",
                  "Bytes of snapshots that were sent, repeated ones included.",
                  counts.snapshot_sent_bytes);
  page.AddCounter("kvd_raft_catch_up_sent_bytes_total",
                  "Bytes of the log that were read from disk for replicas that catch up.",
                  counts.catch_up_sent_bytes);
  page.AddGauge("kvd_raft_retained_log_bytes",
                "Size of the logs that are retained for replicas that are absent or catch up.",
                counts.retained_log_bytes);
  page.AddHistogram("kvd_raft_commit_seconds",
                    "Time from a write's proposal by its leader here until it is durable on a "
                    "majority, and here.",
                    counts.groups.commits);
}

void AddRangeSnapshots(MetricsPage& page, const node::Counts& counts) {
  page.AddGauge("kvd_node_snapshots",
                "Snapshots of ranges that this node keeps, in the shard that has the most.",
                counts.range_snapshots);
  page.AddGauge("kvd_node_snapshot_bytes", "The estimated memory of the snapshots of ranges.",
                counts.range_snapshot_bytes);
  page.AddCounter("kvd_node_snapshots_displaced_total",
                  "Times that a shard dropped its longest idle snapshot to make room for another.",
                  counts.range_snapshots_displaced);
}

void AddWatches(MetricsPage& page, const node::Counts& counts) {
  page.AddGauge("kvd_node_watches", "Watches that clients have open at this node.", counts.watches);
  page.AddCounter("kvd_node_watch_events_total", "Events sent to watchers.", counts.watch_events);
  page.AddCounter(
      "kvd_node_watch_restarts_total",
      "Ranges of keys sent anew to watchers that were further behind than the log reaches.",
      counts.watch_restarts);
  page.AddGauge("kvd_node_watch_unread_bytes", "Events that watchers have yet to read.",
                counts.watch_unread_bytes);
  page.AddGauge("kvd_node_watch_recent_bytes", "Recent changes that are kept for watchers.",
                counts.watch_recent_bytes);
}

void AddTransactions(MetricsPage& page, const node::Counts& counts) {
  page.AddCounter("kvd_node_transactions_total",
                  "Transactions over several partitions that were committed with their home here.",
                  counts.transactions);
  page.AddCounter(
      "kvd_node_transaction_yields_total",
      "Times that a transaction began again, because an older request wanted a key of it.",
      counts.transaction_yields);
  page.AddCounter(
      "kvd_node_optimistic_reads_total",
      "Atomic reads of named keys that this node served from its replicas, without locks.",
      counts.optimistic_reads);
  page.AddCounter("kvd_node_optimistic_read_fallbacks_total",
                  "Atomic reads of named keys that had to lock them at their owners instead.",
                  counts.optimistic_read_fallbacks);
  const node::LockLoad& locks = counts.locks;
  page.AddGauge("kvd_node_intents",
                "Parts of transactions that lock keys in partitions owned here.", locks.intents);
  page.AddGauge("kvd_node_lock_waiters", "Writes, atomic reads and scans that wait for a key.",
                locks.waiters);
  page.AddGauge("kvd_node_oldest_intent_seconds", "How long the oldest intent has locked its keys.",
                Seconds(locks.oldest));
  page.AddGauge("kvd_node_oldest_intent_home",
                "The partition that has to decide the oldest intent; -1 if there is none.",
                locks.intents == 0 ? -1 : static_cast<double>(locks.home.value));
}

void AddCounts(MetricsPage& page, const node::Counts& counts) {
  page.AddCounter("kvd_node_forwards_total",
                  "Times that an operation was sent to its owner on another node.",
                  counts.forwards);
  page.AddCounter("kvd_node_scan_records_total", "Stored keys that this node looked at for scans.",
                  counts.scan_records);
  page.AddGauge("kvd_node_scans_waiting", "Scans of clients that wait behind other scans.",
                counts.scans_waiting);
  for (const auto& [outcome, tries] : {std::pair("accepted", counts.atomic_pages.accepted),
                                       std::pair("retry", counts.atomic_pages.retries),
                                       std::pair("snapshot", counts.atomic_pages.fallbacks)}) {
    page.AddCounter("kvd_node_atomic_page_tries_total",
                    "Tries to read a page of a scan as one state without a lock.", tries,
                    {{"outcome", outcome}});
  }
  AddRangeSnapshots(page, counts);
  AddWatches(page, counts);
  AddTransactions(page, counts);
  page.AddCounter("kvd_partition_duplicates_total",
                  "Entries applied here that did nothing, because their request had been decided.",
                  counts.duplicates);
  page.AddCounter("kvd_partition_expired_keys_total",
                  "Expired keys that the replicas here have deleted.", counts.expired);
  page.AddGauge(
      "kvd_partition_expiry_backlog_seconds",
      "How far the deletion of expired keys is behind, in the worst partition owned here.",
      static_cast<double>(counts.expiry_backlog_ms) / 1000);
  page.AddGauge("kvd_heartbeat_self_late_seconds",
                "How late this node's own heartbeats were, at the worst, in the last minute or "
                "two.",
                Seconds(counts.late));
}

// Finished jobs are not counted: the topology forgets them in time, so their count would decrease.
void AddJobs(MetricsPage& page, const NodeFacts& facts) {
  using enum topology::JobKind;
  using enum topology::JobState;
  constexpr auto kKinds =
      std::to_array<std::pair<topology::JobKind, const char*>>({{kJoin, "join"},
                                                                {kLeave, "leave"},
                                                                {kRemove, "remove"},
                                                                {kReplace, "replace"},
                                                                {kRebalance, "rebalance"},
                                                                {kReplication, "replicas"}});
  for (const auto& [kind, name] : kKinds) {
    for (const auto state : {kRunning, kAborting}) {
      const auto found = facts.jobs.find({kind, state});
      page.AddGauge("kvd_topology_jobs", "Changes of the cluster that are underway.",
                    found == facts.jobs.end() ? 0 : found->second,
                    {{"kind", name}, {"state", state == kRunning ? "running" : "aborting"}});
    }
  }
}

void AddPartitions(MetricsPage& page, const NodeFacts& facts) {
  page.AddGauge("kvd_partition_replicas", "Partitions with a replica here.", facts.view.replicas);
  page.AddGauge("kvd_partition_missing_replicas",
                "Replicas that this node should have, and that do not vote yet.",
                facts.view.missing);
  page.AddGauge("kvd_partition_leaderless_replicas",
                "Partitions with a replica here whose owner is not known or not within reach.",
                facts.view.leaderless);
  page.AddGauge("kvd_topology_partitions_under_replicated",
                "Partitions that lack a replica, up and with a vote, as far as this node was told.",
                std::max(facts.under_replicated, facts.view.weakened.partitions));
  page.AddGauge("kvd_topology_partitions_stalled",
                "Partitions that commit no write until a replica has caught up.",
                facts.view.weakened.stalled);
  for (const node::NodeView& each : facts.view.nodes) {
    if (each.card.uuid != facts.view.self.uuid) continue;
    page.AddGauge("kvd_partition_owned", "Partitions this node owns.", each.owned);
    if (!each.load) continue;
    page.AddGauge("kvd_partition_keys", "Keys of the replicas here.", each.load->keys);
    page.AddGauge("kvd_raft_behind_entries",
                  "Log entries that the replicas here have yet to receive, as their owners see it.",
                  each.load->lag.entries);
    page.AddGauge(
        "kvd_raft_behind_bytes",
        "Estimated bytes of snapshots and log that the replicas here have yet to receive.",
        each.load->lag.bytes);
    page.AddGauge("kvd_raft_awaited_snapshots",
                  "Replicas here that need a snapshot, as their owners see it.",
                  each.load->lag.snapshots);
    page.AddGauge("kvd_storage_damaged", "1 since the node has found damage in its data.",
                  each.load->damaged);
    page.AddGauge("kvd_storage_stalled", "1 while the log, an applier or a reader is stalled.",
                  each.load->disk_stalled);
    page.AddGauge("kvd_node_slow",
                  "1 while the disk or the link of this node is much slower than its peers'.",
                  each.load->slowness.has_value());
    page.AddGauge("kvd_partition_damaged_replicas", "Replicas here that are known to be damaged.",
                  each.load->damage.replicas.size());
    page.AddGauge("kvd_node_wall_clock_ahead_seconds",
                  "How far the machine's clock is ahead of the one by which keys expire.",
                  Seconds(each.load->wall_clock_ahead));
    page.AddGauge("kvd_node_access_differs",
                  "1 if at least as many nodes agree on other access rules or Redis users.",
                  HasOtherAccess(each, facts.view.nodes));
    page.AddGauge("kvd_node_reload_failed",
                  "1 if the last reload of the cluster file or certificate failed.",
                  each.load->configured.reload_failed);
  }
}

void AddCaches(MetricsPage& page, const storage::RocksFigures& rocks,
               const storage::CacheFigures& cache) {
  page.AddGauge("kvd_storage_value_cache_bytes", "Keys and values kept in memory.", cache.bytes);
  page.AddCounter("kvd_storage_value_cache_hits_total", "Reads that found their key in memory.",
                  cache.hits);
  page.AddCounter("kvd_storage_value_cache_misses_total",
                  "Reads that had to search the blocks of the data.", cache.misses);
  page.AddGauge("kvd_storage_block_cache_bytes", "Blocks of the data kept in memory.",
                rocks.block_cache_bytes);
  page.AddCounter("kvd_storage_block_cache_hits_total",
                  "Blocks of the data that were asked for and in memory.", rocks.block_cache_hits);
  page.AddCounter("kvd_storage_block_cache_misses_total",
                  "Blocks of the data that were asked for and had to be read.",
                  rocks.block_cache_misses);
}

}  // namespace

void StorageMetrics::NoteSynced(uint64_t bytes, Duration took) {
  fsync_.Observe(took);
  written_bytes_.Add(bytes);
}

void StorageMetrics::NoteState(const partition::StateTotals& totals) {
  const absl::MutexLock lock(&mu_);
  session_bytes_ = totals.session_bytes;
  parts_ = totals.parts;
}

void StorageMetrics::NoteDisk(const Disk& disk) {
  const absl::MutexLock lock(&mu_);
  disk_ = disk;
}

void StorageMetrics::AddTo(MetricsPage& page, const storage::RocksFigures& rocks,
                           const storage::CacheFigures& cache, uint64_t put_bytes) const {
  const absl::MutexLock lock(&mu_);
  page.AddHistogram("kvd_storage_fsync_seconds",
                    "Time to write a batch of the log and to make it durable.", fsync_.value());
  page.AddHistogram("kvd_partition_apply_seconds",
                    "Time to apply a batch of committed entries, of all partitions, to the data.",
                    apply_.value());
  page.AddGauge("kvd_partition_dedup_bytes",
                "Memory of decided requests, by which a retry is not applied again.",
                session_bytes_);
  page.AddGauge("kvd_storage_keys_with_parts",
                "Keys that have parts: the large collections of the Redis port.", parts_.keys);
  page.AddGauge("kvd_storage_parts", "Parts of keys and of drafts.", parts_.parts);
  page.AddGauge("kvd_storage_part_bytes", "Size of the parts of keys and of drafts.", parts_.bytes);
  page.AddGauge("kvd_storage_drafts", "Unfinished copies of keys with parts.", parts_.drafts);
  page.AddGauge("kvd_storage_trash_parts", "Parts of deleted keys that are not removed yet.",
                parts_.trash_parts);
  // Write amplification is the sum of the three counters after this one, divided by this one.
  page.AddCounter("kvd_storage_put_bytes_total", "Keys and values put into the replicas here.",
                  put_bytes);
  page.AddCounter("kvd_storage_log_written_bytes_total", "Bytes written to the log.",
                  written_bytes_.value());
  page.AddCounter("kvd_storage_flushed_bytes_total", "Bytes of new files of the data.",
                  rocks.flushed_bytes);
  page.AddCounter("kvd_storage_compaction_written_bytes_total",
                  "Bytes of the data written again by compactions.",
                  rocks.compaction_written_bytes);
  page.AddCounter("kvd_storage_compaction_read_bytes_total",
                  "Bytes of the data read by compactions.", rocks.compaction_read_bytes);
  AddCaches(page, rocks, cache);
  page.AddGauge("kvd_storage_memtable_bytes", "Memory of what is not flushed.",
                rocks.memtable_bytes + cache.dirty_bytes);
  page.AddGauge("kvd_storage_pending_compaction_bytes", "Bytes that wait to be compacted, about.",
                rocks.pending_compaction_bytes);
  page.AddGauge("kvd_storage_running_compactions", "Compactions now.", rocks.running_compactions);
  page.AddGauge("kvd_storage_running_flushes", "Flushes now.", rocks.running_flushes);
  page.AddGauge("kvd_storage_unindexed_partitions",
                "Partitions that the key index does not cover yet.", rocks.unindexed_partitions);
  page.AddCounter("kvd_storage_scrubbed_bytes_total",
                  "Bytes of files whose checksums were verified.", rocks.scrubbed_bytes);
  page.AddGauge("kvd_storage_scrub_backlog_bytes", "Bytes of files that are due to be verified.",
                rocks.scrub_backlog_bytes);
  page.AddCounter("kvd_storage_write_stalls_total",
                  "How often writes to the data began to be slowed down or stopped.", rocks.stalls);
  page.AddCounter("kvd_storage_write_stall_seconds_total",
                  "Time that writes to the data waited for flushes and compactions.",
                  Seconds(rocks.stalled));
  if (!disk_) return;
  page.AddGauge("kvd_storage_log_bytes", "Size of the log on disk.", disk_->log_bytes);
  page.AddGauge("kvd_storage_data_bytes", "Size of the data on disk.", disk_->data_bytes);
  page.AddGauge("kvd_storage_free_bytes", "Free space where the data directory is.",
                disk_->free_bytes);
  page.AddGauge("kvd_storage_capacity_bytes", "Size of the disk the data directory is on.",
                disk_->capacity_bytes);
  page.AddGauge("kvd_storage_full",
                "1 while less is free than the node keeps free: puts to what it owns are refused.",
                disk_->full);
  page.AddGauge("kvd_storage_renewed", "1 if this process began anew because of damaged data.",
                disk_->renewed);
}

void AddNodeMetrics(MetricsPage& page, const std::vector<std::optional<NodeFacts>>& shards) {
  for (size_t i = 0; i < shards.size(); ++i) {
    page.AddGauge("kvd_runtime_shard_answering",
                  "1 if the shard answers; 0: it is stuck, and what the node would say is absent.",
                  shards[i].has_value(), {{"shard", std::to_string(i)}});
  }
  const std::optional<NodeFacts> facts = Together(shards);
  if (!facts) return;
  page.AddGauge("kvd_topology_epoch", "Epoch of the topology in force here; 0: none yet.",
                facts->view.epoch.value);
  page.AddGauge("kvd_topology_cut_links", "Pairs of nodes that are up and cannot reach each other.",
                facts->view.cut_links.size());
  AddNodes(page, facts->view);
  AddJobs(page, *facts);
  AddPeers(page, facts->view);
  AddGroups(page, facts->counts);
  AddCounts(page, facts->counts);
  AddPartitions(page, *facts);
}

}  // namespace kvd::daemon
