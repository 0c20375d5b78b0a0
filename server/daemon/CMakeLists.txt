kvd_module(server/daemon EXCEPTIONS COLD
  SOURCES background.cc instance.cc run.cc stop.cc
          data/data_claim.cc data/disk_monitor.cc data/fitness.cc data/node_data.cc
          data/cache_advisor.cc data/cold_start.cc data/renewal.cc data/verify_records.cc
          observation/checks.cc observation/node_metrics.cc observation/node_probe.cc
          observation/observation.cc
          process/heap_trimmer.cc process/help.cc process/lock_holder.cc
          process/manual.cc process/options.cc process/pid_file.cc
          process/service_manager.cc process/stack.cc process/timeout_extender.cc
          process/scheduled_shutdown.cc process/started_by.cc process/watchdog.cc
          recover/readable_copy.cc recover/recover.cc recover/recover_report.cc recover/survivor.cc
          setup/access.cc setup/certificates.cc setup/dev.cc setup/dev_ports.cc
          setup/effective_access.cc setup/memory_fit.cc
          setup/module_options.cc setup/ports.cc setup/reach.cc setup/rights.cc setup/setup.cc
          setup/thread_counts.cc
  DEPS kvd::common kvd::config kvd::machine kvd::node kvd::observability kvd::partition kvd::resp kvd::rpc
       kvd::runtime kvd::rocks kvd::security kvd::storage kvd::topology absl::function_ref
       absl::synchronization
  PRIVATE kvd::raft kvd::segments kvd::unicode kvd::version absl::failure_signal_handler
          absl::stacktrace absl::symbolize CLI11::CLI11 fmt::fmt)

# What one thread allots another frees, in every put: glibc's allocator takes locks for it. The
# sanitizers bring their own.
add_library(kvd_allocator STATIC process/huge_pages.cc)
target_link_libraries(kvd_allocator PRIVATE kvd_options)
if(NOT KVD_SANITIZE)
  find_library(KVD_TCMALLOC tcmalloc_minimal REQUIRED)
  target_link_libraries(kvd_allocator PUBLIC ${KVD_TCMALLOC})
  target_compile_definitions(kvd_allocator PRIVATE KVD_WITH_TCMALLOC)
endif()

add_executable(kvd main.cc)
kvd_link_first(kvd ${KVD_HOT_MODULES} common security topology)
kvd_link(kvd kvd_allocator kvd::daemon absl::synchronization)
kvd_limit_decompression(kvd)
set_target_properties(kvd PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
kvd_page(kvd man/kvd.8 __manual kvd.8 ${KVD_TODAY})
kvd_page(kvd man/kvd.yaml.5 __manual kvd.yaml.5 ${KVD_TODAY})
