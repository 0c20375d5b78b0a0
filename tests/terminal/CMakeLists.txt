foreach(test background keyboard signals)
  kvd_python_test(terminal.${test} ${test}_test.py)
endforeach()
