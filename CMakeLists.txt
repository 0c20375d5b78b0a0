cmake_minimum_required(VERSION 4.4)
project(kvd VERSION 0.15.0 DESCRIPTION "A distributed key-value store" LANGUAGES C CXX)

if(NOT CMAKE_SYSTEM_NAME STREQUAL Linux)
  message(FATAL_ERROR "kvd needs Linux, and this is ${CMAKE_SYSTEM_NAME}")
endif()

if((CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16) OR
   (CMAKE_CXX_COMPILER_ID STREQUAL Clang AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 22))
  message(FATAL_ERROR "kvd needs GCC 16 or clang 22, but ${CMAKE_CXX_COMPILER} has the version "
    "${CMAKE_CXX_COMPILER_VERSION}. ${PROJECT_SOURCE_DIR}/deploy/install-toolchain installs GCC 16. "
    "Then configure a new build folder, because CMake keeps its compiler.")
endif()

set(CMAKE_CXX_STANDARD 23)  # The installed headers of the client need only C++20.
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # There are none, and scanning would prevent unity builds.
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo)
endif()

# Embedded in another project (FetchContent, add_subdirectory), kvd is kvd::client and nothing else.
option(KVD_PROGRAMS "Build kvd, kvctl and tests, not only the C++ client" ${PROJECT_IS_TOP_LEVEL})
option(KVD_TESTS "Build the tests, benchmarks and the simulator" ON)
option(KVD_STATIC_GRPC "Build gRPC into kvd and kvctl, which makes them faster" ON)
option(KVD_WERROR "Treat warnings as errors" OFF)
option(KVD_ASSERTIONS "Let the standard library check indexes, optionals and the like" OFF)
option(KVD_FUZZ "Build the fuzz targets (clang only)" OFF)
set(KVD_SANITIZE "" CACHE STRING "Sanitizers for every target, as for -fsanitize=")

if(PROJECT_IS_TOP_LEVEL)  # Otherwise the tools are the other project's choice.
  find_program(CCACHE ccache)
  include(CheckLinkerFlag)
  check_linker_flag(CXX -fuse-ld=lld KVD_HAS_LLD)
endif()
if(PROJECT_IS_TOP_LEVEL)  # Ninja would start a compiler for each core, and one takes up to 2 GiB.
  cmake_host_system_information(RESULT mebibytes QUERY TOTAL_PHYSICAL_MEMORY)
  math(EXPR compilers "(${mebibytes} + 2047) / 2048")
  set(CMAKE_JOB_POOLS compilers=${compilers})
  set(CMAKE_JOB_POOL_COMPILE compilers)
endif()
if(CCACHE)
  set(CMAKE_C_COMPILER_LAUNCHER ${CCACHE})
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CCACHE})
endif()
if(PROJECT_IS_TOP_LEVEL)  # No program names the folders that it was built in.
  add_compile_options(-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/= -fmacro-prefix-map=${PROJECT_BINARY_DIR}/=)
endif()
if(KVD_HAS_LLD)
  add_link_options(-fuse-ld=lld)
endif()
if(KVD_ASSERTIONS)
  add_compile_definitions(_GLIBCXX_ASSERTIONS)
endif()
if(KVD_SANITIZE)
  add_compile_options(-fsanitize=${KVD_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${KVD_SANITIZE})
endif()

if(KVD_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link)  # The modules must report coverage, not only the targets.
endif()

find_package(Threads REQUIRED)  # Before gRPC, whose targets name Threads::Threads.
find_package(Protobuf CONFIG QUIET)
if(NOT Protobuf_FOUND)  # Debian packages no config file.
  find_package(Protobuf MODULE REQUIRED)
endif()
foreach(package gRPC absl fmt)
  find_package(${package} CONFIG REQUIRED)
endforeach()
find_package(OpenSSL REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)
if(KVD_PROGRAMS)
  foreach(package RocksDB CLI11 yaml-cpp prometheus-cpp nlohmann_json)
    find_package(${package} CONFIG REQUIRED)
  endforeach()
  if(NOT TARGET yaml-cpp::yaml-cpp)  # Before 0.8.
    add_library(yaml-cpp::yaml-cpp ALIAS yaml-cpp)
  endif()
  find_package(Iconv REQUIRED)  # Part of glibc, but an environment may have its own.
  pkg_check_modules(EDIT REQUIRED IMPORTED_TARGET libedit)
  pkg_check_modules(UTF8PROC REQUIRED IMPORTED_TARGET libutf8proc)
  pkg_check_modules(ZLIB REQUIRED IMPORTED_TARGET zlib)
  pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)
endif()

# What every target of ours is compiled with.
add_library(kvd_options INTERFACE)
target_include_directories(kvd_options INTERFACE ${PROJECT_SOURCE_DIR})
target_include_directories(kvd_options SYSTEM INTERFACE  # For common/compat.h.
  $<TARGET_PROPERTY:gRPC::grpc++,INTERFACE_INCLUDE_DIRECTORIES>)
if(KVD_PROGRAMS)
  target_compile_options(kvd_options INTERFACE
    -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wno-sign-conversion $<$<BOOL:${KVD_WERROR}>:-Werror>
    $<$<CXX_COMPILER_ID:Clang>:-Wthread-safety>)
  # GCC takes the contents of an empty std::optional for used, in hundreds of lines.
  target_compile_options(kvd_options INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
  # Debian's abseil includes <ciso646>, about which libstdc++ warns, also in generated code.
  add_compile_options(-Wno-cpp)
  # It deprecates the only way to lock a mutex that Debian's abseil has.
  if(absl_VERSION VERSION_GREATER_EQUAL 20250814)
    target_compile_options(kvd_options INTERFACE -Wno-deprecated-declarations)
  endif()
else()
  add_compile_options(-w)  # Users of the client have compilers, and a -Werror, that we do not know.
endif()

# ThreadSanitizer's witness is the first library of whatever is linked: it stands in for others. Its
# options are asked of the program itself.
if(KVD_SANITIZE MATCHES thread)
  add_library(kvd_witness SHARED tests/sanitizers/witness.cc)
  target_link_libraries(kvd_witness PRIVATE absl::synchronization gRPC::grpc ${CMAKE_DL_LIBS})
  add_library(kvd_witness_options OBJECT tests/sanitizers/options.cc)
  link_libraries(kvd_witness $<TARGET_OBJECTS:kvd_witness_options>)
endif()

include(deploy/optimization.cmake)
include(deploy/precompiled.cmake)
include(deploy/module.cmake)

# kvd_page(<program> <file> <word>...)
#
# The build folder's <file> is what <program> prints when it is given the words. The target man makes
# all of them: the manual pages and the shells' completions, which programs write themselves.
string(TIMESTAMP KVD_TODAY "%Y-%m-%d" UTC)  # Or the day of SOURCE_DATE_EPOCH.
if(KVD_PROGRAMS)
  add_custom_target(man ALL)
endif()
function(kvd_page program file)
  set(page ${PROJECT_BINARY_DIR}/${file})
  get_filename_component(folder ${page} DIRECTORY)
  file(MAKE_DIRECTORY ${folder})
  add_custom_command(OUTPUT ${page} COMMAND ${program} ${ARGN} > ${page}
    DEPENDS ${program} VERBATIM)
  string(MAKE_C_IDENTIFIER "page_${file}" target)
  add_custom_target(${target} DEPENDS ${page})
  add_dependencies(man ${target})
endfunction()

include(deploy/link.cmake)

add_subdirectory(proto)
add_subdirectory(common)
add_subdirectory(config)
add_subdirectory(client)
if(NOT KVD_PROGRAMS)
  return()
endif()
add_subdirectory(server)
include(deploy/pgo.cmake)
add_subdirectory(deploy)

if(KVD_TESTS)
  enable_testing()
  add_subdirectory(tests)
endif()

# A unity build compiles a whole module for each edit. The sources in the build folder's edited.txt
# are compiled alone instead. tests/run writes that list.
function(kvd_compile_alone folder)
  set_source_files_properties(${ARGN} DIRECTORY ${folder} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
  get_directory_property(below DIRECTORY ${folder} SUBDIRECTORIES)
  foreach(each IN LISTS below)
    kvd_compile_alone(${each} ${ARGN})
  endforeach()
endfunction()
if(EXISTS ${PROJECT_BINARY_DIR}/edited.txt)
  file(STRINGS ${PROJECT_BINARY_DIR}/edited.txt edited)
  list(TRANSFORM edited PREPEND ${PROJECT_SOURCE_DIR}/)
  if(edited)
    kvd_compile_alone(${PROJECT_SOURCE_DIR} ${edited})
  endif()
endif()
