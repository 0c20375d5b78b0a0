foreach(topic access bad_input faults keyspace large large_values listings long_replies pause port
              rights scripts sentinel crash stall wait)
  kvd_python_test(redis_${topic} ${topic}_test.py PROPERTIES LABELS long COST 20 TIMEOUT 1200)
endforeach()
