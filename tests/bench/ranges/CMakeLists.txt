add_executable(ranges ranges.cc)
target_link_libraries(ranges PRIVATE
  kvd_test_support kvd::client kvd::common CLI11::CLI11 fmt::fmt GTest::gtest kvd_options)
add_dependencies(ranges kvd)
