# Processes and clusters for tests that see kvd from the outside.
add_library(kvd_test_support STATIC
  authority.cc binaries.cc cluster.cc eventually.cc files.cc hosts.cc http.cc notify_socket.cc process.cc
  reserved_port.cc small_disk.cc)
target_link_libraries(kvd_test_support
  PUBLIC kvd::client kvd::common PRIVATE fmt::fmt GTest::gtest util kvd_options)
kvd_compile_as(kvd_test_support throwing_test)
target_compile_definitions(kvd_test_support PRIVATE
  KVD_SECURITY_MD="${PROJECT_SOURCE_DIR}/SECURITY.md"
  KVD_BUILT_KVD="$<TARGET_FILE:kvd>"
  KVD_BUILT_KVCTL="$<TARGET_FILE:kvctl>"
  KVD_BUILT_EXAMPLE="$<TARGET_FILE:kvd_example>")

# The judges of watches and of appends, for the simulator and for real processes.
add_library(kvd_histories STATIC append_history.cc watch_history.cc)
target_link_libraries(kvd_histories PUBLIC kvd::common)
kvd_compile_as(kvd_histories test)
