# kvd_precompiled(<target> <exceptions>): compiles a target of test code in the quickest way.
#
# GoogleTest and the standard library are parsed once for all targets, and not optimized. Unless
# <exceptions> is true, the target is compiled without them, like most modules, which saves a fifth.
#
# Only unity builds precompile headers, so that the other builds notice a missing include.
add_library(kvd_test_options INTERFACE)
target_link_libraries(kvd_test_options
  INTERFACE absl::statusor absl::synchronization fmt::fmt GTest::gmock kvd_options)
# Some libraries add -pthread, and a precompiled header must have the options of its users.
target_compile_options(kvd_test_options INTERFACE -O0 -pthread)

if(CMAKE_UNITY_BUILD)
  # Otherwise each std::move and std::forward becomes a function.
  target_compile_options(kvd_test_options INTERFACE $<$<CXX_COMPILER_ID:GNU>:-ffold-simple-inlines>)
  # GCC finds little garbage in a unit of tests, so let it collect only above 768 MiB.
  target_compile_options(kvd_test_options
    INTERFACE $<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=786432>)
  file(CONFIGURE OUTPUT precompiled.cc CONTENT "")
  foreach(variant exceptions no-exceptions)
    set(target kvd_precompiled_${variant})
    add_library(${target} OBJECT EXCLUDE_FROM_ALL ${CMAKE_CURRENT_BINARY_DIR}/precompiled.cc)
    target_link_libraries(${target} PRIVATE kvd_test_options)
    target_compile_options(${target} PRIVATE -f${variant})
    # A precompiled header names its build folder, so ccache must not hand it to another folder.
    set_target_properties(${target} PROPERTIES CXX_COMPILER_LAUNCHER "")
    target_precompile_headers(${target} PRIVATE
      <absl/container/btree_map.h> <absl/container/flat_hash_map.h> <absl/container/inlined_vector.h>
      <absl/container/node_hash_map.h> <absl/functional/any_invocable.h> <absl/status/statusor.h>
      <absl/synchronization/mutex.h> <fmt/format.h> <gmock/gmock.h> <gtest/gtest.h>
      <algorithm> <chrono> <deque> <filesystem> <fstream> <future> <map> <random> <set> <span>
      <thread> <variant>)
  endforeach()
endif()

function(kvd_precompiled target exceptions)
  set(variant no-exceptions)
  if(exceptions)
    set(variant exceptions)
  endif()
  target_link_libraries(${target} PRIVATE kvd_test_options)
  target_compile_options(${target} PRIVATE -f${variant})
  if(CMAKE_UNITY_BUILD)
    target_precompile_headers(${target} REUSE_FROM kvd_precompiled_${variant})
  endif()
endfunction()
