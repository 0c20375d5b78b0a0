kvd_test(raft_test EXCEPTIONS
  SOURCES configuration_test.cc describe.cc disk.cc durability_test.cc entry_log_test.cc judge.cc
          follower_progress_test.cc parts_test.cc replica_test.cc scenario_test.cc transcript.cc walk.cc
          walk_test.cc world.cc broken_rule_test.cc
  DEPS kvd::raft kvd_broken_rule fmt::fmt)
target_compile_definitions(raft_test PRIVATE KVD_SCENARIOS="${CMAKE_CURRENT_SOURCE_DIR}/scenarios")
