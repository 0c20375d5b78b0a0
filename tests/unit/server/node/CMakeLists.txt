kvd_test(node_test
  SOURCES access_test.cc congestion_window_test.cc log_retention_test.cc catch_up_health_test.cc maintenance_test.cc transfer_budget_test.cc
          incidents_test.cc preference_test.cc shard_notes_test.cc slow_node_test.cc
          administration_test.cc confirmation_test.cc copy_claims_test.cc counts_test.cc
          damage_test.cc expiry_test.cc failover_test.cc
          feature_level_test.cc first_index_test.cc forwarding_test.cc founding_test.cc
          frames_test.cc frugality_test.cc heartbeat_pauses_test.cc job_watch_test.cc
          kept_cuts_test.cc key_tags_test.cc mixed_shards_test.cc optimistic_read_test.cc
          scan_rounds_test.cc
          liveness_reports_test.cc machine.cc membership_test.cc operations_test.cc ownership_test.cc
          peer_incarnations_test.cc peers_test.cc read_partition_test.cc recovery_test.cc
          relay_test.cc replica_registry_test.cc replicas_test.cc replication_test.cc
          announced_owners_test.cc request_base_test.cc stall_test.cc standby_test.cc
          requests_test.cc routing_test.cc scan_test.cc shard_test.cc slow_log_test.cc
          snapshot_transfer_test.cc sweep_pace_test.cc system_changes_test.cc system_group_test.cc
          view_test.cc waiting_jobs_test.cc watch_test.cc atomic_watch_test.cc
          atomic_pages_test.cc lagging_watch_test.cc
          world.cc writes_test.cc large_writes_test.cc
          transactions/commit_test.cc transactions/cut_test.cc transactions/locks_test.cc
          transactions/errand_reply_test.cc transactions/read_test.cc transactions/yield_test.cc
          transactions/increment_test.cc transactions/reservation_test.cc
          transactions/parts_test.cc transactions/pieces_test.cc transactions/port_test.cc
          transactions/range_check_test.cc transactions/range_rules_test.cc
          transactions/busy_range_test.cc transactions/event_log_test.cc
          transactions/finish_delay_test.cc
          transactions/snapshot_test.cc transactions/replicated_snapshot_test.cc
  DEPS kvd::driver kvd::node kvd::partition kvd::storage kvd::topology kvd_memory_storage kvd_broken_rule)
kvd_link_first(node_test node driver raft storage topology)

# Two units, because one would take more than the 2 GiB that the job pool allows a compiler.
get_target_property(sources node_test SOURCES)
list(LENGTH sources count)
math(EXPR half "(${count} + 1) / 2")
set_target_properties(node_test PROPERTIES UNITY_BUILD_BATCH_SIZE ${half})
# By default GCC lets its heap double between two collections, which passes that limit too.
target_compile_options(node_test PRIVATE $<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-expand=30>)
