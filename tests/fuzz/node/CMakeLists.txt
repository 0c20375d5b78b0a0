kvd_fuzz(peer_fuzz SOURCES peer_fuzz.cc DEPS fuzz_convert kvd::node kvd::partition kvd::topology)
kvd_fuzz(request_fuzz SOURCES request_fuzz.cc ${PROJECT_SOURCE_DIR}/tests/unit/server/node/world.cc
  ${PROJECT_SOURCE_DIR}/tests/unit/server/node/machine.cc
  DEPS fuzz_client fuzz_convert kvd::driver kvd::node kvd::partition kvd::topology kvd::storage
       kvd_memory_storage)
