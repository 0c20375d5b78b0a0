# The first unit has all that a get or a put passes through, so that the compiler can inline it.
kvd_module(server/node
  SOURCES
    heartbeats.cc node.cc node_parts.cc options.cc shard_notes.cc
    core/context.cc core/errand_reply.cc core/liveness_reports.cc core/operation.cc core/outvoted.cc
    core/progress_meter.cc core/ranges.cc core/request_table.cc core/scan.cc core/shard.cc
    core/unaccepted_parts.cc core/validation.cc core/variants.cc core/view.cc core/watch.cc
    expiry/expiry.cc expiry/sweep_pace.cc
    locks/claim.cc locks/lock_table.cc
    peers/clocks.cc peers/cut_links.cc peers/heard_logs.cc peers/link_meter.cc
    peers/peer_incarnations.cc peers/peer_outbox.cc peers/peers.cc
    replicas/damage.cc replicas/disk_backlog.cc replicas/disk_space.cc replicas/follower_digests.cc
    replicas/group_members.cc replicas/kept_cuts.cc replicas/leader_selection.cc
    replicas/leadership.cc replicas/led_groups.cc replicas/local_replica.cc replicas/recovery.cc
    replicas/replica_registry.cc replicas/replicas.cc replicas/slowness_detector.cc
    replicas/stall_detector.cc replicas/timeline.cc
    requests/admission.cc requests/announced_owners.cc requests/copy_claim_executor.cc
    requests/event_log_admission.cc requests/get_executor.cc requests/read_confirmations.cc
    requests/refusals.cc requests/request_answers.cc requests/request_base.cc
    requests/request_router.cc requests/roll_calls.cc requests/routing_table.cc
    requests/shard_parts.cc requests/slow_log.cc requests/subrequests.cc requests/write_executor.cc
  SECOND_UNIT
    incidents.cc node_view.cc quarantine.cc readiness.cc replica_lifecycle.cc
    barrier/atomic_read.cc barrier/cut.cc barrier/holds.cc barrier/kept_reads.cc
    barrier/key_snapshot.cc barrier/pauses.cc barrier/piece_reader.cc barrier/range_check.cc
    barrier/range_holds.cc barrier/range_purpose.cc barrier/range_reader.cc barrier/read_barrier.cc
    barrier/snapshot.cc barrier/snapshot_marks.cc
    catch_up/log_retention.cc catch_up/log_sender.cc catch_up/snapshot_receiver.cc
    catch_up/snapshot_sender.cc catch_up/turns.cc
    cluster/admin_requests.cc cluster/admin_view.cc cluster/awaited_changes.cc
    cluster/cluster_membership.cc cluster/copy_claim_table.cc cluster/job_log.cc
    cluster/job_watch.cc cluster/standby_fence.cc cluster/system_group.cc
    cluster/system_group_client.cc cluster/transfer_budget.cc
    event_log/event_logs.cc
    optimistic/optimistic_reader.cc optimistic/shard_lookups.cc
    repair/renewal_planner.cc repair/replica_checks.cc repair/verifier.cc
    scan/atomic_pages.cc scan/batch_reader.cc scan/node_confirmer.cc scan/read_bounds.cc
    scan/read_indexes.cc scan/scan_executor.cc scan/scan_gatherer.cc scan/scan_rounds.cc
    scan/scan_shares.cc scan/shard_confirmer.cc
    transactions/coordinator.cc transactions/finish_delay.cc transactions/finisher.cc
    transactions/participant.cc transactions/transaction_service.cc
    watch/aligner.cc watch/applied_through.cc watch/first_pages.cc watch/lane.cc
    watch/poll_executor.cc watch/recent_events.cc watch/shared_moments.cc watch/shared_polls.cc
    watch/watch_token.cc watch/watcher.cc watch/watches.cc
  DEPS kvd::common kvd::heartbeat kvd::partition kvd::raft kvd::storage kvd::topology
       absl::btree absl::inlined_vector
  PRIVATE fmt::fmt)
