kvd_test(machine_test
  SOURCES cpus_test.cc host_test.cc memory_test.cc owner_test.cc
  DEPS kvd::machine kvd_test_support)
