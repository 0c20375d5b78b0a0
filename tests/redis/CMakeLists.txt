foreach(topic access bad_input faults keyspace large pause port rights scripts sentinel stall wait)
  add_test(NAME redis_${topic} COMMAND ${KVD_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${topic}_test.py)
  set_tests_properties(redis_${topic} PROPERTIES LABELS long COST 20 TIMEOUT 1200
    ENVIRONMENT "PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/support;KVD_BIN=$<TARGET_FILE:kvd>"
    FAIL_REGULAR_EXPRESSION "Ran 0 tests")
endforeach()
