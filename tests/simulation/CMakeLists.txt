# Lets the simulator and unit tests break a rule of common/sabotage.h.
add_library(kvd_broken_rule STATIC broken_rule.cc)
target_link_libraries(kvd_broken_rule PUBLIC kvd::common PRIVATE kvd_options)

add_library(kvd_simulation STATIC
  leftovers.cc oracle.cc sabotages.cc simulation.cc sweep.cc wholeness.cc
  actors/clients.cc actors/editors.cc actors/expiring_keys.cc actors/named_read.cc actors/nemesis.cc actors/operator.cc actors/revoker.cc
  actors/overload.cc actors/promoter.cc actors/scanner.cc actors/transaction_calls.cc actors/transactors.cc
  actors/bit_rot.cc actors/time_travel.cc actors/trials.cc actors/value_cache.cc actors/watchers.cc
  actors/silent_corruption.cc actors/fewer_replicas.cc actors/bankers.cc actors/snapshot_readers.cc
  actors/atomic_page_readers.cc actors/engine_clients.cc actors/engine_transport.cc
  event_logs/log_clients.cc event_logs/log_follower.cc event_logs/log_history.cc event_logs/log_readers.cc
  machine/applier.cc machine/log_writer.cc machine/machine.cc machine/process.cc machine/process_faults.cc
  machine/stalled_owners.cc
  redis/backend.cc redis/checker.cc redis/clients.cc redis/consumers.cc
  redis/port.cc redis/workload.cc
  rules/consensus.cc rules/electorate.cc rules/history.cc rules/key_rules.cc rules/ledger.cc rules/sound_copies.cc
  rules/append_rules.cc
  rules/catch_up.cc rules/intents.cc rules/moments.cc rules/range_checks.cc rules/truth.cc rules/whole_updates.cc
  ${PROJECT_SOURCE_DIR}/server/rpc/peer/bulk_sorter.cc
  world/bulk_lane.cc world/disk.cc world/links.cc world/network.cc world/recovery.cc world/swarm.cc
  world/wall_clocks.cc world/world.cc)
add_library(kvd::simulation ALIAS kvd_simulation)
target_compile_options(kvd_simulation PRIVATE -fno-exceptions ${KVD_COLD})
target_link_libraries(kvd_simulation
  PUBLIC kvd::common kvd::driver kvd::node kvd::partition kvd::resp kvd::storage kvd::topology
         kvd_histories kvd_memory_storage fmt::fmt
  PRIVATE kvd::client kvd_broken_rule absl::flat_hash_map kvd_options)
if(NOT KVD_SANITIZE)  # A run spends a fifth of its time in the C library's allocator.
  target_link_libraries(kvd_simulation PUBLIC ${KVD_TCMALLOC})
endif()

add_executable(kvsim main.cc)
target_link_libraries(kvsim PRIVATE kvd_simulation CLI11::CLI11 fmt::fmt kvd_options)
target_compile_options(kvsim PRIVATE -O0)  # The time of a run is spent in the libraries.
kvd_build_for_long_tests(kvsim)

# A run is bounded by its simulated steps. The timeout only ends a loop within a single step, and is
# beyond the reach of a busy machine.
function(kvd_discover_simulations program filter)
  gtest_discover_tests(${program} TEST_FILTER ${filter} NO_PRETTY_VALUES
    DISCOVERY_MODE PRE_TEST DISCOVERY_TIMEOUT 600 PROPERTIES TIMEOUT 86400 ${ARGN})
endfunction()

# The totals of a tier are judged after its seeds have run. The further arguments are properties.
function(kvd_discover_tier tier)
  kvd_discover_simulations(simulation_test ${tier}/SeedTest.* FIXTURES_SETUP ${tier}Seeds ${ARGN})
  kvd_discover_simulations(simulation_test ${tier}/TotalsTest.* FIXTURES_REQUIRED ${tier}Seeds ${ARGN})
endfunction()

kvd_test_program(simulation_test
  SOURCES rules/append_history_test.cc rules/history_test.cc rules/watch_history_test.cc
          event_logs/log_history_test.cc world/links_test.cc simulation_test.cc
  DEPS kvd_simulation)
kvd_discover_simulations(simulation_test -*/SeedTest.*:*/TotalsTest.*)
kvd_discover_tier(Few)
kvd_discover_tier(Long LABELS long)
kvd_discover_tier(Further LABELS seeds)

kvd_test_program(sabotage_test SOURCES sabotage_test.cc DEPS kvd_simulation)
kvd_build_for_long_tests(sabotage_test)
kvd_discover_simulations(sabotage_test * LABELS sabotage)
# Until the program is built, ctest lists one failing test in its place, which needs the label too.
file(CONFIGURE OUTPUT not_built.cmake
  CONTENT "set_tests_properties(sabotage_test_NOT_BUILT PROPERTIES LABELS sabotage)\n")
set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${CMAKE_CURRENT_BINARY_DIR}/not_built.cmake)

foreach(program kvsim sabotage_test simulation_test)
  kvd_link_first(${program} node driver raft storage topology simulation)
endforeach()
