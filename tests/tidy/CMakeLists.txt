foreach(check arrows walls headers text recipes config errors metrics releases scripts manuals python
              format manual)
  kvd_python_test(tidy.${check} check.py ARGS ${check} --build ${PROJECT_BINARY_DIR})
endforeach()

# The checks are checked: each rule is shown a breach that it must find.
add_test(NAME tidy.self
  COMMAND ${KVD_PYTHON} -B -m unittest discover -p "*_test.py"
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
set_tests_properties(tidy.self PROPERTIES FAIL_REGULAR_EXPRESSION "Ran 0 tests")

# What these find depends on the version of their tools.
set_tests_properties(tidy.scripts tidy.manuals tidy.python tidy.format tidy.self PROPERTIES LABELS ci)
