kvd_fuzz(resp_fuzz
  SOURCES resp_fuzz.cc ${PROJECT_SOURCE_DIR}/tests/unit/server/resp/fake_backend.cc
  DEPS kvd::resp)
kvd_fuzz(value_fuzz SOURCES value_fuzz.cc DEPS kvd::resp PkgConfig::LUA)
kvd_fuzz(hyperloglog_fuzz SOURCES hyperloglog_fuzz.cc DEPS kvd::resp)
