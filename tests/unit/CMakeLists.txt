# kvd_unit_test(<name> FOLDERS ... [EXCEPT ...] LABELS ... <arguments of kvd_test>)
#
# A program of all sources in the folders. Modules share a program, because each translation unit
# compiles the same templates again. A test suite's name must be unique within its program.
#
# The sanitizers of .ci/full pick programs by their labels. The target <label>_tests builds them.
foreach(label client_unit server_unit threaded_unit)
  add_custom_target(${label}_tests)
endforeach()
function(kvd_unit_test name)
  cmake_parse_arguments(UNIT "" "" "FOLDERS;EXCEPT;LABELS;DEPS" ${ARGN})
  list(TRANSFORM UNIT_FOLDERS APPEND /*.cc)
  set(sources "")
  foreach(pattern IN LISTS UNIT_FOLDERS)
    file(GLOB found CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${pattern})
    list(APPEND sources ${found})
  endforeach()
  list(REMOVE_ITEM sources ${UNIT_EXCEPT})
  kvd_test(${name} ${UNIT_UNPARSED_ARGUMENTS} SOURCES ${sources} DEPS ${UNIT_DEPS})
  set_tests_properties(${name} PROPERTIES LABELS "${UNIT_LABELS}")
  foreach(label IN LISTS UNIT_LABELS)
    add_dependencies(${label}_tests ${name})
  endforeach()
endfunction()

kvd_unit_test(common_test EXCEPTIONS
  FOLDERS common common/machine common/unicode config
  LABELS client_unit
  DEPS kvd::common kvd::config kvd::machine kvd::unicode kvd_test_support
       nlohmann_json::nlohmann_json)
target_compile_definitions(common_test PRIVATE CONFIG_DIR="${PROJECT_SOURCE_DIR}/config")

# The servers of a small world, for whatever tests need a cluster without having one.
set(fake_cluster balancer.cc fake_admin.cc fake_kvd.cc fake_status.cc fake_store.cc raw_server.cc
  fake_kvd/cluster.cc fake_kvd/keys.cc fake_kvd/pipeline.cc fake_kvd/script.cc fake_kvd/states.cc)
list(TRANSFORM fake_cluster PREPEND client/)
add_library(kvd_fake_cluster STATIC ${fake_cluster})
target_link_libraries(kvd_fake_cluster PUBLIC kvd::common PRIVATE kvd_proto)
kvd_compile_as(kvd_fake_cluster test)

kvd_unit_test(client_test EXCEPTIONS
  FOLDERS client
  EXCEPT ${fake_cluster}
  LABELS client_unit threaded_unit
  DEPS kvd::client kvd_fake_cluster kvd_proto kvd_test_support)

kvd_unit_test(client_tools_test
  FOLDERS client/backup client/files client/formats client/load
  LABELS client_unit threaded_unit
  DEPS kvd::backup kvd::files kvd::formats kvd::load kvd_fake_cluster kvd_test_support)
target_compile_definitions(client_tools_test
  PRIVATE KVD_FORMAT1="${CMAKE_CURRENT_SOURCE_DIR}/client/backup/format1")
kvd_link_first(client_tools_test client formats load backup)

kvd_unit_test(kvctl_test EXCEPTIONS
  FOLDERS client/kvctl
  LABELS client_unit
  DEPS kvd::kvctl kvd::version kvd_fake_cluster kvd_proto kvd_test_support
       nlohmann_json::nlohmann_json)
kvd_link_first(kvctl_test client formats load backup kvctl)

kvd_unit_test(consensus_test EXCEPTIONS
  FOLDERS server/ring server/heartbeat server/raft server/topology server/topology/model
  LABELS server_unit
  DEPS kvd::heartbeat kvd::raft kvd::ring kvd::topology kvd_broken_rule rapidcheck_gtest)
target_compile_definitions(consensus_test
  PRIVATE KVD_SCENARIOS="${CMAKE_CURRENT_SOURCE_DIR}/server/raft/scenarios")
# RapidCheck uses std::aligned_storage, which C++23 deprecates. clang warns of that in its templates.
target_compile_options(consensus_test
  PRIVATE $<$<CXX_COMPILER_ID:Clang>:-Wno-deprecated-declarations>)
kvd_link_first(consensus_test ring raft topology)

# Appends to a log until it is killed: see segment_log_crash_test.cc.
add_executable(storage_crash_writer server/storage/segments/crash_writer.cc)
target_link_libraries(storage_crash_writer PRIVATE kvd::segments)
kvd_compile_as(storage_crash_writer test)

kvd_unit_test(storage_test EXCEPTIONS
  FOLDERS server/storage server/storage/rocks server/storage/segments server/partition
  EXCEPT server/storage/segments/crash_writer.cc
  LABELS server_unit threaded_unit
  DEPS kvd::partition kvd::raft kvd::rocks kvd::segments kvd::storage kvd_memory_storage
       kvd_test_support RocksDB::rocksdb-shared)
target_compile_definitions(storage_test PRIVATE
  KVD_CRASH_WRITER="$<TARGET_FILE:storage_crash_writer>")
add_dependencies(storage_test storage_crash_writer)
kvd_link_first(storage_test storage rocks segments partition)

kvd_unit_test(node_test
  FOLDERS server/node server/node/transactions server/driver
  LABELS server_unit
  DEPS kvd::driver kvd::node kvd::partition kvd::storage kvd::topology kvd_broken_rule
       kvd_memory_storage)
kvd_link_first(node_test node driver partition raft storage topology)
# Two units, because one would take more than the 2 GiB that the job pool allows a compiler.
get_target_property(sources node_test SOURCES)
list(LENGTH sources count)
math(EXPR half "(${count} + 1) / 2")
set_target_properties(node_test PROPERTIES UNITY_BUILD_BATCH_SIZE ${half})
# By default GCC lets its heap double between two collections, which passes that limit too.
target_compile_options(node_test PRIVATE $<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-expand=30>)

kvd_unit_test(resp_test
  FOLDERS server/resp
  LABELS server_unit
  DEPS kvd::machine kvd::resp kvd_test_support absl::strings OpenSSL::SSL)
kvd_link_first(resp_test resp)

kvd_unit_test(rpc_test
  FOLDERS server/rpc
  LABELS server_unit threaded_unit
  DEPS kvd::rpc kvd::storage kvd_memory_storage kvd_test_support PkgConfig::ZLIB)
target_link_options(rpc_test PRIVATE LINKER:--wrap=accept4)  # See connection_limiter_test.cc.

set(on_tcmalloc server/daemon/heap_trimmer_test.cc server/daemon/huge_pages_test.cc)
kvd_unit_test(daemon_test EXCEPTIONS
  FOLDERS server/observability server/security server/runtime server/gateway server/daemon
  EXCEPT ${on_tcmalloc}
  LABELS server_unit threaded_unit
  DEPS kvd::daemon kvd::gateway kvd::observability kvd::runtime kvd::security kvd_memory_storage
       kvd_test_support OpenSSL::SSL)
target_sources(daemon_test PRIVATE server/node/machine.cc server/node/world.cc)

# Programs of their own, because they run on tcmalloc and look at the whole heap.
if(NOT KVD_SANITIZE)
  foreach(source IN LISTS on_tcmalloc)
    cmake_path(GET source STEM name)
    kvd_test(${name} SOURCES ${source} DEPS kvd::daemon kvd_allocator)
  endforeach()
endif()
