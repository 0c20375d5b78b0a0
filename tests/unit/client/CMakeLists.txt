# The servers of a small world, for whatever tests need a cluster without having one.
add_library(kvd_fake_cluster STATIC balancer.cc fake_admin.cc fake_kvd.cc fake_status.cc
  fake_store.cc raw_server.cc
  fake_kvd/cluster.cc fake_kvd/keys.cc fake_kvd/pipeline.cc fake_kvd/script.cc
  fake_kvd/states.cc)
target_link_libraries(kvd_fake_cluster PUBLIC kvd::common PRIVATE kvd_proto)
kvd_precompiled(kvd_fake_cluster OFF)

kvd_test(client_test EXCEPTIONS
  SOURCES admin_test.cc answer_time_test.cc client_test.cc cluster_guard_test.cc dial_test.cc
          attempt_test.cc coalescing_test.cc from_proto_test.cc silence_detector_test.cc hot_keys_test.cc
          key_write_test.cc lock_test.cc mirror_table_test.cc pipeline_test.cc retry_test.cc
          fork_test.cc late_write_test.cc lost_node_test.cc engine_test.cc
          routes_test.cc scan_test.cc seal_test.cc send_window_test.cc translate_test.cc
          shared_call_test.cc transaction_test.cc wait_ready_test.cc write_ids_test.cc
          scanned_ranges_test.cc session_partition_test.cc one_state_test.cc event_merger_test.cc
          append_test.cc commit_items_test.cc event_picker_test.cc lock_value_test.cc
          mirror_syncs_test.cc outage_hold_test.cc range_turns_test.cc many_keys_test.cc
  DEPS kvd::client kvd_fake_cluster kvd_proto kvd_test_support)

kvd_test(backup_files_test
  SOURCES backup/create_test.cc backup/folder_test.cc backup/frequent_test.cc backup/parts_test.cc
          backup/prune_test.cc backup/restore_plan_test.cc backup/stream_test.cc backup/verify_test.cc
          backup/bad_days_test.cc backup/key_loss_test.cc
  DEPS kvd::backup kvd_test_support)
target_compile_definitions(backup_files_test
  PRIVATE KVD_FORMAT1="${CMAKE_CURRENT_SOURCE_DIR}/backup/format1")

kvd_test(files_test
  SOURCES files/file_test.cc
  DEPS kvd::files)

kvd_test(formats_test
  SOURCES formats/encoding_test.cc formats/import_input_test.cc formats/words_test.cc
  DEPS kvd::formats kvd_test_support)
kvd_link_first(formats_test formats)

kvd_test(load_test
  SOURCES load/histogram_test.cc load/key_choice_test.cc load/mix_test.cc load/pace_test.cc
          load/record_scan_test.cc load/records_test.cc load/run_test.cc load/schedule_test.cc
          load/source_test.cc load/sweep_test.cc load/tally_test.cc load/workload_test.cc load/zipf_test.cc
  DEPS kvd::load kvd_fake_cluster kvd_test_support)

kvd_test(kvctl_test EXCEPTIONS
  SOURCES kvctl/bench_plan_test.cc kvctl/command_line_test.cc kvctl/completion_test.cc
          kvctl/bulk_writer_test.cc
          kvctl/copy_claim_test.cc kvctl/crowding_test.cc kvctl/policy_editor_test.cc
          kvctl/diagnosis_test.cc kvctl/escape_test.cc kvctl/failure_test.cc kvctl/health_test.cc
          kvctl/incident_checks_test.cc kvctl/verdicts_test.cc
          kvctl/layout_test.cc kvctl/manual_test.cc kvctl/progress_test.cc
          kvctl/render_bench_test.cc kvctl/render_jobs_test.cc kvctl/render_plan_test.cc
          kvctl/render_ring_test.cc kvctl/render_status_test.cc kvctl/render_top_test.cc
          kvctl/run_bench_test.cc kvctl/run_change_test.cc kvctl/run_context_test.cc
          kvctl/rolling_test.cc kvctl/run_folder_test.cc
          kvctl/run_backup_test.cc kvctl/run_jobs_test.cc kvctl/run_shell_test.cc kvctl/run_test.cc
          kvctl/policy_restore_test.cc kvctl/run_old_node_test.cc kvctl/run_restore_test.cc
          kvctl/run_range_test.cc kvctl/run_transfer_test.cc kvctl/run_write_test.cc
          kvctl/settings_test.cc kvctl/ttl_test.cc kvctl/render_event_test.cc kvctl/replicate_test.cc
          kvctl/told_keys_test.cc kvctl/comparison_test.cc kvctl/run_verify_test.cc
          kvctl/undo_journal_test.cc kvctl/run_undo_test.cc kvctl/undo_plan_test.cc
          kvctl/update_file_test.cc kvctl/log_order_test.cc
          kvctl/known_members_test.cc kvctl/retrier_test.cc
  DEPS kvd::kvctl kvd::version kvd_fake_cluster kvd_proto kvd_test_support
       nlohmann_json::nlohmann_json)
