add_executable(failover failover.cc trial.cc writers.cc)
target_link_libraries(failover PRIVATE
  kvd_test_support kvd::client kvd::common kvd::config CLI11::CLI11 fmt::fmt GTest::gtest kvd_options)
add_dependencies(failover kvd)
