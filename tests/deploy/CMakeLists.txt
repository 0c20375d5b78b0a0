add_test(NAME deploy
  COMMAND ${KVD_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/deploy_test.py $<TARGET_FILE:kvd>)
add_test(NAME operations
  COMMAND ${KVD_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/operations_test.py $<TARGET_FILE:kvd>
          $<TARGET_FILE:kvctl>)
add_test(NAME setup COMMAND ${KVD_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/setup_test.py)
set_tests_properties(setup PROPERTIES ENVIRONMENT PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/tidy)
set_tests_properties(deploy setup PROPERTIES LABELS ci)
set_tests_properties(operations PROPERTIES LABELS long COST 60  # Long, so it begins first.
  ENVIRONMENT PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/support)
set_tests_properties(deploy operations setup PROPERTIES FAIL_REGULAR_EXPRESSION "Ran 0 tests")
