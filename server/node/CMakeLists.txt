kvd_room(server/node
  SOURCES admin_requests.cc admin_view.cc admission.cc awaited_changes.cc cluster_membership.cc
          clocks.cc context.cc cut_links.cc damage.cc disk_space.cc expiry.cc
          group_members.cc heard_logs.cc heartbeats.cc job_watch.cc
          leader_selection.cc leadership.cc led_groups.cc liveness_reports.cc local_replica.cc
          node.cc node_view.cc operation.cc peer_incarnations.cc peer_outbox.cc peers.cc read_confirmations.cc
          readiness.cc recovery.cc refusals.cc replica_lifecycle.cc replica_registry.cc replicas.cc
          request_answers.cc request_base.cc request_execution.cc request_router.cc requests.cc
          routing_table.cc scan.cc scan_executor.cc scan_gatherer.cc shard.cc slow_log.cc
          snapshots.cc system_group.cc system_group_client.cc timeline.cc transfer_budget.cc view.cc
  DEPS kvd::common kvd::heartbeat kvd::partition kvd::raft kvd::storage kvd::topology
       absl::btree absl::inlined_vector
  PRIVATE fmt::fmt)
