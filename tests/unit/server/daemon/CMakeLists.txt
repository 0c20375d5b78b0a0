kvd_test(daemon_test EXCEPTIONS
  SOURCES access_test.cc certificates_test.cc checks_test.cc failure_test.cc fitness_test.cc
          cache_advisor_test.cc thread_counts_test.cc
          node_metrics_test.cc node_probe_test.cc options_test.cc ports_test.cc reach_test.cc
          recover_test.cc rights_test.cc service_manager_test.cc setup_test.cc stack_test.cc
          timeout_extender_test.cc watchdog_test.cc ../node/machine.cc ../node/world.cc
  DEPS kvd::daemon kvd_memory_storage kvd_test_support)

# Programs of their own, because they run on tcmalloc.
if(NOT KVD_SANITIZE)
  kvd_test(huge_pages_test SOURCES huge_pages_test.cc DEPS kvd_allocator)
  kvd_test(heap_trimmer_test SOURCES heap_trimmer_test.cc DEPS kvd::daemon kvd_allocator)
endif()
