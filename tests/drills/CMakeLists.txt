file(GLOB drills CONFIGURE_DEPENDS *_test.py)
set(modules ${PROJECT_SOURCE_DIR}/tests/support:${PROJECT_SOURCE_DIR}/tests/redis)
foreach(drill IN LISTS drills)
  cmake_path(GET drill STEM stem)
  string(REGEX REPLACE "(.+)_test$" "drill_\\1" name ${stem})
  add_test(NAME ${name} COMMAND ${KVD_PYTHON} -B ${drill})
  set_tests_properties(${name} PROPERTIES LABELS long COST 20 TIMEOUT 1200
    ENVIRONMENT "PYTHONPATH=${modules};KVD_BIN=$<TARGET_FILE:kvd>"
    FAIL_REGULAR_EXPRESSION "Ran 0 tests")
endforeach()
