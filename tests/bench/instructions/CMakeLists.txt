add_executable(instructions work.cc ${PROJECT_SOURCE_DIR}/tests/unit/server/node/world.cc
  ${PROJECT_SOURCE_DIR}/tests/unit/server/node/machine.cc)
target_link_libraries(instructions PRIVATE
  kvd::node kvd::partition kvd::rpc kvd::segments kvd::storage kvd::topology kvd_memory_storage
  kvd_proto kvd_options)
