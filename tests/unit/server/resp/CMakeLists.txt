kvd_test(resp_test
  SOURCES codec_test.cc commands_test.cc fake_backend.cc script_test.cc session_test.cc
  DEPS kvd::resp absl::strings)
