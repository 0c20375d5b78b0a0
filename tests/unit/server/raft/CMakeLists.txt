kvd_test(raft_test EXCEPTIONS
  SOURCES configuration_test.cc describe.cc disk.cc durability_test.cc entry_log_test.cc judge.cc
          follower_progress_test.cc parts_test.cc replica_test.cc scenario_test.cc transcript.cc walk.cc
          walk_test.cc world.cc
  DEPS kvd::raft fmt::fmt)
target_compile_definitions(raft_test PRIVATE KVD_SCENARIOS="${CMAKE_CURRENT_SOURCE_DIR}/scenarios")

# The module once more, in a build whose rules can be broken (server/raft/rules.h).
get_target_property(raft_sources kvd_server_raft SOURCES)
add_library(raft_breakable STATIC EXCLUDE_FROM_ALL ${raft_sources})
target_compile_definitions(raft_breakable PUBLIC KVD_RAFT_BREAKABLE)
target_link_libraries(raft_breakable PUBLIC kvd::common kvd::storage PRIVATE fmt::fmt kvd_options)
kvd_long_test(raft_breakable_test
  SOURCES broken_rule_test.cc disk.cc judge.cc walk.cc world.cc
  DEPS raft_breakable fmt::fmt)
