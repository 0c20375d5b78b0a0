#include "server/daemon/observation/node_metrics.h"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

namespace kvd::daemon {
namespace {

using observability::MetricsPage;
using observability::Seconds;

void AddGauge(MetricsPage& page, std::string_view name, std::string_view help, uint64_t value,
              const MetricsPage::Labels& labels = {}) {
  page.AddGauge(name, help, static_cast<double>(value), labels);
}

void AddCounter(MetricsPage& page, std::string_view name, std::string_view help, uint64_t value,
                const MetricsPage::Labels& labels = {}) {
  page.AddCounter(name, help, static_cast<double>(value), labels);
}

void AddNodes(MetricsPage& page, const node::ClusterView& view) {
  std::array<uint64_t, node::kNodeStates> count{};
  for (const node::NodeView& each : view.nodes) ++count.at(static_cast<size_t>(each.state));
  for (size_t i = 0; i < count.size(); ++i) {
    AddGauge(page, "kvd_topology_nodes", "Members of the cluster, as this node sees them.",
             count.at(i), {{"state", std::string(NameOf(static_cast<node::NodeState>(i)))}});
  }
}

std::string_view NameOf(topology::JobKind kind) {
  switch (kind) {
    case topology::JobKind::kJoin:
      return "join";
    case topology::JobKind::kLeave:
      return "leave";
    case topology::JobKind::kRemove:
      return "remove";
    case topology::JobKind::kReplace:
      return "replace";
    case topology::JobKind::kRebalance:
      return "rebalance";
    case topology::JobKind::kReplication:
      return "replicas";
  }
  return "unknown";
}

// There are no peer metrics before the cluster is founded.
void AddPeers(MetricsPage& page, const node::ClusterView& view) {
  if (!view.waiting_for.empty()) return;
  for (const node::NodeView& each : view.nodes) {
    if (each.card.uuid == view.self.uuid) continue;
    const MetricsPage::Labels peer = {{"peer", each.card.name}};
    page.AddCounter("kvd_heartbeat_suspicions_total", "How often this node suspected the peer.",
                    static_cast<double>(each.suspicions), peer);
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
    AddCounter(page, "kvd_raft_elections_total",
               "Elections that replicas here began: their leader was suspected, or not heard for "
               "the election timeout, or gave its place away.",
               counts.groups.elections.at(i), {{"reason", std::string(kCauses.at(i))}});
  }
  AddGauge(page, "kvd_raft_led_groups", "Groups led here, that of the topology included.",
           counts.led);
  AddCounter(page, "kvd_raft_snapshots_sent_total", "Snapshots that were sent completely.",
             counts.snapshots_sent);
  AddCounter(page, "kvd_raft_snapshot_sent_bytes_total",
             "Bytes of snapshots that were sent, repeated ones included.",
             counts.snapshot_sent_bytes);
  AddCounter(page, "kvd_raft_catch_up_sent_bytes_total",
             "Bytes of the log that were read from disk for replicas that catch up.",
             counts.catch_up_sent_bytes);
  AddGauge(page, "kvd_raft_retained_log_bytes",
           "Size of the logs that are retained for replicas that are absent or catch up.",
           counts.retained_log_bytes);
  page.AddHistogram("kvd_raft_commit_seconds",
                    "Time from a write's proposal by its leader here until it is durable on a "
                    "majority, and here.",
                    counts.groups.commits);
}

void AddWatches(MetricsPage& page, const node::Counts& counts) {
  AddGauge(page, "kvd_node_watches", "Watches that clients have open at this node.",
           counts.watches);
  AddCounter(page, "kvd_node_watch_events_total", "Events sent to watchers.", counts.watch_events);
  AddCounter(page, "kvd_node_watch_restarts_total",
             "Ranges of keys sent anew to watchers that were further behind than the log reaches.",
             counts.watch_restarts);
  AddGauge(page, "kvd_node_watch_unread_bytes", "Events that watchers have yet to read.",
           counts.watch_unread_bytes);
  AddGauge(page, "kvd_node_watch_recent_bytes", "Recent changes that are kept for watchers.",
           counts.watch_recent_bytes);
}

void AddTransactions(MetricsPage& page, const node::Counts& counts) {
  AddCounter(page, "kvd_node_transactions_total",
             "Transactions over several partitions that were committed with their home here.",
             counts.transactions);
  AddCounter(page, "kvd_node_transaction_yields_total",
             "Times that a transaction began again, because an older request wanted a key of it.",
             counts.transaction_yields);
  const node::LockLoad& locks = counts.locks;
  AddGauge(page, "kvd_node_intents",
           "Parts of transactions that lock keys in partitions owned here.", locks.intents);
  AddGauge(page, "kvd_node_lock_waiters", "Writes, atomic reads and scans that wait for a key.",
           locks.waiters);
  page.AddGauge("kvd_node_oldest_intent_seconds", "How long the oldest intent has locked its keys.",
                std::chrono::duration<double>(locks.oldest).count());
  page.AddGauge("kvd_node_oldest_intent_home",
                "The partition that has to decide the oldest intent; -1 if there is none.",
                locks.intents == 0 ? -1 : static_cast<double>(locks.home.value));
}

void AddCounts(MetricsPage& page, const node::Counts& counts) {
  AddCounter(page, "kvd_node_forwards_total",
             "Times that an operation was sent to its owner on another node.", counts.forwards);
  AddCounter(page, "kvd_node_scan_records_total", "Stored keys that this node looked at for scans.",
             counts.scan_records);
  page.AddGauge("kvd_node_scans_waiting", "Scans of clients that wait behind other scans.",
                static_cast<double>(counts.scans_waiting));
  AddWatches(page, counts);
  AddTransactions(page, counts);
  AddCounter(page, "kvd_partition_duplicates_total",
             "Entries applied here that did nothing, because their request had been decided.",
             counts.duplicates);
  AddCounter(page, "kvd_partition_expired_keys_total",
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
  for (const auto kind : {kJoin, kLeave, kRemove, kReplace, kRebalance, kReplication}) {
    for (const auto state : {kRunning, kAborting}) {
      const auto found = facts.jobs.find({kind, state});
      AddGauge(page, "kvd_topology_jobs", "Changes of the cluster that are underway.",
               found == facts.jobs.end() ? 0 : found->second,
               {{"kind", std::string(NameOf(kind))},
                {"state", state == kRunning ? "running" : "aborting"}});
    }
  }
}

void AddPartitions(MetricsPage& page, const NodeFacts& facts) {
  AddGauge(page, "kvd_partition_replicas", "Partitions with a replica here.", facts.view.replicas);
  AddGauge(page, "kvd_partition_missing_replicas",
           "Replicas that this node should have, and that do not vote yet.", facts.view.missing);
  AddGauge(page, "kvd_partition_leaderless_replicas",
           "Partitions with a replica here whose owner is not known or not within reach.",
           facts.view.leaderless);
  AddGauge(page, "kvd_topology_partitions_under_replicated",
           "Partitions that lack a replica, up and with a vote, as far as this node was told.",
           std::max(facts.under_replicated, facts.view.weakened.partitions));
  AddGauge(page, "kvd_topology_partitions_stalled",
           "Partitions that commit no write until a replica has caught up.",
           facts.view.weakened.stalled);
  for (const node::NodeView& each : facts.view.nodes) {
    if (each.card.uuid != facts.view.self.uuid) continue;
    AddGauge(page, "kvd_partition_owned", "Partitions this node owns.", each.owned);
    if (!each.load) continue;
    AddGauge(page, "kvd_partition_keys", "Keys of the replicas here.", each.load->keys);
    AddGauge(page, "kvd_raft_behind_entries",
             "Log entries that the replicas here have yet to receive, as their owners see it.",
             each.load->lag.entries);
    AddGauge(page, "kvd_raft_behind_bytes",
             "Estimated bytes of snapshots and log that the replicas here have yet to receive.",
             each.load->lag.bytes);
    AddGauge(page, "kvd_raft_awaited_snapshots",
             "Replicas here that need a snapshot, as their owners see it.",
             each.load->lag.snapshots);
    AddGauge(page, "kvd_storage_damaged", "1 since the node has found damage in its data.",
             each.load->damaged ? 1 : 0);
    AddGauge(page, "kvd_storage_stalled", "1 while the log, an applier or a reader is stalled.",
             each.load->disk_stalled ? 1 : 0);
    AddGauge(page, "kvd_partition_damaged_replicas", "Replicas here that are known to be damaged.",
             each.load->damage.replicas.size());
    page.AddGauge("kvd_node_wall_clock_ahead_seconds",
                  "How far the machine's clock is ahead of the one by which keys expire.",
                  Seconds(each.load->wall_clock_ahead));
    AddGauge(page, "kvd_node_access_differs",
             "1 if at least as many nodes agree on other access rules or Redis users.",
             HasOtherAccess(each, facts.view.nodes) ? 1 : 0);
    AddGauge(page, "kvd_node_reload_failed",
             "1 if the last reload of the cluster file or certificate failed.",
             each.load->configured.reload_failed ? 1 : 0);
  }
}

void AddCaches(MetricsPage& page, const storage::RocksFigures& rocks,
               const storage::CacheFigures& cache) {
  AddGauge(page, "kvd_storage_value_cache_bytes", "Keys and values kept in memory.", cache.bytes);
  AddCounter(page, "kvd_storage_value_cache_hits_total", "Reads that found their key in memory.",
             cache.hits);
  AddCounter(page, "kvd_storage_value_cache_misses_total",
             "Reads that had to search the blocks of the data.", cache.misses);
  AddGauge(page, "kvd_storage_block_cache_bytes", "Blocks of the data kept in memory.",
           rocks.block_cache_bytes);
  AddCounter(page, "kvd_storage_block_cache_hits_total",
             "Blocks of the data that were asked for and in memory.", rocks.block_cache_hits);
  AddCounter(page, "kvd_storage_block_cache_misses_total",
             "Blocks of the data that were asked for and had to be read.",
             rocks.block_cache_misses);
}

}  // namespace

void StorageMetrics::NoteSynced(uint64_t bytes, Duration took) {
  fsync_.Observe(took);
  written_bytes_.Add(bytes);
}

void StorageMetrics::NoteDisk(const Disk& disk) {
  log_bytes_.Set(disk.log_bytes);
  data_bytes_.Set(disk.data_bytes);
  free_bytes_.Set(disk.free_bytes);
  capacity_bytes_.Set(disk.capacity_bytes);
  full_.Set(disk.full ? 1 : 0);
  renewed_.Set(disk.renewed ? 1 : 0);
  disk_known_ = true;
}

void StorageMetrics::NoteParts(const partition::PartCounts& counts) {
  keys_with_parts_.Set(counts.keys);
  parts_.Set(counts.parts);
  part_bytes_.Set(counts.bytes);
  drafts_.Set(counts.drafts);
  trash_parts_.Set(counts.trash_parts);
}

void StorageMetrics::AddTo(MetricsPage& page, const storage::RocksFigures& rocks,
                           const storage::CacheFigures& cache, uint64_t put_bytes) const {
  page.AddHistogram("kvd_storage_fsync_seconds",
                    "Time to write a batch of the log and to make it durable.", fsync_.value());
  page.AddHistogram("kvd_partition_apply_seconds",
                    "Time to apply a batch of committed entries, of all partitions, to the data.",
                    apply_.value());
  AddGauge(page, "kvd_partition_dedup_bytes",
           "Memory of decided requests, by which a retry is not applied again.",
           session_bytes_.value());
  AddGauge(page, "kvd_storage_keys_with_parts",
           "Keys that have parts: the large collections of the Redis port.",
           keys_with_parts_.value());
  AddGauge(page, "kvd_storage_parts", "Parts of keys and of drafts.", parts_.value());
  AddGauge(page, "kvd_storage_part_bytes", "Size of the parts of keys and of drafts.",
           part_bytes_.value());
  AddGauge(page, "kvd_storage_drafts", "Unfinished copies of keys with parts.", drafts_.value());
  AddGauge(page, "kvd_storage_trash_parts", "Parts of deleted keys that are not removed yet.",
           trash_parts_.value());
  // Write amplification is the sum of the three counters after this one, divided by this one.
  AddCounter(page, "kvd_storage_put_bytes_total", "Keys and values put into the replicas here.",
             put_bytes);
  AddCounter(page, "kvd_storage_log_written_bytes_total", "Bytes written to the log.",
             written_bytes_.value());
  AddCounter(page, "kvd_storage_flushed_bytes_total", "Bytes of new files of the data.",
             rocks.flushed_bytes);
  AddCounter(page, "kvd_storage_compaction_written_bytes_total",
             "Bytes of the data written again by compactions.", rocks.compaction_written_bytes);
  AddCounter(page, "kvd_storage_compaction_read_bytes_total",
             "Bytes of the data read by compactions.", rocks.compaction_read_bytes);
  AddCaches(page, rocks, cache);
  AddGauge(page, "kvd_storage_memtable_bytes", "Memory of what is not flushed.",
           rocks.memtable_bytes + cache.dirty_bytes);
  AddGauge(page, "kvd_storage_pending_compaction_bytes", "Bytes that wait to be compacted, about.",
           rocks.pending_compaction_bytes);
  AddGauge(page, "kvd_storage_running_compactions", "Compactions now.", rocks.running_compactions);
  AddGauge(page, "kvd_storage_running_flushes", "Flushes now.", rocks.running_flushes);
  AddGauge(page, "kvd_storage_unindexed_partitions",
           "Partitions that the key index does not cover yet.", rocks.unindexed_partitions);
  AddCounter(page, "kvd_storage_scrubbed_bytes_total",
             "Bytes of files whose checksums were verified.", rocks.scrubbed_bytes);
  AddGauge(page, "kvd_storage_scrub_backlog_bytes", "Bytes of files that are due to be verified.",
           rocks.scrub_backlog_bytes);
  AddCounter(page, "kvd_storage_write_stalls_total",
             "How often writes to the data began to be slowed down or stopped.", rocks.stalls);
  page.AddCounter("kvd_storage_write_stall_seconds_total",
                  "Time that writes to the data waited for flushes and compactions.",
                  Seconds(rocks.stalled));
  if (!disk_known_) return;
  AddGauge(page, "kvd_storage_log_bytes", "Size of the log on disk.", log_bytes_.value());
  AddGauge(page, "kvd_storage_data_bytes", "Size of the data on disk.", data_bytes_.value());
  AddGauge(page, "kvd_storage_free_bytes", "Free space where the data directory is.",
           free_bytes_.value());
  AddGauge(page, "kvd_storage_capacity_bytes", "Size of the disk the data directory is on.",
           capacity_bytes_.value());
  AddGauge(page, "kvd_storage_full",
           "1 while less is free than the node keeps free: puts to what it owns are refused.",
           full_.value());
  AddGauge(page, "kvd_storage_renewed", "1 if this process began anew because of damaged data.",
           renewed_.value());
}

void AddNodeMetrics(MetricsPage& page, const std::vector<std::optional<NodeFacts>>& shards) {
  for (size_t i = 0; i < shards.size(); ++i) {
    AddGauge(page, "kvd_runtime_shard_answering",
             "1 if the shard answers; 0: it is stuck, and what the node would say is absent.",
             shards[i] ? 1 : 0, {{"shard", std::to_string(i)}});
  }
  const std::optional<NodeFacts> facts = Together(shards);
  if (!facts) return;
  AddGauge(page, "kvd_topology_epoch", "Epoch of the topology in force here; 0: none yet.",
           facts->view.epoch.value);
  AddGauge(page, "kvd_topology_cut_links",
           "Pairs of nodes that are up and cannot reach each other.", facts->view.cut_links.size());
  AddNodes(page, facts->view);
  AddJobs(page, *facts);
  AddPeers(page, facts->view);
  AddGroups(page, facts->counts);
  AddCounts(page, facts->counts);
  AddPartitions(page, *facts);
}

}  // namespace kvd::daemon
