kvd_bench(heartbeat_bench SOURCES heartbeat_bench.cc DEPS kvd::heartbeat)

add_executable(heartbeat_report heartbeat_report.cc watched_cluster.cc)
target_link_libraries(heartbeat_report PRIVATE kvd::heartbeat fmt::fmt kvd_options)

add_executable(heartbeat_growth heartbeat_growth.cc)
target_link_libraries(heartbeat_growth PRIVATE kvd::heartbeat kvd::ring fmt::fmt kvd_options)
