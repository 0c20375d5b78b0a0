if(TARGET kvd_library)
  kvd_python_test(library library_test.py ARGS ${PROJECT_BINARY_DIR} PROPERTIES LABELS ci)
endif()

# The C++ recipes. They are extracted before the build, so that the linters find them too.
include(${CMAKE_CURRENT_SOURCE_DIR}/extract_cpp.cmake)
set(page ${PROJECT_SOURCE_DIR}/client/README.md)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${page})
kvd_extract_cpp(${page} "## Recipes" ${CMAKE_CURRENT_BINARY_DIR}/guide_recipes.inc)
add_executable(guide_recipes guide_recipes.cc)
target_include_directories(guide_recipes PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(guide_recipes PRIVATE kvd::client kvd::common kvd_options)
kvd_build_for_long_tests(guide_recipes)
kvd_python_test(guide guide_test.py
  ARGS $<TARGET_FILE:kvd> $<TARGET_FILE:kvctl> $<TARGET_FILE:guide_recipes>
  PROPERTIES LABELS long TIMEOUT 300)
