# kvd_fuzz(<name> SOURCES ... DEPS ...): one target per decoder of bytes from the network or the disk.
#
# The source defines LLVMFuzzerTestOneInput. With KVD_FUZZ it becomes a libFuzzer binary; without, a
# test that replays tests/fuzz/corpus/<name>/ and every prefix and one-byte change of its files.
# The target fuzzers makes all of the former, and nothing that they do not need.
if(KVD_FUZZ)
  add_custom_target(fuzzers)
endif()
function(kvd_fuzz name)
  cmake_parse_arguments(FUZZ "" "" "SOURCES;DEPS" ${ARGN})
  set(corpus ${PROJECT_SOURCE_DIR}/tests/fuzz/corpus/${name})
  if(KVD_FUZZ)
    add_executable(${name} ${FUZZ_SOURCES})
    target_compile_options(${name} PRIVATE -fsanitize=fuzzer)
    target_link_options(${name} PRIVATE -fsanitize=fuzzer)
    add_dependencies(fuzzers ${name})
  else()
    add_executable(${name} ${FUZZ_SOURCES} ${PROJECT_SOURCE_DIR}/tests/fuzz/replay.cc)
    add_test(NAME fuzz.${name} COMMAND ${name} ${corpus})
    set_tests_properties(fuzz.${name} PROPERTIES LABELS long)
    kvd_build_for_long_tests(${name})
  endif()
  target_link_libraries(${name} PRIVATE ${FUZZ_DEPS} kvd_options)
endfunction()

foreach(module client config storage node observability resp)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${module}/CMakeLists.txt)
    add_subdirectory(${module})
  endif()
endforeach()
