# Real processes, seen from the outside. Every test has a cluster of its own, in a folder and on
# ports of its own, so that they may run side by side.
kvd_test(integration_test EXCEPTIONS SEPARATE
  SOURCES backup_faults_test.cc backup_test.cc cpus_test.cc crash_test.cc damage_test.cc data_test.cc
          dev_test.cc disk_full_test.cc expiry_test.cc failover_test.cc foreign_clients_test.cc
          founding_test.cc garbage_test.cc hosts_test.cc joining_test.cc key_tags_test.cc
          loops_test.cc names_test.cc observation_test.cc partition_reader_test.cc pipeline_test.cc
          reasons_test.cc recover_test.cc refusal_test.cc reshaping_test.cc rolled_back_test.cc
          sample_test.cc scan_test.cc security_page_test.cc service_test.cc signals_test.cc
          snapshot_test.cc tls_test.cc transaction_test.cc watch_test.cc
          kvctl/bench_test.cc kvctl/cluster_test.cc kvctl/data_test.cc kvctl/examples_test.cc
          kvctl/input_test.cc kvctl/lock_test.cc kvctl/range_test.cc kvctl/shell_test.cc
          kvctl/copy_loop_test.cc kvctl/replicate_test.cc kvctl/txn_test.cc kvctl/watch_test.cc
          kvctl/maintenance_test.cc kvctl/parts_test.cc kvctl/prefer_test.cc
          kvctl/promote_test.cc
          support/backup_checker.cc support/backups.cc support/traffic.cc support/watching.cc
  DEPS kvd_test_support kvd_histories kvd::client kvd::common kvd_proto kvd::storage fmt::fmt
       nlohmann_json::nlohmann_json
  # Faults under load, ten seconds and more each. One of failovers and one of crashes are not left out.
  LONG BackupFaultsTest.* DamageTest.WithThreeReplicas* DamageTest.ANodeThatCannot*
       ExpiryOnNodesTest.CountersStayExact* FailoverTest.*ARollingRestart
       FailoverTest.*DifferentlyManyShards* FailoverTest.*NodesFreeze GrowthTest.* HostsTest.*
       PromoteTest.AStandbyWithAPartOfAnUpdate*
       ReshapingTest.NobodyNotices* ScanClusterTest.UntouchedKeys* SignalTest.ACleanStopUnderWriters*
       SmallerDiskTest.* TransactionFaultsTest.* TwoOfFiveTest.* WatchFaultsTest.*)

find_library(KVD_FAKETIME libfaketimeMT.so.1 PATH_SUFFIXES faketime)
set(why_no_faketime "")
if(KVD_SANITIZE)
  set(why_no_faketime "libfaketime and the sanitizers intercept the same functions")
elseif(NOT KVD_FAKETIME)
  set(why_no_faketime "libfaketime is not installed")
endif()

# Not add_library(): a preloaded library must not get the build's sanitizers and libraries.
set(cpu_count_source ${PROJECT_SOURCE_DIR}/tests/support/cpu_count.c)
add_custom_command(OUTPUT cpu_count.so DEPENDS ${cpu_count_source} VERBATIM
  COMMAND ${CMAKE_C_COMPILER} -shared -fPIC -o cpu_count.so ${cpu_count_source} -ldl)
add_custom_target(kvd_cpu_count DEPENDS cpu_count.so)

target_compile_definitions(integration_test PRIVATE
  KVD_CPU_COUNT="${CMAKE_CURRENT_BINARY_DIR}/cpu_count.so"
  KVD_FAKETIME="${KVD_FAKETIME}"
  KVD_WHY_NO_FAKETIME="${why_no_faketime}"
  KVD_PYTHON="${KVD_PYTHON}"
  KVD_PROTOC="$<TARGET_FILE:protobuf::protoc>"
  KVD_SOURCE_DIR="${PROJECT_SOURCE_DIR}")

# The tests are of no use without what they run.
add_dependencies(integration_test kvd kvctl kvd_example kvd_cpu_count)

kvd_python_test(grpc_memory memory_test.py PROPERTIES LABELS long)
kvd_python_test(kvctl.rolling kvctl/rolling_test.py PROPERTIES LABELS long)
kvd_python_test(kvctl.tunnel kvctl/tunnel_test.py PROPERTIES LABELS long)
foreach(name atomic bulk busy cache cert events members)
  kvd_python_test(kvctl.${name} kvctl/${name}_test.py)
endforeach()
