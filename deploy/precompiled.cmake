# The kinds of targets, each with its options and its precompiled header.
#
# The standard library, abseil and fmt take seconds to parse, so they are parsed once for each kind.
# One header for all kinds is not possible, because GCC uses it only with the optimization level and
# the exception handling that it was compiled with. Only unity builds precompile headers, so that the
# other builds notice a missing include.

# kvd_add_kind(<kind> OPTIONS ... [LIBRARIES ...] [HEADERS ...]): HEADERS are precompiled beside the
# common ones.
function(kvd_add_kind kind)
  cmake_parse_arguments(KIND "" "" "OPTIONS;LIBRARIES;HEADERS" ${ARGN})
  add_library(kvd_${kind}_options INTERFACE)
  # Some libraries add -pthread, and a precompiled header must have the options of its users.
  target_compile_options(kvd_${kind}_options INTERFACE ${KIND_OPTIONS} -pthread)
  target_link_libraries(kvd_${kind}_options
    INTERFACE absl::statusor absl::synchronization fmt::fmt ${KIND_LIBRARIES} kvd_options)
  # PGO changes the options of single modules.
  if(NOT CMAKE_UNITY_BUILD OR NOT KVD_PROGRAMS OR KVD_PGO)
    return()
  endif()

  set(target kvd_${kind}_header)
  file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/empty.cc CONTENT "")
  add_library(${target} OBJECT EXCLUDE_FROM_ALL ${PROJECT_BINARY_DIR}/empty.cc)
  target_link_libraries(${target} PRIVATE kvd_${kind}_options)
  target_precompile_headers(${target} PRIVATE ${KIND_HEADERS}
    <absl/container/btree_map.h> <absl/container/flat_hash_map.h> <absl/container/inlined_vector.h>
    <absl/container/node_hash_map.h> <absl/functional/any_invocable.h> <absl/status/statusor.h>
    <absl/synchronization/mutex.h> <fmt/format.h> <algorithm> <chrono> <deque> <filesystem>
    <fstream> <future> <list> <map> <random> <set> <span> <sstream> <thread> <variant>)
  # In place of ccache, which must not hand the header to another folder, because it names this one.
  set_target_properties(${target}
    PROPERTIES CXX_COMPILER_LAUNCHER ${PROJECT_SOURCE_DIR}/deploy/precompile)
endfunction()

# kvd_compile_as(<target> <kind>)
function(kvd_compile_as target kind)
  target_link_libraries(${target} PRIVATE kvd_${kind}_options)
  if(TARGET kvd_${kind}_header)
    target_precompile_headers(${target} REUSE_FROM kvd_${kind}_header)
  endif()
endfunction()

# Most modules are of this kind. Too few are cold, or have exceptions, to repay a header of their own.
kvd_add_kind(plain_module OPTIONS -fno-exceptions)
