kvd_module(server/heartbeat
  SOURCES failure_detector.cc handback.cc pacer.cc
  DEPS kvd::common)
