# etcd's API, generated here: nobody else speaks it.
set(KVD_ETCD_PROTO ${CMAKE_CURRENT_SOURCE_DIR}/etcd.proto)
set(KVD_ETCD_GENERATED ${CMAKE_CURRENT_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${KVD_ETCD_GENERATED})
foreach(suffix pb grpc.pb)
  list(APPEND KVD_ETCD_SOURCES ${KVD_ETCD_GENERATED}/etcd.${suffix}.cc)
  list(APPEND KVD_ETCD_HEADERS ${KVD_ETCD_GENERATED}/etcd.${suffix}.h)
endforeach()
add_custom_command(
  OUTPUT ${KVD_ETCD_SOURCES} ${KVD_ETCD_HEADERS}
  COMMAND protobuf::protoc -I ${CMAKE_CURRENT_SOURCE_DIR} --cpp_out=${KVD_ETCD_GENERATED}
          --grpc_out=${KVD_ETCD_GENERATED}
          --plugin=protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin> ${KVD_ETCD_PROTO}
  DEPENDS ${KVD_ETCD_PROTO})
add_library(kvd_etcd_proto STATIC ${KVD_ETCD_SOURCES})
target_include_directories(kvd_etcd_proto SYSTEM PUBLIC ${KVD_ETCD_GENERATED})
target_link_libraries(kvd_etcd_proto PUBLIC gRPC::grpc++ protobuf::libprotobuf)

find_package(PkgConfig REQUIRED)
pkg_check_modules(HIREDIS REQUIRED IMPORTED_TARGET hiredis)

add_executable(versus
  backup.cc comparison.cc contestants.cc echo.cc figure.cc findings.cc growth.cc
  main.cc scans.cc transactions.cc windows.cc ycsb.cc
  events/event_logs.cc events/readers.cc
  load/channel.cc load/cpu.cc load/library_load.cc load/load.cc load/memory.cc load/routes.cc
  load/transfer_load.cc load/turn.cc load/unary_load.cc
  stores/etcd.cc stores/filled_stores.cc stores/kvd_nodes.cc stores/redis.cc
  stores/redis_cluster.cc stores/redis_load.cc stores/redis_server.cc
  watch/delivery.cc watch/stream.cc watch/watchers.cc)
# Linked like kvd. The load takes its part of the two cores: all contestants gain when it is cheap.
kvd_link(versus
  kvd_etcd_proto kvd_proto kvd_test_support kvd::client kvd::common kvd::load
  CLI11::CLI11 fmt::fmt GTest::gtest nlohmann_json::nlohmann_json PkgConfig::HIREDIS
  absl::synchronization)
if(NOT KVD_SANITIZE)
  find_library(KVD_TCMALLOC tcmalloc_minimal REQUIRED)
  target_link_libraries(versus PRIVATE ${KVD_TCMALLOC})
endif()
add_dependencies(versus kvd kvctl)
