find_package(GTest CONFIG REQUIRED)
find_package(rapidcheck CONFIG REQUIRED)
find_package(benchmark CONFIG REQUIRED)
include(GoogleTest)

# Test code is not optimized. Without exceptions it compiles a fifth sooner.
set(options -O0)
if(CMAKE_UNITY_BUILD AND CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  # Otherwise each std::move and std::forward becomes a function.
  list(APPEND options -ffold-simple-inlines)
  # GCC finds little garbage in a unit of tests, so let it collect only above 768 MiB.
  list(APPEND options --param=ggc-min-heapsize=786432)
endif()
set(gtest LIBRARIES GTest::gmock HEADERS <gmock/gmock.h> <gtest/gtest.h>)
kvd_add_kind(test OPTIONS ${options} -fno-exceptions ${gtest})
kvd_add_kind(throwing_test OPTIONS ${options} ${gtest})

# The Python that belongs to the libraries. Another one earlier in PATH does not see their modules.
find_program(KVD_PYTHON python3 HINTS /usr/bin REQUIRED)

if(absl_VERSION VERSION_GREATER_EQUAL 20240116)
  add_library(kvd_no_lock_graph OBJECT support/no_lock_graph.cc)
  target_link_libraries(kvd_no_lock_graph PRIVATE absl::synchronization)
  link_libraries($<TARGET_OBJECTS:kvd_no_lock_graph> absl::synchronization)
endif()

# Tests with the label "long", and the programs that only they need, are left to `tests/run --all`.
add_custom_target(long_tests)
function(kvd_build_for_long_tests target)
  set_target_properties(${target} PROPERTIES EXCLUDE_FROM_ALL ON)
  add_dependencies(long_tests ${target})
endfunction()

# kvd_test_program(<name> [EXCEPTIONS] SOURCES ... DEPS ...): a GoogleTest program. EXCEPTIONS is for
# tests that throw or catch, or that must clean up when a library throws.
file(WRITE ${PROJECT_BINARY_DIR}/test_sources.txt "")  # For support/programs_of.py.
function(kvd_test_program name)
  cmake_parse_arguments(TEST "EXCEPTIONS;SEPARATE" "" "SOURCES;DEPS;LONG" ${ARGN})
  add_executable(${name} ${TEST_SOURCES})
  target_link_libraries(${name} PRIVATE ${TEST_DEPS} GTest::gmock_main)
  if(TEST_EXCEPTIONS)
    kvd_compile_as(${name} throwing_test)
  else()
    kvd_compile_as(${name} test)
  endif()
  foreach(source IN LISTS TEST_SOURCES)
    cmake_path(ABSOLUTE_PATH source)
    file(APPEND ${PROJECT_BINARY_DIR}/test_sources.txt "${name} ${source}\n")
  endforeach()
endfunction()

# kvd_test(<name> [SEPARATE] ... LONG ...): such a program, and its entries in ctest. ctest lists each of
# its tests, to be run by name in a process of its own. It also lists the program as a whole, which
# takes far less time: a full run therefore leaves out tests with the label "single" (tests/run).
# Programs whose tests take longer than to start a process are SEPARATE: ctest lists only their tests.
# LONG has the patterns of those among them that get the label "long".
function(kvd_test name)
  cmake_parse_arguments(TEST "SEPARATE" "" "SOURCES;DEPS;LONG" ${ARGN})
  kvd_test_program(${name} ${ARGN})
  set(label "")
  if(NOT TEST_SEPARATE)
    set(label LABELS single)
    add_test(NAME ${name} COMMAND ${name} --gtest_shuffle)
    # The limit only ends a hang. Most of these tests compute, and a busy machine must not fail them.
    set_tests_properties(${name} PROPERTIES TIMEOUT 2400)
  endif()
  set(discovery DISCOVERY_MODE PRE_TEST DISCOVERY_TIMEOUT 60)
  if(NOT TEST_LONG)
    gtest_discover_tests(${name} ${discovery} PROPERTIES TIMEOUT 300 ${label})
    return()
  endif()
  list(JOIN TEST_LONG ":" long)
  gtest_discover_tests(${name} TEST_FILTER "-${long}" ${discovery} PROPERTIES TIMEOUT 300 ${label})
  gtest_discover_tests(${name} TEST_FILTER "${long}" ${discovery} PROPERTIES TIMEOUT 1200 LABELS long)
endfunction()

# kvd_python_test(<name> <script> [ARGS ...] [PROPERTIES ...]): a script of this folder, run by
# tests/python with the programs of this build. The script exits with 77 if it cannot run here.
function(kvd_python_test name script)
  cmake_parse_arguments(TEST "" "" "ARGS;PROPERTIES" ${ARGN})
  add_test(NAME ${name}
    COMMAND ${PROJECT_SOURCE_DIR}/tests/python ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${TEST_ARGS})
  set_tests_properties(${name} PROPERTIES
    ENVIRONMENT "KVD_PYTHON=${KVD_PYTHON};KVD_BIN=$<TARGET_FILE:kvd>"
    FAIL_REGULAR_EXPRESSION "Ran 0 tests" SKIP_RETURN_CODE 77 ${TEST_PROPERTIES})
endfunction()

add_subdirectory(support/storage)
add_subdirectory(simulation)
add_subdirectory(bench EXCLUDE_FROM_ALL)

# The rest runs once: what the optimizer does for it costs more than it saves.
if(NOT KVD_FUZZ)
  add_compile_options(-O0)
endif()
foreach(folder support unit integration terminal released library clients/cpp fuzz deploy redis
               drills advice tidy sanitizers)
  add_subdirectory(${folder})
endforeach()
