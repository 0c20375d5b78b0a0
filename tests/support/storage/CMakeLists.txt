# The storage of tests and of the simulator.
add_library(kvd_memory_storage STATIC memory_log.cc memory_store.cc)
target_link_libraries(kvd_memory_storage PUBLIC kvd::common kvd::storage absl::synchronization)
kvd_compile_as(kvd_memory_storage plain_module)
