if(TARGET kvd_library)
  add_test(NAME library
    COMMAND ${KVD_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/library_test.py
            ${PROJECT_BINARY_DIR})
  set_tests_properties(library PROPERTIES LABELS ci FAIL_REGULAR_EXPRESSION "Ran 0 tests")
endif()
