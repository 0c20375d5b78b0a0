kvd_module(client EXCEPTIONS
  SOURCES api/admin.cc api/answers.cc api/change.cc api/client.cc api/error.cc api/lock.cc
          api/lock_keeper.cc api/operations.cc api/page_fetcher.cc
          api/partition_reader.cc api/parts.cc api/pipeline.cc api/request_id.cc api/scan.cc
          api/lock_acquisition.cc api/wait_ready.cc api/watch.cc
          api/session.cc api/session_partition.cc api/snapshot.cc
          api/atomic_read.cc api/ordered_scan.cc api/owned_snapshot.cc api/prefix_deletion.cc
          api/range_reader.cc api/range_walk.cc
          events/event_feed.cc events/event_log.cc events/event_pages.cc events/event_picker.cc
          events/trim.cc
          mirror/mirror.cc mirror/mirror_syncs.cc mirror/mirror_table.cc mirror/outage_hold.cc
          transactions/commit_items.cc transactions/range_turns.cc
          transactions/reservation.cc transactions/scanned_ranges.cc transactions/transact.cc
          transactions/transaction.cc transactions/transaction_run.cc
          codec/decode.cc codec/from_proto.cc codec/op.cc codec/translate.cc
          codec/lock_value.cc codec/walk_position.cc
          core/core.cc core/hot_keys.cc core/lock_queues.cc
          watch/event_merger.cc watch/restart.cc watch/watch_filter.cc watch/watch_session.cc
          watch/watch_stream.cc
          transport/attempt_trace.cc transport/engine_driver.cc transport/member_updates.cc
          transport/pipeline_stream.cc transport/stream_transport.cc transport/tasks.cc
          transport/unary_call.cc
          engine/attempts.cc engine/bases.cc engine/cluster_guard.cc engine/engine.cc
          engine/nobody_answered.cc engine/node_choice.cc engine/node_table.cc engine/retry.cc
          engine/route.cc engine/routes.cc engine/send_queue.cc engine/send_window.cc
          engine/write_ids.cc
          net/connection.cc net/credentials.cc net/dial.cc net/dialer.cc net/fork.cc
          net/handshake.cc net/seal.cc
  DEPS kvd::common kvd::config kvd::machine absl::any_invocable
  PRIVATE fmt::fmt absl::flat_hash_map absl::strings absl::synchronization kvd_proto
          OpenSSL::Crypto OpenSSL::SSL)

if(PROJECT_IS_TOP_LEVEL AND NOT KVD_SANITIZE)
  add_subdirectory(library)
endif()
if(KVD_PROGRAMS)
  add_subdirectory(files)
  add_subdirectory(formats)
  add_subdirectory(backup)
  add_subdirectory(load)
  add_subdirectory(kvctl)
  add_subdirectory(example)
endif()
