add_executable(width_load load.cc)
target_link_libraries(width_load PRIVATE kvd::client absl::synchronization fmt::fmt kvd_options)
