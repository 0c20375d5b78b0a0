kvd_module(server/heartbeat
  SOURCES failure_detector.cc handback.cc pacer.cc slowness_judge.cc
  DEPS kvd::common)
