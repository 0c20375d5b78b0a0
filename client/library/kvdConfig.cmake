# What find_package(kvd) reads: the target kvd::client, and the libraries that it needs.
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
  set(kvd_FOUND FALSE)
  set(kvd_NOT_FOUND_MESSAGE "kvd's library needs GCC 16 or later, and ${CMAKE_CXX_COMPILER} is \
GCC ${CMAKE_CXX_COMPILER_VERSION}. Configure a new build folder with CXX set to a newer compiler. \
deploy/install-toolchain in kvd's sources installs one.")
  return()
endif()

include(CMakeFindDependencyMacro)
find_dependency(Threads)  # Before gRPC, whose targets name Threads::Threads.
find_package(Protobuf CONFIG QUIET)
if(NOT Protobuf_FOUND)  # Debian packages no config file.
  find_dependency(Protobuf MODULE)
endif()
find_dependency(OpenSSL)
find_dependency(absl CONFIG)
find_dependency(fmt CONFIG)
find_dependency(gRPC CONFIG)

# Debian's /lib is a link to /usr/lib: found there, the headers would be looked for in /include.
file(REAL_PATH ${CMAKE_CURRENT_LIST_DIR} kvd_folder)
include(${kvd_folder}/kvdTargets.cmake)
