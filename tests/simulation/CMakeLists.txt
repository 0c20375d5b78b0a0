# Two modules once more, in a build whose rules can be broken (rules.h of each). Their objects come before
# the modules' own libraries, of which nothing is left to be wanted then.
set(breakable "")
foreach(module raft topology)
  get_target_property(sources kvd_server_${module} SOURCES)
  get_target_property(libraries kvd_server_${module} LINK_LIBRARIES)
  string(TOUPPER KVD_${module}_BREAKABLE switch)
  add_library(kvd_simulation_${module} OBJECT EXCLUDE_FROM_ALL ${sources})
  target_compile_definitions(kvd_simulation_${module} PRIVATE ${switch})
  target_compile_options(kvd_simulation_${module} PRIVATE -fno-exceptions)
  target_link_libraries(kvd_simulation_${module} PRIVATE ${libraries})
  list(APPEND breakable $<TARGET_OBJECTS:kvd_simulation_${module}>)
endforeach()

# The engine of the C++ client, also breakable, and without the gRPC that kvd::client would bring.
file(GLOB engine CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/client/engine/*.cc)
add_library(kvd_simulation_engine STATIC EXCLUDE_FROM_ALL ${engine}
  ${PROJECT_SOURCE_DIR}/client/api/request_id.cc)
target_compile_definitions(kvd_simulation_engine PUBLIC KVD_ENGINE_BREAKABLE)
target_compile_options(kvd_simulation_engine PRIVATE -fno-exceptions ${KVD_COOL})
target_link_libraries(kvd_simulation_engine
  PUBLIC kvd::common kvd::config absl::flat_hash_map
  PRIVATE fmt::fmt kvd_options)

add_library(kvd_simulation STATIC
  leftovers.cc oracle.cc simulation.cc sweep.cc wholeness.cc
  actors/clients.cc actors/editors.cc actors/expiring_keys.cc actors/named_read.cc actors/nemesis.cc actors/operator.cc actors/revoker.cc
  actors/overload.cc actors/promoter.cc actors/scanner.cc actors/transaction_calls.cc actors/transactors.cc
  actors/bit_rot.cc actors/time_travel.cc actors/trials.cc actors/value_cache.cc actors/watchers.cc
  actors/silent_corruption.cc actors/fewer_replicas.cc actors/bankers.cc actors/snapshot_readers.cc
  actors/atomic_page_readers.cc actors/engine_clients.cc actors/engine_transport.cc
  event_logs/log_clients.cc event_logs/log_follower.cc event_logs/log_history.cc event_logs/log_readers.cc
  machine/applier.cc machine/log_writer.cc machine/machine.cc machine/process.cc machine/process_faults.cc
  redis/backend.cc redis/checker.cc redis/clients.cc redis/consumers.cc
  redis/port.cc redis/workload.cc
  rules/consensus.cc rules/electorate.cc rules/history.cc rules/key_rules.cc rules/ledger.cc rules/sound_copies.cc
  rules/append_rules.cc
  rules/catch_up.cc rules/intents.cc rules/moments.cc rules/range_checks.cc rules/truth.cc rules/whole_updates.cc
  ${PROJECT_SOURCE_DIR}/server/rpc/peer/bulk_sorter.cc
  world/bulk_lane.cc world/disk.cc world/links.cc world/network.cc world/recovery.cc world/swarm.cc
  world/wall_clocks.cc world/world.cc)
add_library(kvd::simulation ALIAS kvd_simulation)
target_compile_definitions(kvd_simulation PRIVATE KVD_RAFT_BREAKABLE KVD_TOPOLOGY_BREAKABLE)
target_compile_options(kvd_simulation PRIVATE -fno-exceptions ${KVD_COOL})
target_link_libraries(kvd_simulation
  PUBLIC kvd::common kvd::driver kvd::node kvd::partition kvd::resp kvd::storage kvd::topology
         kvd_append_history kvd_memory_storage kvd_watch_history fmt::fmt
  PRIVATE kvd_simulation_engine kvd_options)
if(NOT KVD_SANITIZE)  # A run spends a fifth of its time in the C library's allocator.
  target_link_libraries(kvd_simulation PUBLIC ${KVD_TCMALLOC})
endif()

add_executable(kvsim main.cc ${breakable})
target_link_libraries(kvsim PRIVATE kvd_simulation CLI11::CLI11 fmt::fmt kvd_options)
target_compile_options(kvsim PRIVATE -O0)  # The time of a run is spent in the libraries.
kvd_build_for_long_tests(kvsim)

kvd_test(simulation_test SEPARATE
  SOURCES rules/append_history_test.cc rules/history_test.cc rules/watch_history_test.cc
          event_logs/log_history_test.cc world/links_test.cc simulation_test.cc
  DEPS kvd_simulation
  LONG Further/*)
kvd_long_test(sabotage_test SOURCES sabotage_test.cc ${breakable} DEPS kvd_simulation)

kvd_link_first(simulation_test node driver raft storage topology simulation)
foreach(program kvsim sabotage_test)
  kvd_link_first(${program} node driver storage simulation)
endforeach()
