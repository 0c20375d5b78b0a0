kvd_fuzz(resp_fuzz
  SOURCES resp_fuzz.cc ${PROJECT_SOURCE_DIR}/tests/unit/server/resp/fake_backend.cc
  DEPS kvd::resp)
