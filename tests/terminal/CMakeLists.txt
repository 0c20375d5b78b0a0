foreach(test background keyboard signals)
  add_test(NAME terminal.${test}
    COMMAND ${KVD_PYTHON} -B -W ignore::ResourceWarning ${CMAKE_CURRENT_SOURCE_DIR}/${test}_test.py)
  set_tests_properties(terminal.${test} PROPERTIES FAIL_REGULAR_EXPRESSION "Ran 0 tests"
    ENVIRONMENT "PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/support;KVD_BIN_DIR=$<TARGET_FILE_DIR:kvd>")
endforeach()
