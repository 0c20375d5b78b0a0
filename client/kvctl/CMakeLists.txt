kvd_module(client/kvctl COLD
  SOURCES run.cc
          access/missing_grant.cc
          access/commands_access.cc access/password.cc access/policy_editor.cc
          access/policy_rollout.cc access/render_access.cc access/policy_restore.cc
          bench/bench_plan.cc bench/commands_bench.cc bench/render_bench.cc
          cert/bundle.cc cert/cert_options.cc cert/commands_cert.cc cert/new_files.cc
          cert/render_cert.cc cert/renewal.cc cert/x509.cc
          cli/arguments.cc cli/command_line.cc cli/contexts.cc cli/exit_code.cc cli/failure.cc
          cli/grammar.cc cli/help.cc cli/live_line.cc cli/render_entry.cc cli/replace_file.cc
          cli/cluster_traces.cc cli/retrier.cc cli/session.cc cli/settings.cc cli/ttl.cc
          cli/known_members.cc cli/members_file.cc
          jobs/commands_change.cc jobs/commands_jobs.cc jobs/follow.cc jobs/progress.cc
          jobs/commands_maintenance.cc jobs/refresh.cc jobs/render_jobs.cc jobs/render_plan.cc
          jobs/rollout.cc
          health/absence.cc health/advice.cc health/crowding.cc health/incident_checks.cc
          health/explanation.cc health/health.cc health/link_faults.cc health/node_checks.cc
          health/node_texts.cc health/outlook.cc health/ownership.cc
          health/paths.cc health/verdicts.cc
          health/placement_checks.cc health/preference.cc health/reach_checks.cc
          health/service_hints.cc health/settings_checks.cc health/survey.cc health/time_checks.cc
          health/slow_node.cc
          bulk/bulk.cc bulk/bulk_writer.cc bulk/collection_writer.cc bulk/impact.cc
          bulk/undo_journal.cc bulk/undo_record.cc bulk/undo_recorder.cc
          bulk/whole_key.cc bulk/large_string.cc bulk/scan_deleter.cc bulk/between_updates.cc
          events/commands_events.cc events/read_events.cc events/repair_counter.cc
          keys/commands_batch.cc keys/commands_data.cc keys/commands_read.cc
          keys/commands_scan.cc keys/delete_prefix.cc keys/lock_guard.cc
          keys/commands_du.cc keys/space_tally.cc
          keys/other_databases.cc keys/atomic_deletion.cc keys/split_log.cc
          lock/commands_lock.cc lock/descendants.cc lock/signal_relay.cc
          lock/supervised_command.cc lock/supervisor.cc lock/commands_session.cc
          replicate/clock_check.cc replicate/commands_compare.cc replicate/commands_replicate.cc
          replicate/comparer.cc replicate/comparison.cc replicate/copy_claim.cc
          replicate/copy_claim_rules.cc replicate/copy_monitor.cc
          replicate/commands_promote.cc replicate/standby_copy.cc replicate/takeover.cc
          replicate/copy_report.cc replicate/copy_state.cc replicate/page_merge.cc
          replicate/replicator.cc replicate/second_cluster.cc replicate/source_watch.cc
          replicate/target_history.cc replicate/target_writer.cc replicate/collection_copier.cc
          replicate/standby_reporter.cc replicate/update_file.cc replicate/update_receiver.cc
          replicate/counter_guard.cc replicate/log_order.cc
          rolling/commands_rolling.cc rolling/node_command.cc rolling/restart_watch.cc
          rolling/rolling_progress.cc rolling/rolling_run.cc rolling/rolling_store.cc
          shell/commands_completion.cc shell/commands_context.cc shell/commands_shell.cc
          shell/completion.cc shell/grouped_puts.cc shell/line_reader.cc shell/shell_syntax.cc
          status/activity_poller.cc status/cluster_activity.cc
          status/commands_cluster.cc status/commands_node.cc status/commands_top.cc
          status/commands_verify.cc
          status/render_ring.cc status/render_status.cc
          status/render_top.cc status/verify_report.cc status/surveyor.cc
          status/commands_prefer.cc status/commands_wait.cc status/path_tester.cc
          status/probing.cc status/readiness.cc
          term/console.cc term/escape.cc term/interrupt.cc term/layout.cc term/typed_bytes.cc
          transfer/cluster_clock.cc transfer/commands_export.cc
          transfer/commands_import.cc transfer/export_collections.cc transfer/export_file.cc
          transfer/export_format.cc
          backup/commands_prune.cc
          backup/backup_access.cc backup/backup_cut.cc backup/backup_plan.cc backup/backup_run.cc
          backup/backup_source.cc backup/commands_backup.cc backup/commands_restore.cc
          backup/render_backup.cc backup/restore_comparer.cc backup/restore_impact.cc
          backup/restore_difference.cc backup/restore_request.cc backup/restore_source.cc
          backup/restore_target.cc
          undo/commands_undo.cc undo/copy_ending.cc undo/record_choice.cc undo/render_undo.cc
          undo/reversal.cc undo/undo_plan.cc
          watch/commands_watch.cc watch/event_command.cc watch/outage_notes.cc
          watch/patient_watch.cc watch/render_event.cc watch/resume_file.cc watch/state_file.cc
          watch/told_keys.cc watch/wait_for_key.cc
  DEPS kvd::backup kvd::client kvd::common kvd::config kvd::files kvd::formats kvd::load
       kvd::unicode absl::synchronization nlohmann_json::nlohmann_json
  PRIVATE kvd::machine kvd::version absl::strings absl::time fmt::fmt OpenSSL::Crypto PkgConfig::EDIT)

add_executable(kvctl main.cc)
kvd_link_first(kvctl client load formats)
kvd_link(kvctl kvd::kvctl)
set_target_properties(kvctl PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)

kvd_page(kvctl man/kvctl.1 __manual ${KVD_TODAY})
kvd_page(kvctl completion/kvctl.bash completion bash)
kvd_page(kvctl completion/_kvctl completion zsh)
kvd_page(kvctl completion/kvctl.fish completion fish)
