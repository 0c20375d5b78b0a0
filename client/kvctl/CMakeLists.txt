kvd_room(client/kvctl
  SOURCES arguments.cc backup_source.cc bench_plan.cc bulk.cc cluster_clock.cc command_line.cc
          commands_backup.cc commands_batch.cc commands_bench.cc commands_change.cc
          commands_cluster.cc commands_completion.cc commands_context.cc commands_data.cc
          commands_doctor.cc commands_export.cc commands_import.cc commands_jobs.cc commands_lock.cc
          commands_node.cc commands_read.cc commands_restore.cc commands_scan.cc commands_shell.cc
          commands_tools.cc commands_top.cc completion.cc console.cc contexts.cc crowding.cc
          delete_prefix.cc descendants.cc diagnosis.cc escape.cc exit_code.cc export_file.cc
          export_format.cc failure.cc follow.cc grammar.cc grammar_backup.cc grammar_data.cc
          grouped_puts.cc guards.cc health.cc help.cc import_writer.cc interrupt.cc layout.cc
          line_reader.cc live_line.cc manual.cc outlook.cc progress.cc render_backup.cc
          render_bench.cc render_entry.cc render_jobs.cc render_plan.cc render_ring.cc
          render_status.cc render_top.cc run.cc session.cc settings.cc shell_syntax.cc
          signal_relay.cc supervised_command.cc supervisor.cc ttl.cc typed_bytes.cc watch.cc
  DEPS kvd::backup kvd::client kvd::common kvd::config kvd::files kvd::formats kvd::load
  PRIVATE kvd::machine kvd::version absl::strings fmt::fmt
          nlohmann_json::nlohmann_json PkgConfig::EDIT)

add_executable(kvctl main.cc)
include(link.cmake)
kvd_link(kvctl kvd::kvctl)
set_target_properties(kvctl PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)

kvd_page(kvctl man/kvctl.1 __manual ${KVD_TODAY})
kvd_page(kvctl completion/kvctl.bash completion bash)
kvd_page(kvctl completion/_kvctl completion zsh)
kvd_page(kvctl completion/kvctl.fish completion fish)
