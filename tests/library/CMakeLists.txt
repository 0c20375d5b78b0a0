if(TARGET kvd_library)
  add_test(NAME library
    COMMAND ${KVD_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/library_test.py
            ${PROJECT_BINARY_DIR})
  set_tests_properties(library PROPERTIES LABELS ci FAIL_REGULAR_EXPRESSION "Ran 0 tests")
endif()

# The recipes of the guide. They are extracted before the build, so that the linters find them too.
include(${CMAKE_CURRENT_SOURCE_DIR}/extract_cpp.cmake)
set(guide ${PROJECT_SOURCE_DIR}/client/guide.md)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${guide})
kvd_extract_cpp(${guide} ${CMAKE_CURRENT_BINARY_DIR}/guide_recipes.inc)
add_executable(guide_recipes guide_recipes.cc)
target_include_directories(guide_recipes PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(guide_recipes PRIVATE kvd::client kvd::common kvd_options)
kvd_build_for_long_tests(guide_recipes)
add_test(NAME guide
  COMMAND ${KVD_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/guide_test.py $<TARGET_FILE:kvd>
          $<TARGET_FILE:kvctl> $<TARGET_FILE:guide_recipes>)
set_tests_properties(guide PROPERTIES LABELS long TIMEOUT 300 FAIL_REGULAR_EXPRESSION "Ran 0 tests")
