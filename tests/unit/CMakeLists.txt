foreach(module common common/machine common/unicode config client
             server/ring server/heartbeat server/storage server/raft
             server/partition server/topology server/node server/driver server/runtime
             server/gateway server/resp server/rpc server/observability server/security
             server/daemon)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${module}/CMakeLists.txt)
    add_subdirectory(${module})
  endif()
endforeach()
