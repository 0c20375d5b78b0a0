kvd_python_test(advice advice_test.py PROPERTIES LABELS long COST 60)
