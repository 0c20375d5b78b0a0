# kvd_bench(<name> SOURCES ... DEPS ...): a Google Benchmark binary. Benchmarks report and assert
# nothing; tests/bench/README.md has the commands and the figures they gave.
function(kvd_bench name)
  cmake_parse_arguments(BENCH "" "" "SOURCES;DEPS" ${ARGN})
  add_executable(${name} ${BENCH_SOURCES})
  target_link_libraries(${name} PRIVATE ${BENCH_DEPS} benchmark::benchmark_main kvd_options)
endfunction()

# The target benchmarks builds all of them. The target all builds none.
add_custom_target(benchmarks)
foreach(folder heartbeat topology failover ranges versus instructions operations/cpp)
  add_subdirectory(${folder})
  get_directory_property(targets DIRECTORY ${folder} BUILDSYSTEM_TARGETS)
  add_dependencies(benchmarks ${targets})
endforeach()
