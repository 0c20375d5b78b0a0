kvd_python_test(deploy deploy_test.py ARGS $<TARGET_FILE:kvd> PROPERTIES LABELS ci)
kvd_python_test(setup setup_test.py PROPERTIES LABELS ci)
kvd_python_test(operations operations_test.py ARGS $<TARGET_FILE:kvd> $<TARGET_FILE:kvctl>
  PROPERTIES LABELS long COST 60)  # Long, so it begins first.
