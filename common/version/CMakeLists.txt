kvd_module(common/version SOURCES commit.cc PRIVATE kvd::common)

set(header ${CMAKE_CURRENT_BINARY_DIR}/generated.h)
add_custom_target(kvd_commit
  COMMAND ${CMAKE_COMMAND} -DSOURCES=${PROJECT_SOURCE_DIR} -DHEADER=${header}
          -P ${CMAKE_CURRENT_SOURCE_DIR}/commit.cmake
  BYPRODUCTS ${header} COMMENT "Looking up the commit" VERBATIM)
add_dependencies(kvd_common_version kvd_commit)
target_include_directories(kvd_common_version PRIVATE ${PROJECT_BINARY_DIR})
