kvd_test(heartbeat_test
  SOURCES failure_detector_test.cc handback_test.cc lateness_test.cc self_doubt_test.cc
          slowness_judge_test.cc
  DEPS kvd::heartbeat)
