kvd_room(server/daemon
  SOURCES access.cc background.cc certificates.cc checks.cc data_claim.cc dev.cc disk_monitor.cc
          fitness.cc help.cc instance.cc manual.cc node_data.cc node_metrics.cc node_probe.cc
          observation.cc options.cc pid_file.cc ports.cc reach.cc recover.cc recover_report.cc
          renewal.cc rights.cc room_options.cc service_manager.cc setup.cc stack.cc survivor.cc
          timeout_extender.cc watchdog.cc
  DEPS kvd::common kvd::config kvd::machine kvd::node kvd::observability kvd::partition kvd::rpc kvd::runtime
       kvd::rocks kvd::security kvd::storage kvd::topology
  PRIVATE kvd::raft kvd::segments kvd::version absl::failure_signal_handler absl::stacktrace
          absl::symbolize CLI11::CLI11 fmt::fmt)

# What one thread allots another frees, in every put: glibc's allocator takes locks for it. The
# sanitizers bring their own.
add_library(kvd_allocator STATIC huge_pages.cc)
target_link_libraries(kvd_allocator PRIVATE kvd_options)
if(NOT KVD_SANITIZE)
  find_library(KVD_TCMALLOC tcmalloc_minimal REQUIRED)
  target_link_libraries(kvd_allocator PUBLIC ${KVD_TCMALLOC})
  target_compile_definitions(kvd_allocator PRIVATE KVD_WITH_TCMALLOC)
endif()

add_executable(kvd main.cc)
target_link_libraries(kvd
  PRIVATE kvd_allocator kvd::daemon absl::synchronization fmt::fmt kvd_options)
set_target_properties(kvd PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
kvd_page(kvd man/kvd.8 __manual kvd.8 ${KVD_TODAY})
kvd_page(kvd man/kvd.yaml.5 __manual kvd.yaml.5 ${KVD_TODAY})
