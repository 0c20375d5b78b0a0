# The conformance driver of the C++ client. tests/clients/suite runs it.
add_executable(conformance_driver driver.cc main.cc wire.cc)
set_target_properties(conformance_driver PROPERTIES OUTPUT_NAME driver)
target_link_libraries(conformance_driver
  PRIVATE kvd::client kvd::common absl::strings absl::synchronization nlohmann_json::nlohmann_json
          kvd_options)
kvd_build_for_long_tests(conformance_driver)
