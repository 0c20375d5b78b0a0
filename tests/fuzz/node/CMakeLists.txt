kvd_fuzz(peer_fuzz SOURCES peer_fuzz.cc DEPS kvd::rpc kvd::node kvd::partition kvd::topology)
kvd_fuzz(request_fuzz SOURCES request_fuzz.cc ${PROJECT_SOURCE_DIR}/tests/unit/server/node/world.cc
  ${PROJECT_SOURCE_DIR}/tests/unit/server/node/machine.cc
  DEPS kvd::client kvd::rpc kvd::driver kvd::node kvd::partition kvd::topology kvd::storage
       kvd_memory_storage)
