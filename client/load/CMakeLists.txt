kvd_module(client/load
  SOURCES calls.cc histogram.cc key_choice.cc mix.cc pace.cc pipelined.cc records.cc schedule.cc
          slots.cc source.cc sweep.cc tally.cc workload.cc zipf.cc
  DEPS kvd::client kvd::common absl::synchronization
  PRIVATE kvd::config fmt::fmt)

# New versions of GCC take the contents of an empty std::optional for used, in hundreds of lines.
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 15)
  target_compile_options(kvd_client_load PRIVATE -Wno-maybe-uninitialized)
endif()
